import { type FieldTable, longField, type Properties, textField } from '../../../../../src/protocols/amqp/wire/fields.js';
import type { Method } from '../../../../../src/protocols/amqp/wire/methods.js';
import { methodOf } from '../frames.js';
import { EXCHANGE_TYPES, EXCHANGES, KEYS, QUEUES, type Values } from './values.js';

/** A method, or the content of the message before it. */
export type Step = Method | { readonly name: 'content'; readonly properties: Properties; readonly bodyBytes: number };

const ACK_ALL = methodOf('basic.ack', { multiple: true });

/**
 * The queues of all scenes. They are short, so that the memory of a run is the broker's own. The dead letters of two of them go round.
 * With more, their number would grow with the factorial of the queues.
 */
export function declareQueue(queue: string): Method {
  const type: FieldTable = queue.length > 2 ? [['x-queue-type', textField(queue)]] : [['x-max-priority', longField(Number(queue[1]) + 1)]];
  const limits: FieldTable = [
    ['x-max-length', longField(50)],
    ['x-dead-letter-exchange', textField(queue === 'q0' || queue === 'quorum' ? 'x0' : 'missing')],
  ];
  return methodOf('queue.declare', { queue, durable: true, arguments: queue === 'stream' ? type : [...type, ...limits] });
}

export function declareExchange(exchange: string): Method {
  const type = EXCHANGE_TYPES[Number(exchange[1])] ?? '';
  return methodOf('exchange.declare', { exchange, type, passive: type === '' });
}

/** What a well-behaved client might do on one channel, without waiting for the answers. */
export function sceneOf(values: Values): Step[] {
  const queue = values.pick(QUEUES.slice(0, -1));
  const exchange = values.pick(EXCHANGES);
  const routingKey = values.pick(KEYS);
  const publish = (to: string, key: string, properties: Properties = {}): Step[] => [
    methodOf('basic.publish', { exchange: to, routingKey: key, mandatory: values.oneIn(4) }),
    {
      name: 'content',
      properties: { deliveryMode: 2, headers: [['a', textField('b')]], ...properties },
      bodyBytes: values.pick([0, 1, 40, 300]),
    },
  ];
  const some = (): Step[] => [1, 2, 3].flatMap(() => (values.oneIn(2) ? publish('', values.pick(QUEUES)) : publish(exchange, routingKey)));
  const consume = (from: string, consumerTag = ''): Method => methodOf('basic.consume', { queue: from, consumerTag });
  const settle = (): Method => (values.oneIn(2) ? ACK_ALL : methodOf('basic.nack', { multiple: true, requeue: values.oneIn(2) }));

  switch (values.random.below(24)) {
    case 0:
      return [
        methodOf('queue.declare', { exclusive: values.oneIn(2), autoDelete: true, arguments: values.oneIn(2) ? values.table() : [] }),
        methodOf('queue.bind', { exchange, routingKey }),
        ...publish(exchange, routingKey),
        consume(''),
        methodOf(values.pick(['queue.purge', 'queue.delete'] as const)),
      ];
    case 1:
      return [
        declareQueue(queue),
        declareExchange(exchange),
        methodOf(values.pick(['queue.bind', 'queue.unbind'] as const), { exchange, routingKey }),
      ];
    case 2: {
      const binding = { source: exchange, destination: 'odd', routingKey };
      const table: FieldTable = [['x-delayed-type', textField('topic')]];
      return [
        methodOf('exchange.declare', { exchange: 'odd', type: values.pick(EXCHANGE_TYPES), arguments: table }),
        methodOf('exchange.bind', binding),
        methodOf('queue.bind', { queue, exchange: 'odd', routingKey: '3' }),
        ...publish('odd', routingKey, { headers: [['x-delay', longField(5)]] }),
        methodOf('exchange.unbind', binding),
        methodOf('exchange.delete', { exchange: 'odd' }),
      ];
    }
    case 3:
    case 4:
      return [
        methodOf('basic.qos', { prefetchCount: 2, global: values.oneIn(2) }),
        consume(queue, 't'),
        consume(values.pick(QUEUES)),
        ...some(),
        settle(),
        methodOf('basic.cancel', { consumerTag: 't' }),
      ];
    case 5:
    case 6:
      return [
        ...publish('', queue),
        methodOf('basic.get', { queue }),
        methodOf(values.pick(['basic.reject', 'basic.ack'] as const), { deliveryTag: 1n }),
        methodOf('basic.recover', { requeue: true }),
      ];
    case 7:
      return [
        methodOf('tx.select'),
        ...some(),
        methodOf('basic.get', { queue }),
        settle(),
        methodOf(values.pick(['tx.commit', 'tx.rollback'] as const)),
      ];
    case 8:
      return [
        methodOf('basic.consume', { queue: 'amq.rabbitmq.reply-to', noAck: true }),
        ...publish('', queue, { replyTo: 'amq.rabbitmq.reply-to' }),
      ];
    case 9:
      return [
        methodOf('basic.qos', { prefetchCount: 3 }),
        methodOf('basic.consume', { queue: 'stream', arguments: [['x-stream-offset', textField('last')]] }),
        ...publish('', 'stream'),
        settle(),
      ];
    case 10:
      return [methodOf('channel.flow', { active: true }), methodOf('access.request'), methodOf('basic.recover-async', { requeue: true })];
    default:
      return [...(values.oneIn(2) ? [methodOf('confirm.select')] : []), ...some()];
  }
}

import { Refusal } from '../message/refusal.js';
import type { Done, QueueFacts } from '../model/ports.js';
import type { BindingSpec } from '../topology/ports.js';
import { idOf, type Method } from '../wire/methods.js';
import { clipText } from '../wire/text.js';
import type { Lane } from './ports.js';

/** Carries out a method of the classes `exchange` and `queue`. @returns false if it is no request of these. */
export function onDeclaration(lane: Lane, method: Method): boolean {
  const { client } = lane.host;
  switch (method.name) {
    case 'exchange.declare': {
      const done = answer(lane, method, () => ({ name: 'exchange.declare-ok' }));
      const { exchange: name, type, durable: isDurable, autoDelete: isAutoDelete, internal: isInternal } = method;
      if (method.passive) client.inspectExchange(name, done);
      else client.declareExchange({ name, type, isDurable, isAutoDelete, isInternal, arguments: method.arguments }, done);
      return true;
    }
    case 'exchange.delete': {
      const done = answer(lane, method, () => ({ name: 'exchange.delete-ok' }));
      client.deleteExchange(method.exchange, method.ifUnused, done);
      return true;
    }
    case 'exchange.bind':
    case 'exchange.unbind': {
      const { source, destination, routingKey } = method;
      changeBinding(lane, method, { source, destinationKind: 'exchange', destination, routingKey, arguments: method.arguments });
      return true;
    }
    case 'queue.declare':
      declareQueue(lane, method);
      return true;
    case 'queue.bind':
    case 'queue.unbind': {
      const destination = queueNameOf(lane, method);
      if (destination === null) return true;
      const routingKey = method.queue === '' && method.routingKey === '' ? destination : method.routingKey;
      changeBinding(lane, method, {
        source: method.exchange,
        destinationKind: 'queue',
        destination,
        routingKey,
        arguments: method.arguments,
      });
      return true;
    }
    case 'queue.purge':
    case 'queue.delete': {
      const queue = queueNameOf(lane, method);
      if (queue === null) return true;
      const done = answer<number>(lane, method, (messageCount) => ({ name: `${method.name}-ok`, messageCount }));
      if (method.name === 'queue.purge') client.purgeQueue(queue, done);
      else client.deleteQueue(queue, method.ifUnused, method.ifEmpty, done);
      return true;
    }
    default:
      return false;
  }
}

/** The empty name stands for the queue that was last declared on the channel. @returns null if there is none. The channel is then closed. */
export function queueNameOf(lane: Lane, method: Extract<Method, { readonly queue: string }>): string | null {
  const name = method.queue || lane.lastQueue;
  if (name !== '') return name;
  lane.fail(new Refusal('NOT_FOUND', 'no previously declared queue'), idOf(method.name));
  return null;
}

function declareQueue(lane: Lane, method: Method<'queue.declare'>): void {
  const done = answer<QueueFacts>(lane, method, ({ queue, ready, consumers }) => {
    lane.lastQueue = queue.name;
    return { name: 'queue.declare-ok', queue: clipText(queue.name), messageCount: ready, consumerCount: consumers };
  });
  const { queue: name, durable: isDurable, exclusive: isExclusive, autoDelete: isAutoDelete } = method;
  if (method.passive) lane.host.client.inspectQueue(name, done);
  else lane.host.client.declareQueue({ name, isDurable, isExclusive, isAutoDelete, arguments: method.arguments }, done);
}

function changeBinding(lane: Lane, method: Method<`${'queue' | 'exchange'}.${'bind' | 'unbind'}`>, binding: BindingSpec): void {
  const done = answer(lane, method, () => ({ name: `${method.name}-ok` }));
  if (method.name.endsWith('.bind')) lane.host.client.bind(binding, done);
  else lane.host.client.unbind(binding, done);
}

/** The channel waits for the result even with `nowait`, because its next request may depend on this one. */
function answer<Value>(lane: Lane, request: Method, reply: (value: Value) => Method): Done<Value> {
  const isAnswered = !('nowait' in request && request.nowait);
  return lane.wait<Value>(request, (value) => {
    const method = reply(value);
    if (isAnswered) lane.send(method);
  });
}

import { type FieldTable, type FieldValue, longField, textField } from '../../../../../src/protocols/amqp/wire/fields.js';
import { bodyFrame, headerFrame, messageFrames, request } from '../frames.js';

const times = <Value>(count: number, make: (at: number) => Value): Value[] => Array.from({ length: count }, (_, at) => make(at));
const DECLARE = request(1, 'queue.declare', { queue: 'flood', exclusive: true });
const TO_QUEUE = { routingKey: 'flood' };
const messages = (count: number): Buffer => Buffer.concat(Array(count).fill(Buffer.concat(messageFrames(1, TO_QUEUE, 'a'))));

/** As many fields as a frame has room for. */
function widestTable(): FieldTable {
  return times(24_000, (at) => [at.toString(36), { type: 'V', value: null }] as const);
}

/** Each of these keys takes most of the steps that one routing may have. */
const costlyKey = (at: number): string => `${'a.'.repeat(120)}${at}`;

function costlyBindings(): Buffer[] {
  const bind = (at: number): Buffer =>
    request(1, 'queue.bind', { exchange: 'costly', routingKey: `${'*.'.repeat(at)}${'#.a.'.repeat(50)}b` });
  return [request(1, 'exchange.declare', { exchange: 'costly', type: 'topic', autoDelete: true }), ...times(22, bind)];
}

/** Valid frames in numbers or sizes that cost the most. Channel 1 is open before them. `scale` is 1 for the full size. */
export const FLOODS: Readonly<Record<string, (scale: number) => (Buffer | Buffer[])[]>> = {
  'the widest tables': (scale) => [
    DECLARE,
    ...times(20 * scale, () => [
      request(1, 'queue.bind', { exchange: 'amq.match', arguments: widestTable() }),
      ...messageFrames(1, { exchange: 'amq.match' }, 'a', { headers: widestTable() }),
    ]),
  ],
  'many routing keys in CC': (scale) => {
    const keys: FieldValue = { type: 'A', value: times(12_000, (at) => textField(`a.${at.toString(36)}`)) };
    const message = messageFrames(1, { exchange: 'amq.topic' }, 'a', { headers: [['CC', keys]] });
    return [DECLARE, request(1, 'queue.bind', { exchange: 'amq.topic', routingKey: '#.#.*.#' }), ...times(20 * scale, () => message)];
  },
  'short messages with costly routings': (scale) => [
    DECLARE,
    ...costlyBindings(),
    ...times(400 * scale, (at) => messageFrames(1, { exchange: 'costly', routingKey: costlyKey(at) }, '')),
  ],
  'dead letters with costly routings': (scale) => [
    DECLARE,
    ...costlyBindings(),
    request(1, 'queue.declare', {
      queue: 'dying',
      exclusive: true,
      arguments: [
        ['x-max-length', longField(0)],
        ['x-dead-letter-exchange', textField('costly')],
        ['x-dead-letter-routing-key', textField(costlyKey(0))],
      ],
    }),
    ...times(1000 * scale, () => messageFrames(1, { routingKey: 'dying' }, '')),
    times(20, () => request(1, 'queue.declare', { queue: 'dying', passive: true })),
  ],
  'a body in frames of one byte': (scale) => [
    DECLARE,
    request(1, 'basic.publish', TO_QUEUE),
    headerFrame(1, 500_000 * scale),
    Buffer.concat(Array(500_000 * scale).fill(bodyFrame(1, 'a'))),
  ],
  'the largest message announced on every channel': () =>
    times(2000, (at) => [
      request(at + 2, 'channel.open'),
      request(at + 2, 'basic.publish'),
      headerFrame(at + 2, 2 ** 24),
      bodyFrame(at + 2, 'a'),
    ]),
  'the largest messages': (scale) => [
    DECLARE,
    ...times(10 * scale, () => messageFrames(1, TO_QUEUE, Buffer.alloc(2 ** 24))),
    request(1, 'basic.consume'),
  ],
  'a transaction beyond its limit': (scale) => [
    DECLARE,
    request(1, 'tx.select'),
    messages(50_000 * scale),
    request(1, 'tx.commit'),
    messages(55_000 * scale),
  ],
  'acknowledgements that are rolled back': (scale) => [
    DECLARE,
    request(1, 'basic.consume'),
    messages(200_000 * scale),
    request(1, 'tx.select'),
    ...times(50, () => [
      request(1, 'queue.declare', { queue: 'flood', passive: true }),
      request(1, 'basic.ack', { multiple: true }),
      request(1, 'tx.rollback'),
    ]),
    request(1, 'basic.recover', { requeue: true }),
  ],
  'many consumers under a global prefetch': (scale) => [
    DECLARE,
    request(1, 'basic.qos', { prefetchCount: 500, global: true }),
    times(10_000 * scale, () => request(1, 'basic.consume')),
    messages(2000),
    ...times(50, () => [request(1, 'queue.declare', { queue: 'flood', passive: true }), request(1, 'basic.ack', { multiple: true })]),
  ],
};

import { type FieldTable, type FieldValue, textField } from '../../../../../src/protocols/amqp/wire/fields.js';
import { bodyFrame, headerFrame, messageFrames, request } from '../frames.js';

const times = <Value>(count: number, make: (at: number) => Value): Value[] => Array.from({ length: count }, (_, at) => make(at));
const DECLARE = request(1, 'queue.declare', { queue: 'flood', exclusive: true });
const TO_QUEUE = { routingKey: 'flood' };
const messages = (count: number): Buffer => Buffer.concat(Array(count).fill(Buffer.concat(messageFrames(1, TO_QUEUE, 'a'))));

/** As many fields as a frame has room for. */
function widestTable(): FieldTable {
  return times(24_000, (at) => [at.toString(36), { type: 'V', value: null }] as const);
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
    messages(100_000 * scale),
    request(1, 'tx.commit'),
    messages(110_000 * scale),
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

import {
  arrayValue,
  mapValue,
  NULL,
  type Pair,
  pairsOf,
  stringValue,
  symbolValue,
  type Value,
} from '../../../../../src/protocols/amqp/standard/codec/values.js';
import { bytesOf, dataOf, frameOf, receiverAttach, section, senderAttach } from '../frames.js';
import { flowOf, transferOf } from './scenes.js';

const PART_BYTES = 130_000;

function repeat<Item>(count: number, make: (at: number) => Item | Item[]): Item[] {
  return Array.from({ length: count }, (_, at) => make(at)).flat() as Item[];
}

/** Publishes the message so many times, in frames of the largest size. */
function publishes(address: string, message: Buffer, count: number): Buffer[] {
  const parts = repeat(Math.ceil(message.length / PART_BYTES), (at) => [message.subarray(at * PART_BYTES, (at + 1) * PART_BYTES)]);
  const frames = (id: number): Buffer[] =>
    parts.map((part, at) => frameOf({ ...transferOf(id), settled: true, more: at < parts.length - 1 }, part));
  return [frameOf(senderAttach(0, address)), ...repeat(count, frames)];
}

function withSection(name: 'messageAnnotations' | 'applicationProperties', pairs: readonly Pair[]): Buffer {
  return Buffer.concat([bytesOf(section(name, mapValue(pairs))), dataOf('')]);
}

/** Valid frames for the session on channel 0 that cost the most for their size. */
export const FLOODS: Readonly<Record<string, () => Buffer[]>> = {
  'arrays of elements without bytes': () => {
    const nulls = arrayValue('null', new Array<Value>(250).fill(NULL));
    return publishes('/exchanges/amq.direct', withSection('messageAnnotations', [[symbolValue('x-a'), nulls]]), 5000);
  },
  'messages with the most properties': () => {
    const pairs = Array.from({ length: 32_000 }, (_, at): Pair => [stringValue(String(at)), NULL]);
    return publishes('/exchanges/amq.direct', withSection('applicationProperties', pairs), 6);
  },
  'a body of the most sections': () => publishes('/exchanges/amq.direct', Buffer.concat(repeat(65_000, () => [dataOf('')])), 6),
  'the costliest selector on long texts': () => {
    const selector = stringValue(repeat(8, () => "s LIKE '%a_b%'").join(' OR '));
    const filter = pairsOf('symbol', { 'rabbitmq:stream-offset-spec': symbolValue('first'), 'amqp:sql-filter': selector });
    const message = withSection('applicationProperties', [[stringValue('s'), stringValue('a'.repeat(1_000_000))]]);
    const consumer = [frameOf(receiverAttach(1, '/queues/stream', { filter })), frameOf(flowOf(1, 100, true))];
    return [...publishes('/queues/stream', message, 4), ...consumer];
  },
  'links that come and go': () =>
    repeat(3, () => [
      ...repeat(256, (handle) => [frameOf(senderAttach(handle, '/queues/classic'))]),
      ...repeat(256, (handle) => [frameOf({ kind: 'detach', handle })]),
    ]),
};

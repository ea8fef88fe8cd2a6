import type { ReadStart } from '../../../broker/streams/records/ports.js';
import type { Message } from '../message/ports.js';
import { type FieldTable, type FieldValue, fieldOf, integerOf, textOf } from '../wire/fields.js';
import { decodeProperties } from '../wire/properties.js';
import { intervalMsOf } from './stream-queues.js';

export const PARTITION_ARGUMENT = 'x-stream-partition';

/** What the arguments of a consumer ask of a stream. */
export interface StreamOptions {
  readonly start: ReadStart;
  /** Null for all partitions. */
  readonly partition: number | null;
  readonly passes: ((message: Message) => boolean) | null;
}

/** @returns the options, or the argument that is invalid and why. */
export function streamOptionsOf(table: FieldTable, partitionCount: number, nowMs: number): StreamOptions | readonly [string, string] {
  const start = startOf(fieldOf(table, 'x-stream-offset'), nowMs);
  if (start === null) return ['x-stream-offset', 'expected first, last, next, an offset, a timestamp or an interval such as 1h'];
  const chosen = fieldOf(table, PARTITION_ARGUMENT);
  const partition = chosen === undefined ? null : (integerOf(chosen) ?? -1);
  if (partition !== null && (partition < 0 || partition >= partitionCount))
    return [PARTITION_ARGUMENT, `expected an integer from 0 to ${partitionCount - 1}`];
  // A client that goes on behind the last offset that it saw would skip messages of the other partitions.
  if (partition === null && partitionCount > 1 && typeof start === 'object' && 'offset' in start && start.offset > 0)
    return [
      'x-stream-offset',
      `each of the stream's ${partitionCount} partitions has offsets of its own; choose one with ${PARTITION_ARGUMENT}`,
    ];

  const filter = fieldOf(table, 'x-stream-filter');
  const unfiltered = fieldOf(table, 'x-stream-match-unfiltered');
  if (unfiltered !== undefined && unfiltered.type !== 't') return ['x-stream-match-unfiltered', 'expected a boolean'];
  if (filter === undefined) return { start, partition, passes: null };
  const values = new Set((filter.type === 'A' ? filter.value : [filter]).map(textOf));
  if (values.has(undefined)) return ['x-stream-filter', 'expected a string or an array of strings'];
  if (unfiltered?.value === true) values.add(undefined);
  const passes = ({ properties }: Message): boolean =>
    values.has(textOf(fieldOf(decodeProperties(properties).headers, 'x-stream-filter-value')));
  return { start, partition, passes };
}

function startOf(field: FieldValue | undefined, nowMs: number): ReadStart | null {
  if (field === undefined) return 'next';
  if (field.type === 'T') return { timeMs: Number(field.value) * 1000 };
  const offset = integerOf(field);
  if (offset !== undefined) return offset < 0 ? null : { offset };
  const text = textOf(field);
  if (text === 'first' || text === 'last' || text === 'next') return text;
  const ageMs = intervalMsOf(text);
  return ageMs === undefined ? null : { timeMs: Math.max(0, nowMs - ageMs) };
}

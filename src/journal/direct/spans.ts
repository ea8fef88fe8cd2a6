import type { Offset, PartitionKey, StateTable } from '../ports.js';
import { integersOf, rowOf } from '../remote/manifest.js';

/*
  A partition notes which of its offsets are references, in the entries that have them. That says which epochs are still needed, and how
  long the records really are.

    direct-spans    partition key -> for each epoch: epoch | first offset | end offset | bytes of the batches
*/
export const SPANS_TABLE = 'direct-spans';
const SPAN_INTEGERS = 4;

/** References to the objects of one epoch lie from `first` to before `end`. Other batches may lie between them. */
export interface Span {
  readonly epoch: number;
  readonly first: Offset;
  readonly end: Offset;
  readonly bytes: number;
}

const NO_SPANS: readonly Span[] = [];

/** In the order of their offsets. */
export function spansOf(table: StateTable, key: PartitionKey): readonly Span[] {
  const row = table.size === 0 ? undefined : table.get(String(key));
  if (row === undefined) return NO_SPANS;
  const integers = integersOf(row);
  return Array.from({ length: integers.length / SPAN_INTEGERS }, (_, at) => {
    const [epoch, first, end, bytes] = integers.slice(at * SPAN_INTEGERS);
    return { epoch, first, end, bytes };
  });
}

export function writeSpans(table: StateTable, key: PartitionKey, spans: readonly Span[]): void {
  if (spans.length === 0) table.delete(String(key));
  else table.put(String(key), rowOf(...spans.flatMap(({ epoch, first, end, bytes }) => [epoch, first, end, bytes])));
}

/** Notes a reference behind all others of the partition. */
export function addSpan(table: StateTable, key: PartitionKey, added: Span): void {
  const spans = spansOf(table, key);
  const last = spans.at(-1);
  if (last?.epoch !== added.epoch) writeSpans(table, key, [...spans, added]);
  else writeSpans(table, key, [...spans.slice(0, -1), { ...last, end: added.end, bytes: last.bytes + added.bytes }]);
}

/** About how many bytes the references from an offset on stand for. */
export function bytesFrom(spans: readonly Span[], from: Offset): number {
  return spans.reduce((sum, { first, end, bytes }) => sum + Math.ceil(bytes * Math.min(1, Math.max(0, end - from) / (end - first))), 0);
}

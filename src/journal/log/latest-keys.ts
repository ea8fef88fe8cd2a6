import type { SegmentId } from '../../storage/ports.js';
import type { BatchView } from '../batch/batch-view.js';
import { eachRecord } from '../batch/each-record.js';
import { CODEC } from '../batch/layout.js';
import type { Offset, PartitionKey } from '../ports.js';
import type { Cleaned } from './cleaned.js';
import type { Partition } from './partition.js';

/** A key counts for its bytes, and for so many more. */
const KEY_EXTRA_BYTES = 80;

/** The newest offset of each key that one partition got since it was clean, up to an end. */
interface PartitionKeys {
  readonly partition: Partition;
  readonly newest: Map<string, Offset>;
  /** Only records between were looked at: others stay. */
  readonly from: Offset;
  end: Offset;
  /** What tombstones before it deleted has been gone for their time. */
  readonly seenEnd: Offset;
}

/*
  Which records of compacted partitions are still wanted: for each key the last one. One without value goes too when it has been there for
  `tombstoneMs`; by then every older record of its key is gone, for segments are written again from the oldest on.

    from        clean: looked up in the keys        cleanEnd        its keys are collected, as many as there is room for        end
*/
export class LatestKeys {
  /** Sealed segments with records that are not wanted. */
  readonly segments: Set<SegmentId> = new Set();
  readonly #byPartition = new Map<PartitionKey, PartitionKeys>();
  readonly #nowMs: number;
  /** Bytes of memory that are left for keys. */
  #room: number;

  constructor(nowMs: number, bytesMax = 0) {
    this.#nowMs = nowMs;
    this.#room = bytesMax;
  }

  get isFull(): boolean {
    return this.#room <= 0;
  }

  /** Looks at a partition, a portion at a time. @param pause is awaited between two portions. @returns up to where; null if it cannot be read. */
  async add(partition: Partition, cleaned: Cleaned, portionBytes: number, pause: () => Promise<void>): Promise<Offset | null> {
    const { logStart: from, stableEnd: end, settings } = partition;
    const { tombstoneMs, pace } = settings;
    const youngestMs = pace === undefined || pace.lagMsMin === 0 ? Number.POSITIVE_INFINITY : this.#nowMs - pace.lagMsMin;
    const keys: PartitionKeys = { partition, newest: new Map(), from, end, seenEnd: cleaned.endAt(this.#nowMs - tombstoneMs) };
    const unwanted = new UnwantedIn(partition);
    const cleanEnd = Math.max(from, cleaned.end);
    const collect = (record: BatchView): void => {
      const key = keyOf(record);
      const replaced = keys.newest.get(key);
      if (replaced === undefined) this.#room -= key.length + KEY_EXTRA_BYTES;
      else unwanted.note(replaced);
      if (this.#isOver(keys, record)) unwanted.note(record.offset);
      keys.newest.set(key, record.offset);
    };
    const lookUp = (record: BatchView): void => {
      if (!this.#stays(keys, record)) unwanted.note(record.offset);
    };
    const scan = (start: Offset, before: Offset, covers: (batch: BatchView) => boolean, visit: (record: BatchView) => void) =>
      scanKeys(partition, { start, before, portionBytes, pause }, covers, visit);
    const reached = await scan(cleanEnd, end, ({ maxTimestamp }) => maxTimestamp <= youngestMs && !this.isFull, collect);
    if (reached === null) return null;
    keys.end = reached;
    if ((await scan(from, cleanEnd, () => true, lookUp)) === null) return null;
    this.#byPartition.set(partition.key, keys);
    for (const segment of unwanted.segments()) this.segments.add(segment);
    return reached;
  }

  /** Whether records of the batch may be taken out. Markers of transactions stay, and what was aborted: nobody looked at its keys. */
  covers(key: PartitionKey, batch: BatchView): boolean {
    const keys = this.#byPartition.get(key);
    if (keys === undefined || batch.lastOffset < keys.from || batch.baseOffset >= keys.end) return false;
    return !batch.isControl && !keys.partition.transactions.isAborted(batch);
  }

  /** Whether the record that the batch is at stays. */
  wants(partition: PartitionKey, batch: BatchView): boolean {
    const keys = this.#byPartition.get(partition);
    return keys === undefined || batch.keyLength < 0 || batch.offset >= keys.end || this.#stays(keys, batch);
  }

  #stays(keys: PartitionKeys, record: BatchView): boolean {
    return (keys.newest.get(keyOf(record)) ?? 0) <= record.offset && !this.#isOver(keys, record);
  }

  /** A tombstone that everybody has had the time to see. A producer's time begins when what it deleted is gone, as in Kafka: a consumer may just have read that. */
  #isOver({ partition, seenEnd }: PartitionKeys, { valueLength, timestamp, offset }: BatchView): boolean {
    if (valueLength >= 0) return false;
    return partition.hasWholeBatches ? offset < seenEnd : timestamp <= this.#nowMs - partition.settings.tombstoneMs;
  }
}

interface Scan {
  readonly start: Offset;
  readonly before: Offset;
  readonly portionBytes: number;
  readonly pause: () => Promise<void>;
}

/** Visits the records with a key, up to the first batch that `covers` does not want. @returns where it ended; null if the partition cannot be read. */
async function scanKeys(
  partition: Partition,
  { start, before, portionBytes, pause }: Scan,
  covers: (batch: BatchView) => boolean,
  visit: (record: BatchView) => void,
): Promise<Offset | null> {
  let end = before;
  for (let offset = start; offset < end; ) {
    let next = end;
    let inflatedBytes = 0;
    let isWhole = true;
    const status = partition.read(offset, portionBytes, (batch) => {
      if (batch.baseOffset >= end || !covers(batch)) {
        end = Math.min(end, batch.baseOffset);
        next = end;
        return false;
      }
      next = batch.lastOffset + 1;
      // What was aborted replaces nothing.
      if (batch.isControl || partition.transactions.isAborted(batch)) return true;
      isWhole = eachRecord(batch, () => {
        if (batch.keyLength >= 0) visit(batch);
        return true;
      });
      if (batch.codec !== CODEC.none) inflatedBytes += batch.recordsBytes.length;
      return isWhole && inflatedBytes < portionBytes;
    });
    if (status !== 'ok' || !isWhole || (next <= offset && next < end)) return null;
    offset = next;
    await pause();
  }
  return end;
}

/** In which sealed segments of a partition something is not wanted: the others need not be written again. */
class UnwantedIn {
  readonly #parts: readonly { readonly segment: SegmentId; readonly end: Offset }[];
  readonly #has: boolean[];

  constructor({ sealed }: Partition) {
    this.#parts = sealed.map(({ segment, end }) => ({ segment, end }));
    this.#has = sealed.map(() => false);
  }

  note(offset: Offset): void {
    let low = 0;
    let high = this.#parts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#parts[middle].end > offset) high = middle;
      else low = middle + 1;
    }
    if (low < this.#has.length) this.#has[low] = true;
  }

  segments(): SegmentId[] {
    return this.#parts.flatMap(({ segment }, at) => (this.#has[at] ? [segment] : []));
  }
}

function keyOf({ recordsBytes, keyOffset, keyLength }: BatchView): string {
  return Buffer.from(recordsBytes.buffer, recordsBytes.byteOffset + keyOffset, keyLength).toString('latin1');
}

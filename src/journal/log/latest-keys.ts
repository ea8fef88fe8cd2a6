import type { SegmentId } from '../../storage/ports.js';
import type { BatchView } from '../batch/batch-view.js';
import { eachRecord } from '../batch/each-record.js';
import { CODEC } from '../batch/layout.js';
import type { Offset, PartitionKey } from '../ports.js';
import type { Cleaned } from './cleaned.js';
import { KeyOffsets, memoryOfKey, NO_OFFSET } from './key-offsets.js';
import type { Partition } from './partition.js';
import { SpentMarkers } from './spent-markers.js';

/** Markers that one round removes at most, of all partitions: their offsets are held in memory. */
const MARKERS_MAX = 500_000;
/** Sorting the offsets of more keys would hold the thread for too long. */
const SURVIVORS_MAX = 16_384;

/** The newest offset of each key that one partition got since it was clean, up to an end. */
interface PartitionKeys {
  readonly partition: Partition;
  readonly newest: KeyOffsets;
  /** Only records between were looked at: others stay. */
  readonly from: Offset;
  end: Offset;
  /** What tombstones before it deleted has been gone for their time. */
  readonly seenEnd: Offset;
  /** The last stable offset when the round began. The batch that ends there stays: without it a consumer never gets that far. */
  readonly stableEnd: Offset;
  /** Offsets of the transaction markers that are removed. */
  readonly markers: Set<Offset>;
  /** The keys from this offset on were collected. Their newest offsets, ascending, tell which records stay without reading a key again. */
  readonly cleanEnd: Offset;
  survivors: Float64Array;
}

/*
  Which records of compacted partitions are still wanted: for each key the last one. One without value goes too when it has been there for
  `tombstoneMs`; by then every older record of its key is gone, for segments are written again from the oldest on.

    from        clean: looked up in the keys        cleanEnd        its keys are collected, as many as there is room for        end

  Transactions go in three steps, each durable before the next, so that a fetch or a crash between them finds a consistent log:

    1. The records of an aborted transaction are removed.
    2. When no record is left, and `tombstoneMs` has passed since the marker was first cleaned, the partition forgets the abort.
       Any earlier, consumers would take the records for committed ones.
    3. The marker is removed. Any earlier, consumers would be told of an abort that never ends, and drop the producer's later records.
*/
export class LatestKeys {
  /** Sealed segments with records that are not wanted. */
  readonly segments: Set<SegmentId> = new Set();
  readonly #byPartition = new Map<PartitionKey, PartitionKeys>();
  readonly #nowMs: number;
  /** Bytes of memory that are left for keys. */
  #room: number;
  #markersLeft = MARKERS_MAX;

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
    const seenEnd = cleaned.endAt(this.#nowMs - tombstoneMs);
    const cleanEnd = Math.max(from, cleaned.end);
    const keys: PartitionKeys = {
      partition,
      newest: new KeyOffsets(),
      from,
      end,
      seenEnd,
      stableEnd: end,
      markers: new Set(),
      cleanEnd,
      survivors: new Float64Array(0),
    };
    const unwanted = new UnwantedIn(partition);
    const collect = (record: BatchView): void => {
      const replaced = keys.newest.replace(record, record.offset);
      if (replaced === NO_OFFSET) this.#room -= memoryOfKey(record.keyLength);
      else unwanted.note(replaced);
      if (this.#isOver(keys, record)) unwanted.note(record.offset);
    };
    const lookUp = (record: BatchView): void => {
      if (!this.#stays(keys, record)) unwanted.note(record.offset);
    };
    const onAborted = (batch: BatchView): void => {
      if (!isLastStable(keys, batch)) unwanted.note(batch.baseOffset);
    };
    const scan = (start: Offset, before: Offset, covers: (batch: BatchView) => boolean, visit: (record: BatchView) => void) =>
      scanKeys(partition, { start, before, portionBytes, pause, onAborted }, covers, visit);
    const reached = await scan(cleanEnd, end, ({ maxTimestamp }) => maxTimestamp <= youngestMs && !this.isFull, collect);
    if (reached === null) return null;
    keys.end = reached;
    if (keys.newest.size <= SURVIVORS_MAX) keys.survivors = keys.newest.ascendingOffsets();
    const spent = new SpentMarkers(this.#markersLeft);
    const seeAll = (batch: BatchView): boolean => {
      if (batch.baseOffset < seenEnd && !isLastStable(keys, batch)) spent.see(batch);
      return true;
    };
    if ((await scan(from, cleanEnd, seeAll, lookUp)) === null) return null;
    this.#markersLeft -= spent.offsets.size;
    if (spent.offsets.size > 0) partition.transactions.forgetAborts(spent.offsets);
    for (const marker of spent.offsets) {
      if (!partition.transactions.isForgotten(marker)) continue;
      keys.markers.add(marker);
      unwanted.note(marker);
    }
    this.#byPartition.set(partition.key, keys);
    for (const segment of unwanted.segments()) this.segments.add(segment);
    return reached;
  }

  /** What becomes of a batch: it stays as it is, it goes as a whole, or `wants` decides for each of its records. */
  fateOf(key: PartitionKey, batch: BatchView): 'stays' | 'goes' | 'sifted' {
    const keys = this.#byPartition.get(key);
    if (keys === undefined || batch.lastOffset < keys.from || batch.baseOffset >= keys.end) return 'stays';
    // A transaction is open again if the commit with its marker was lost.
    if (batch.baseOffset >= keys.partition.stableEnd) return 'stays';
    if (batch.isControl) return keys.markers.has(batch.baseOffset) ? 'goes' : 'stays';
    if (!keys.partition.transactions.isAborted(batch)) return 'sifted';
    return isLastStable(keys, batch) ? 'stays' : 'goes';
  }

  /** Whether the record that the batch is at stays. */
  wants(partition: PartitionKey, batch: BatchView): boolean {
    const keys = this.#byPartition.get(partition);
    return keys === undefined || batch.keyLength < 0 || batch.offset >= keys.end || this.#stays(keys, batch);
  }

  #stays(keys: PartitionKeys, record: BatchView): boolean {
    const { offset } = record;
    const isListed = keys.survivors.length > 0 && offset >= keys.cleanEnd && offset < keys.end;
    const isNewest = isListed ? includes(keys.survivors, offset) : keys.newest.get(record) <= offset;
    return isNewest && !this.#isOver(keys, record);
  }

  /** A tombstone that everybody has had the time to see. A producer's time begins when what it deleted is gone, as in Kafka: a consumer may just have read that. */
  #isOver({ partition, seenEnd }: PartitionKeys, { valueLength, timestamp, offset }: BatchView): boolean {
    if (valueLength >= 0) return false;
    return partition.hasWholeBatches ? offset < seenEnd : timestamp <= this.#nowMs - partition.settings.tombstoneMs;
  }
}

function includes(ascending: Float64Array, offset: Offset): boolean {
  let low = 0;
  let high = ascending.length - 1;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (ascending[middle] < offset) low = middle + 1;
    else high = middle;
  }
  return ascending[low] === offset;
}

function isLastStable({ stableEnd }: PartitionKeys, { lastOffset }: BatchView): boolean {
  return lastOffset + 1 >= stableEnd;
}

interface Scan {
  readonly start: Offset;
  readonly before: Offset;
  readonly portionBytes: number;
  readonly pause: () => Promise<void>;
  /** Gets the batches of aborted transactions, whose records replace nothing. */
  readonly onAborted: (batch: BatchView) => void;
}

/** Visits the records with a key, up to the first batch that `covers` does not want. @returns where it ended; null if the partition cannot be read. */
async function scanKeys(
  partition: Partition,
  { start, before, portionBytes, pause, onAborted }: Scan,
  covers: (batch: BatchView) => boolean,
  visit: (record: BatchView) => void,
): Promise<Offset | null> {
  let end = before;
  for (let offset = start; offset < end;) {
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
      if (batch.isControl) return true;
      if (partition.transactions.isAborted(batch)) {
        onAborted(batch);
        return true;
      }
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

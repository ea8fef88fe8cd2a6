import type { Task } from '../../../base/task.js';
import { partitionKeyOf } from '../../../journal/partition-key.js';
import type { GroupLog, JournalView, Offset, PartitionLog, PartitionSettings, StreamId } from '../../../journal/ports.js';
import { unlessBusy } from '../../../storage/ports.js';
import type { ShardCore } from '../../core/shard-core.js';

/** No catalogue has this stream. The partitions that lie in a log group are its lines, in their order. */
export const RELAY_STREAM: StreamId = 0x3fff_fffd;
/** Retention must never remove a message that waits. */
const SETTINGS: PartitionSettings = { flush: 'commit', retention: { timeMs: 0, bytes: 0, records: 0 }, isCompacted: false, tombstoneMs: 0 };
const PAGE_ENTRIES_MAX = 512;
const PAGE_BYTES = 512 * 1024;

interface Entry {
  readonly offset: Offset;
  readonly bytes: Uint8Array;
}

/** Finds the partitions of the lines of one log group. */
export class LinePartitions {
  readonly #journal: JournalView;
  readonly #log: GroupLog;
  readonly #stream: StreamId;
  readonly #numbers: number[] = [];

  constructor(journal: JournalView, log: GroupLog, stream: StreamId) {
    this.#stream = stream;
    this.#journal = journal;
    this.#log = log;
  }

  open(line: number): PartitionLog {
    return this.#log.partition(this.#stream, this.#numberOf(line), SETTINGS);
  }

  find(line: number): PartitionLog | undefined {
    return this.#log.find(partitionKeyOf(this.#stream, this.#numberOf(line)));
  }

  #numberOf(line: number): number {
    const numbers = this.#numbers;
    for (let number = (numbers.at(-1) ?? -1) + 1; numbers.length <= line; number += 1)
      if (this.#journal.groupOf(this.#stream, number) === this.#log.id) numbers.push(number);
    return numbers[line];
  }
}

/** First in, first out, on the disk. Its owner stores `head` in the entry that has the effects of what was taken. */
export class Line {
  readonly log: PartitionLog;
  head: Offset;
  /** The entries that may not be committed yet. The log does not show them, and a busy line would otherwise never become empty. */
  #recent: Entry[] = [];

  /** @param head the stored head; for a new line the partition's next offset. */
  constructor(log: PartitionLog, head: Offset) {
    this.log = log;
    this.head = head;
  }

  get isEmpty(): boolean {
    return this.head >= this.log.highWatermark && this.head > (this.#recent.at(-1)?.offset ?? -1);
  }

  /** The bytes are the line's from now on. */
  append(bytes: Uint8Array, nowMs: number): void {
    const batch = this.log.open(nowMs);
    this.forgetCommitted();
    this.#recent.push({ offset: batch.baseOffset + batch.count, bytes });
    batch.writer.append(nowMs, null, 0, 0, bytes, 0, bytes.length, null, 0, 0);
    batch.added(1);
  }

  forgetCommitted(): void {
    const { highWatermark } = this.log;
    if ((this.#recent.at(0)?.offset ?? highWatermark) < highWatermark)
      this.#recent = this.#recent.filter(({ offset }) => offset >= highWatermark);
  }

  /**
   * Takes up to a page of entries, until `use` returns false.
   * @returns `busy` if they cannot be read now, and `damaged` if one was skipped.
   */
  take(use: (bytes: Uint8Array) => boolean): 'ok' | 'busy' | 'damaged' {
    const { log } = this;
    const from = Math.max(this.head, log.logStart);
    const page: Entry[] = [];
    if (from >= log.highWatermark) page.push(...this.#recent.filter(({ offset }) => offset >= from).slice(0, PAGE_ENTRIES_MAX));
    else {
      const status = unlessBusy(() => this.#read(from, page), 'busy');
      if (page.length === 0 && status === 'busy') return 'busy';
      if (page.length === 0) {
        this.head = status === 'corrupt' ? from + 1 : log.highWatermark;
        return status === 'corrupt' ? 'damaged' : 'ok';
      }
    }
    this.head = from;
    for (const { offset, bytes } of page) {
      this.head = offset + 1;
      if (!use(bytes)) break;
    }
    return 'ok';
  }

  /** Frees the entries before `head` once the open entry is committed. A lost commit would not take the truncation back. */
  discardTaken(leadership: Pick<ShardCore['leadership'], 'whenCommitted'>): void {
    const { head, log } = this;
    const discard = (): void => log.group.truncate(log.key, Math.min(head, log.highWatermark));
    leadership.whenCommitted(log.group, discard, () => {});
  }

  /** Discards the committed entries for which `isUnwanted` is true. It yields after each page, and entries may be taken meanwhile. */
  *sweep(isUnwanted: (bytes: Uint8Array) => boolean): Task {
    const { log } = this;
    const end = log.highWatermark;
    for (let from = Math.max(this.head, log.logStart); from < end; from = Math.max(from, this.head, log.logStart)) {
      const page: Entry[] = [];
      const status = unlessBusy(() => this.#read(from, page), 'busy');
      if (page.length === 0 && status !== 'busy') from = status === 'corrupt' ? from + 1 : end;
      for (const { offset, bytes } of page) {
        // The offsets before the entry have no records any more.
        log.discard(from, isUnwanted(bytes) ? offset + 1 : offset);
        from = offset + 1;
      }
      yield;
    }
  }

  /** Lists the committed entries page by page, and takes none. It ends with null if the rest cannot be read now. */
  *pages(): Generator<readonly Uint8Array[] | null> {
    const { log } = this;
    const end = log.highWatermark;
    for (let from = Math.max(this.head, log.logStart); from < end; from = Math.max(from, this.head, log.logStart)) {
      const page: Entry[] = [];
      const status = unlessBusy(() => this.#read(from, page), 'busy');
      from = (page.at(-1)?.offset ?? end) + 1;
      yield page.length === 0 && (status === 'busy' || status === 'corrupt') ? null : page.map(({ bytes }) => bytes);
    }
  }

  #read(from: Offset, page: Entry[]): string {
    let bytes = 0;
    return this.log.read(from, PAGE_BYTES, (batch) => {
      while (batch.next()) {
        if (batch.offset < from) continue;
        if (page.length >= PAGE_ENTRIES_MAX || bytes >= PAGE_BYTES) return false;
        const { recordsBytes, valueOffset, valueLength } = batch;
        page.push({ offset: batch.offset, bytes: Buffer.from(recordsBytes.subarray(valueOffset, valueOffset + valueLength)) });
        bytes += valueLength;
      }
      return true;
    });
  }
}

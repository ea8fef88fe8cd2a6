import { eachRecord } from '../../../journal/batch/each-record.js';
import { CODEC } from '../../../journal/batch/layout.js';
import type { BatchSequences, Offset, RecordBatch } from '../../../journal/ports.js';
import { isTurnSpent } from '../../core/turn-budget.js';
import { readRecord } from '../../topics/messages/record-fields.js';
import { isTrusted } from '../../topics/publish/trusted-batch.js';
import type { PartitionReader } from '../../topics/streams/ports.js';
import { type Caller, PAGE_BYTES, type Scan, type Scanned } from '../committed-reader.js';
import type { PartitionDirectory } from './partition-directory.js';
import type { MessageCodec, PartitionAddress, PlacedMessage, Position } from './ports.js';
import { positionOf } from './positions.js';

const PAGE_RECORDS_MAX = 256;
/** A read goes on to this many records when the shard is short of time. Otherwise each pull from a busy shard would get one batch. */
const PAGE_RECORDS_MIN = 32;
/** Consumer groups at different offsets of one partition each need a page. */
const PAGES_OF_PARTITION_MAX = 8;
const CACHE_BYTES_MAX = 16 * 2 ** 20;
/** The memory of a message beside its own bytes. */
const MESSAGE_OVERHEAD_BYTES = 256;

/** The messages with offsets from `from` to before `to`. Offsets without a message are markers, aborted, compacted away or damaged. */
export interface ConvertedPage<Message> {
  readonly from: Offset;
  readonly to: Offset;
  readonly messages: ReadonlyMap<Offset, Message>;
  /** It costs little time to read and to filter. */
  readonly isSmall: boolean;
}

/** Keeps converted records for a moment. Clients ask for a few messages at a time, and a batch may have thousands and be compressed. */
export class MessagePages<Message extends PlacedMessage> {
  readonly codec: MessageCodec<Message>;
  readonly #directory: PartitionDirectory;
  readonly #pages = new Map<PartitionReader, ConvertedPage<Message>[]>();
  #bytes = 0;

  constructor(directory: PartitionDirectory, codec: MessageCodec<Message>) {
    this.#directory = directory;
    this.codec = codec;
  }

  cached(log: PartitionReader, offset: Offset): ConvertedPage<Message> | undefined {
    return this.#pages.get(log)?.find(({ from, to }) => from <= offset && offset < to);
  }

  /** The offset must be readable. @returns null if reading would wait for the disk or the remote store. Call `load` then. */
  at(address: PartitionAddress, log: PartitionReader, offset: Offset): ConvertedPage<Message> | null {
    const cached = this.cached(log, offset);
    if (cached !== undefined) return cached;
    const scan = this.#scan(address, log, offset);
    return scan.keep(this.#directory.reader.readNow(scan, PAGE_BYTES, false));
  }

  /** Calls back when `at` is worth another try. */
  load(call: Caller, address: PartitionAddress, log: PartitionReader, offset: Offset, done: () => void): void {
    const { reader, streams } = this.#directory;
    const scan = this.#scan(address, log, offset);
    reader.read(call, [scan], PAGE_BYTES, ([scanned]) => (scan.keep(scanned) === null ? streams.readLater(done) : done()));
  }

  clear(): void {
    this.#pages.clear();
    this.#bytes = 0;
  }

  /** Converts the record that the batch is positioned at. @throws BatchError. */
  convert(address: PartitionAddress, batch: RecordBatch, position: Position): Message {
    batch.checkHeaders();
    return this.codec.messageOf(readRecord(batch, address.partition, isTrusted(batch.stored), noTopic), position);
  }

  #scan(address: PartitionAddress, log: PartitionReader, from: Offset): Scan & { keep(scanned: Scanned): ConvertedPage<Message> | null } {
    const { context } = this.#directory;
    const group = this.#directory.groupOf(address);
    const messages = new Map<Offset, Message>();
    let to = from;
    let bytes = 0;
    let hasInflated = false;
    const isFull = (): boolean => messages.size >= PAGE_RECORDS_MAX || bytes >= PAGE_BYTES;
    const isSmall = (): boolean => messages.size < PAGE_RECORDS_MIN && !isFull() && !hasInflated;
    const take = (batch: RecordBatch, sequences: BatchSequences): boolean => {
      hasInflated ||= batch.codec !== CODEC.none;
      eachRecord(batch, () => {
        if (batch.offset < to || batch.offset > batch.lastOffset) return true;
        messages.set(batch.offset, this.convert(address, batch, positionOf(context.journal, group, sequences.of(batch.offsetDelta))));
        bytes += batch.headersOffset + batch.headersLength - batch.keyOffset;
        to = batch.offset + 1;
        return !isFull();
      });
      return !isFull() && (isSmall() || !isTurnSpent(context));
    };
    const keep = ({ next, busy }: Scanned): ConvertedPage<Message> | null => {
      const page = { from, to: isFull() ? to : next, messages, isSmall: isSmall() };
      return busy ? null : this.#keep(log, page, bytes + messages.size * MESSAGE_OVERHEAD_BYTES);
    };
    return { log, from, take, keep };
  }

  #keep(log: PartitionReader, page: ConvertedPage<Message>, bytes: number): ConvertedPage<Message> {
    if (this.#bytes > CACHE_BYTES_MAX) this.clear();
    this.#bytes += bytes;
    this.#pages.set(log, [page, ...(this.#pages.get(log)?.slice(0, PAGES_OF_PARTITION_MAX - 1) ?? [])]);
    return page;
  }
}

function noTopic(): null {
  return null;
}

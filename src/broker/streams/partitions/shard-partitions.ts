import type { Offset } from '../../../journal/ports.js';
import { APPENDED } from '../../topics/publish/appended.js';
import type { BatchRequest, StoredBatch } from '../../topics/publish/ports.js';
import { streamIdOf } from '../../topics/streams/topic-id.js';
import { OpenBatches } from '../records/open-batches.js';
import type { NewRecord } from '../records/ports.js';
import { READ } from '../records/serve-reads.js';
import { MessagePages } from './message-pages.js';
import type { PartitionDirectory } from './partition-directory.js';
import type {
  AppendedRecord,
  FetchedMessages,
  FetchLimits,
  FoundMessage,
  MessageCodec,
  OffsetRange,
  PartitionAddress,
  PartitionMessages,
  PlacedMessage,
  Position,
} from './ports.js';
import { positionOf, splitPosition } from './positions.js';
import type { FetchKinds } from './serve-fetches.js';
import { serveFetches } from './serve-fetches.js';

/** Converted records are kept for at most so many ticks. */
const PAGE_TICKS = 10;
/** A batch that has never left is sent again when its partition has a leader. */
const PRODUCER = { isOpen: true, phase: 'connected' } as const;

type OnAppended = (appended: AppendedRecord | null) => void;

/** Both halves of the partitions port on one shard. Every shard must open it before it starts. */
export class ShardPartitions<Message extends PlacedMessage> implements PartitionMessages<Message> {
  readonly pages: MessagePages<Message>;
  readonly #directory: PartitionDirectory;
  readonly #kinds: FetchKinds<Message>;
  readonly #batches = new OpenBatches<OnAppended>((request, receipts) => this.#store(request, receipts));
  /** All who wait for one offset of a partition share one request to its leader. */
  readonly #waiting = new Map<string, Set<() => void>>();
  #ticks = 0;

  constructor(directory: PartitionDirectory, codec: MessageCodec<Message>) {
    this.#directory = directory;
    this.pages = new MessagePages(directory, codec);
    this.#kinds = serveFetches(directory, this.pages);
    directory.context.extensions.push({
      onTick: () => {
        this.#ticks += 1;
        if (this.#ticks % PAGE_TICKS === 0) this.pages.clear();
      },
      endTurn: () => {
        if (this.#batches.isEmpty) return false;
        this.#batches.flush();
        return true;
      },
    });
  }

  append(address: PartitionAddress, record: NewRecord, done: OnAppended): void {
    const place = this.#directory.placeOf(address);
    if (place === null) done(null);
    // The start of the turn could lie before a delivery time that the caller has just found to have passed.
    else this.#batches.add(place, record, this.#directory.context.clock.nowMs(), done);
  }

  fetch(address: PartitionAddress, from: Offset, limits: FetchLimits, done: (fetched: FetchedMessages<Message> | null) => void): void {
    const { filter, countMax, bytesMax } = limits;
    this.#directory.context.peers.ask(
      this.#kinds.fetch,
      this.#directory.groupOf(address),
      { address, from, filter, countMax, bytesMax },
      done,
    );
  }

  whenReadable(address: PartitionAddress, offset: Offset, done: () => void): () => void {
    const key = `${address.topicId} ${address.partition} ${offset}`;
    const known = this.#waiting.get(key);
    const waiters = (known ?? new Set()).add(done);
    if (known === undefined) {
      this.#waiting.set(key, waiters);
      this.#probe(address, offset, key, waiters);
    }
    return () => void waiters.delete(done);
  }

  rangeOf(address: PartitionAddress, done: (range: OffsetRange | null) => void): void {
    this.#directory.context.peers.ask(this.#kinds.range, this.#directory.groupOf(address), address, done);
  }

  offsetAt(address: PartitionAddress, timeMs: number, done: (offset: Offset | null) => void): void {
    this.#directory.context.peers.ask(this.#kinds.offsetAt, this.#directory.groupOf(address), { address, timeMs }, done);
  }

  lookUp(tenant: string, position: Position, done: (found: FoundMessage<Message> | null) => void): void {
    const { journal, peers } = this.#directory.context;
    const parts = splitPosition(journal, position);
    if (parts === null || parts.isPrepared) done(null);
    else peers.ask(this.#kinds.lookUp, parts.group, { tenant, sequence: parts.number }, done);
  }

  #store(request: BatchRequest, receipts: OnAppended[]): void {
    const { context, streams } = this.#directory;
    const { group } = request.target;
    const onStored = ({ outcome, baseOffset, baseSequence = 0 }: StoredBatch): void => {
      for (let at = 0; at < receipts.length; at += 1)
        receipts[at](
          outcome === APPENDED.durable
            ? { offset: baseOffset + at, position: positionOf(context.journal, group, baseSequence + at) }
            : null,
        );
      // The outgrown table of a Map may still point here. It would carry all these requests into the old generation of the heap.
      receipts.length = 0;
    };
    streams.append(request, onStored, PRODUCER);
  }

  #probe(address: PartitionAddress, from: Offset, key: string, waiters: Set<() => void>): void {
    const { context } = this.#directory;
    const { tenant, stream, topicId, partition } = address;
    const probe = { tenant, stream, streamId: streamIdOf(topicId), partition, from, isProbe: true };
    context.peers.ask(READ, this.#directory.groupOf(address), probe, (page) => {
      if (page?.hasMore === false && waiters.size > 0) {
        this.#probe(address, from, key, waiters);
        return;
      }
      this.#waiting.delete(key);
      for (const done of waiters)
        context.later(() => {
          if (waiters.delete(done)) done();
        });
    });
  }
}

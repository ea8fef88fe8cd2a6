import { assert } from '../../../base/assert.js';
import { streamOf } from '../../../journal/partition-key.js';
import { durableSiblingOf } from '../../../journal/placement.js';
import type { GroupId, PartitionKey, StreamId } from '../../../journal/ports.js';
import { PARTITIONS_PER_STREAM_MAX } from '../../../journal/ports.js';
import { unlessBusy } from '../../../storage/ports.js';
import type { Call } from '../../core/peers/ports.js';
import type { ShardCore } from '../../core/shard-core.js';
import { whenTurnAllows } from '../../core/turn-budget.js';
import type { PartitionReader, Streams } from '../../topics/streams/ports.js';
import { streamIdOf } from '../../topics/streams/topic-id.js';
import type { Place } from '../records/open-batches.js';
import type { PartitionAddress } from './ports.js';

/** What a shard's copy of the catalogue says about the ids of streams. */
export interface StreamIds {
  nameOf(stream: StreamId): string | null;
  /** False for a stream that is so new that this shard has not heard of it. */
  isDeleted(stream: StreamId): boolean;
}

/** Finds the logs that partition addresses name. */
export class PartitionDirectory {
  readonly context: ShardCore;
  readonly streams: Streams;
  readonly #ids: StreamIds;
  #waiting: (() => void)[] = [];

  constructor(context: ShardCore, streams: Streams, ids: StreamIds) {
    this.context = context;
    this.streams = streams;
    this.#ids = ids;
  }

  groupOf({ topicId, partition }: PartitionAddress): GroupId {
    return this.context.journal.groupOf(streamIdOf(topicId), partition);
  }

  /** The log group on the disk that keeps rows about the partition. It has the same leader as the partition. */
  homeOf(address: PartitionAddress): GroupId {
    return durableSiblingOf(this.groupOf(address));
  }

  isDeleted({ topicId }: PartitionAddress): boolean {
    return this.#ids.isDeleted(streamIdOf(topicId));
  }

  /** @returns null if the stream is deleted, or not known on this shard yet. */
  placeOf({ tenant, stream, topicId, partition }: PartitionAddress): Place | null {
    const topic = this.streams.find(tenant, stream);
    const target = topic?.topicId === topicId ? this.streams.logOf(tenant, topic, partition) : null;
    return topic === null || target === null ? null : { tenant, kind: 'partition', target, topics: topic.records, topic: null };
  }

  /** @returns null unless the partition belongs to a visible stream of the tenant. */
  addressOf(tenant: string, key: PartitionKey): PartitionAddress | null {
    const topic = this.streams.find(tenant, this.#ids.nameOf(streamOf(key)) ?? '');
    if (topic === null || topic.isInternal || streamIdOf(topic.topicId) !== streamOf(key)) return null;
    return { tenant, stream: topic.name, topicId: topic.topicId, partition: key % PARTITIONS_PER_STREAM_MAX };
  }

  /**
   * Serves a request on the partition's leader, as soon as the turn has time and this shard has heard of the stream. The answer for a deleted
   * stream is null. `use` is called again if it throws because records must first come from the remote store.
   */
  serve(address: PartitionAddress, call: Pick<Call<null>, 'isOpen' | 'answer'>, use: (log: PartitionReader) => void): void {
    const again = (): void => this.serve(address, call, use);
    whenTurnAllows(this.context, () => {
      if (!call.isOpen) return;
      const target = this.placeOf(address)?.target;
      if (target === undefined) {
        if (this.isDeleted(address)) call.answer(null);
        else this.afterTick(again);
        return;
      }
      const partitions = this.streams.partitionsOf(target);
      assert(partitions !== 'not-leader', 'a request about a partition goes to its leader');
      if (unlessBusy(() => use(partitions.open(target)), 'busy') === 'busy') this.streams.readLater(again);
    });
  }

  /** Runs work that may answer with megabytes, as soon as the turn has time and the link to the caller has room. */
  whenAnswerFits(call: Pick<Call<null>, 'isOpen' | 'from'>, work: () => void): void {
    whenTurnAllows(this.context, () => {
      if (!call.isOpen) return;
      if (this.context.isLinkFull(call)) this.afterTick(() => this.whenAnswerFits(call, work));
      else work();
    });
  }

  /** Like `serve`, for a request whose answer has messages. */
  serveMessages(
    address: PartitionAddress,
    call: Pick<Call<null>, 'isOpen' | 'answer' | 'from'>,
    use: (log: PartitionReader) => void,
  ): void {
    this.serve(address, call, (log) => {
      if (this.context.isLinkFull(call)) this.afterTick(() => this.serveMessages(address, call, use));
      else use(log);
    });
  }

  /** Runs work soon after the next tick. It is for conditions whose end nothing announces. */
  afterTick(work: () => void): void {
    this.#waiting.push(work);
  }

  onTick(): void {
    if (this.#waiting.length > 0) for (const work of this.#waiting.splice(0)) this.context.later(work);
  }
}

import { assert } from '../../base/assert.js';
import type { GroupId, GroupLog } from '../../journal/ports.js';
import type { ShardCore } from '../core/shard-core.js';
import type { ArrivedWrite, WriteResult, Writer, Writes } from '../core/writes/ports.js';
import type { GroupQueues } from './group-queues.js';
import { ShortMessages, unpackMessages } from './packing.js';
import type { BatchOutcome, MessageBatch, PublishOutcome, QueueName } from './ports.js';
import { groupOfQueue } from './requests.js';
import { publishIn } from './serve-queues.js';

/** The nodes of a cluster exchange this shape. packing.ts has the layout of the messages. */
type QueueWrite = readonly [queue: QueueName, messages: Uint8Array, isShared: boolean];

/** Carries batches of messages from this front to their queues, and appends those for the queues that this shard leads. */
export class Publishes {
  readonly #context: ShardCore;
  readonly #groups: ReadonlyMap<GroupId, GroupQueues>;
  readonly #writer: Writer<QueueWrite, BatchOutcome>;

  constructor(context: ShardCore, writes: Writes, groups: ReadonlyMap<GroupId, GroupQueues>) {
    this.#context = context;
    this.#groups = groups;
    this.#writer = writes.open<QueueWrite, BatchOutcome>({
      name: 'queue-writes',
      isPaced: false,
      pooledBytesOf: ([, messages]) => messages,
      apply: (body, write) => this.#apply(body, write),
    });
  }

  get isStalled(): boolean {
    return this.#writer.isStalled;
  }

  /** Ends the batch, and takes over its buffer. */
  add(queue: QueueName, batch: MessageBatch, done: (outcome: BatchOutcome) => void): void {
    const group = groupOfQueue(this.#context.journal, queue);
    const messages = batch.finish();
    const onResult = (result: WriteResult<BatchOutcome>): void => done(result === 'failed' ? 'unknown' : result);
    this.#writer.add(group, '', [queue, messages, batch.isShared], messages.length, onResult, batch.values);
  }

  flush(): void {
    this.#writer.flush();
  }

  #apply([queue, messages, isShared]: QueueWrite, write: ArrivedWrite<BatchOutcome>): void {
    const group = this.#groupOf(write.log);
    const found = group.find(queue);
    if (found?.buriesRefused === true && group.delaysRefusals) {
      write.postpone();
      return;
    }
    if (!write.claim()) return;
    const short = new ShortMessages(messages);
    found?.appendShort(short);
    const others = publishIn(this.#context, group, queue, unpackMessages(short.rest, isShared, write.values));
    const first = short.count > 0 || others.length === 0 ? 'stored' : others[0];
    if (others.some((outcome) => outcome !== first)) write.setOutcome(new Array<PublishOutcome>(short.count).fill('stored').concat(others));
    else if (first !== 'stored') write.setOutcome(first);
    write.finish();
  }

  #groupOf({ id }: GroupLog): GroupQueues {
    const group = this.#groups.get(id);
    assert(group !== undefined, 'queues live in groups on the disk');
    return group;
  }
}

import { assert } from '../../base/assert.js';
import type { GroupId, GroupLog } from '../../journal/ports.js';
import type { OutboxOutcome } from '../core/outbox/ports.js';
import type { RequestKind } from '../core/peers/ports.js';
import type { ShardCore } from '../core/shard-core.js';
import type { Writes } from '../core/writes/ports.js';
import { ShardQueueAdmin } from './admin/shard-queue-admin.js';
import { FrontConsumer } from './front-consumer.js';
import { FrontConsumers } from './front-consumers.js';
import type { GroupQueues } from './group-queues.js';
import { MessagePacker } from './packing.js';
import {
  type BatchOutcome,
  type Consumer,
  type ConsumerEvents,
  type ConsumerOptions,
  type DeadLetterRouter,
  type DeleteConditions,
  type MessageBatch,
  PRIORITY_MAX,
  type PublishOutcome,
  QUEUE_NAME_LENGTH_MAX,
  type QueueMessage,
  type QueueName,
  type QueueOptions,
  type QueueOrder,
  type QueueState,
  type Queues,
} from './ports.js';
import { Publishes } from './publishes.js';
import { isWorthSharing } from './records.js';
import { DECLARE, DELETE, DESCRIBE, groupOfQueue, ORDER, PURGE } from './requests.js';
import { publishIn, serveQueues } from './serve-queues.js';

/** Both halves of the queues on one shard. Every shard must open it before it starts, because any of them may lead a queue. */
export class ShardQueues implements Queues {
  /** The protocol sets it before the shard starts. Without a router, dead letters stay in their queues. */
  routeDeadLetter: DeadLetterRouter = () => null;
  readonly admin: ShardQueueAdmin;
  readonly #context: ShardCore;
  readonly #publishes: Publishes;
  readonly #groups: ReadonlyMap<GroupId, GroupQueues>;
  readonly #consumers: FrontConsumers;

  constructor(context: ShardCore, writes: Writes) {
    this.#context = context;
    this.#groups = serveQueues(context, (letter) => this.routeDeadLetter(letter));
    this.#publishes = new Publishes(context, writes, this.#groups);
    this.admin = new ShardQueueAdmin(context, this, this.#groups);
    this.#consumers = new FrontConsumers(context);
  }

  /** Whether an orderly stop should wait for the leaders of closed consumers. */
  get isClosingConsumers(): boolean {
    return this.#consumers.isClosing;
  }

  /** An orderly stop begins. Call it within a turn. */
  beginStop(): void {
    for (const group of this.#groups.values()) group.beginStop();
  }

  /** Every 100 ms, within a turn. */
  onTick(): void {
    for (const group of this.#groups.values()) group.onTick();
  }

  /** Appends messages to the open entry of the queue's group, which this shard leads. It is for receivers of the outbox. */
  appendIn({ id }: GroupLog, name: QueueName, messages: readonly QueueMessage[]): readonly PublishOutcome[] {
    const group = this.#groups.get(id);
    assert(group !== undefined, 'queues live in groups on the disk');
    return publishIn(this.#context, group, name, messages);
  }

  /** See `Queue.lacksRoom`. It is false for a queue that does not exist. */
  lacksRoomIn({ id }: GroupLog, name: QueueName, count: number, bytes: number): boolean {
    return this.#groups.get(id)?.find(name)?.lacksRoom(count, bytes) === true;
  }

  /** The bytes of the messages in each queue that this shard leads, whether they are ready or held by a consumer. */
  *storedBytes(): Iterable<readonly [queue: QueueName, bytes: number]> {
    for (const group of this.#groups.values())
      for (const { name, levels } of group.all()) yield [name, levels.reduce((sum, level) => sum + level.unsettledBytes, 0)];
  }

  declare(queue: QueueName, options: QueueOptions, done: (state: QueueState | 'no-room') => void): void {
    assert(queue.length <= QUEUE_NAME_LENGTH_MAX, 'the protocol limits the names of queues');
    assert(options.priorityMax >= 0 && options.priorityMax <= PRIORITY_MAX, 'the protocol limits the priorities of a queue');
    assert(options.failuresMax === null || options.failuresMax >= 1, 'a message is delivered at least once');
    this.#askUntilAnswered(DECLARE, { queue, options }, done);
  }

  order(source: GroupLog, order: QueueOrder, onOutcome?: (outcome: OutboxOutcome) => void): void {
    const { outbox, journal } = this.#context;
    outbox.send(source, groupOfQueue(journal, order.queue), ORDER, order, onOutcome);
  }

  waitingOrders(source: GroupLog): QueueOrder[] {
    return this.#context.outbox.waiting(source, ORDER);
  }

  groupOf(queue: QueueName): GroupId {
    return groupOfQueue(this.#context.journal, queue);
  }

  isAvailable(queue: QueueName): boolean {
    return this.#context.peers.isAvailable(this.groupOf(queue));
  }

  describe(queue: QueueName, done: (state: QueueState | 'no-queue' | 'unavailable') => void, isUse = false): void {
    this.#ask(DESCRIBE, { queue, isUse }, (state) => done(state ?? 'unavailable'));
  }

  publish(queue: QueueName, messages: readonly QueueMessage[], done: (outcomes: readonly PublishOutcome[]) => void): void {
    const { length } = messages;
    const batch = this.openBatch(0);
    for (const message of messages) batch.add(message);
    this.publishBatch(queue, batch, (outcome) =>
      done(typeof outcome === 'string' ? new Array<PublishOutcome>(length).fill(outcome) : outcome),
    );
    this.flushBatches();
  }

  openBatch(bytes: number): MessageBatch {
    return new MessagePacker(this.#context.buffers, bytes);
  }

  mayAddByReference(message: QueueMessage): boolean {
    return isWorthSharing(message) && this.#context.features.has('shared-write-values');
  }

  publishBatch(queue: QueueName, batch: MessageBatch, done: (outcome: BatchOutcome) => void): void {
    this.#publishes.add(queue, batch, done);
  }

  flushBatches(): void {
    this.#publishes.flush();
  }

  get isStalled(): boolean {
    return this.#publishes.isStalled;
  }

  purge(queue: QueueName, done: (removed: number | 'no-queue' | 'unknown') => void): void {
    this.#ask(PURGE, { queue }, (removed) => done(removed ?? 'unknown'));
  }

  delete(
    queue: QueueName,
    when: DeleteConditions,
    done: (removed: number | 'no-queue' | 'in-use' | 'not-empty' | 'unknown') => void,
  ): void {
    this.#ask(DELETE, { queue, ifUnused: when.ifUnused, ifEmpty: when.ifEmpty }, (removed) => done(removed ?? 'unknown'));
  }

  consume(queue: QueueName, options: ConsumerOptions, events: ConsumerEvents): Consumer {
    const consumer = new FrontConsumer(this.#context, this.#consumers, queue, options, events);
    consumer.attach();
    return consumer;
  }

  #ask<Request extends { readonly queue: QueueName }, Answer>(
    kind: RequestKind<Request, Answer>,
    request: Request,
    done: (answer: Answer | null) => void,
  ): void {
    const { peers, journal } = this.#context;
    const group = groupOfQueue(journal, request.queue);
    // A fenced lane may not have heard of the queue yet.
    if (kind.failsWhenDown === true && !peers.isAvailable(group)) done(null);
    else peers.ask(kind, group, request, done);
  }

  #askUntilAnswered<Request extends { readonly queue: QueueName }, Answer>(
    kind: RequestKind<Request, Answer>,
    request: Request,
    done: (answer: Answer) => void,
  ): void {
    this.#ask(kind, request, (answer) => {
      assert(answer !== null, 'the request is repeated until it is answered');
      done(answer);
    });
  }
}

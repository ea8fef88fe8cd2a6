import { assert } from '../../base/assert.js';
import type { GroupId, GroupLog } from '../../journal/ports.js';
import type { OutboxOutcome } from '../core/outbox/ports.js';
import type { RequestKind } from '../core/peers/ports.js';
import type { ShardCore } from '../core/shard-core.js';
import { FrontConsumer } from './front-consumer.js';
import type { GroupQueues } from './group-queues.js';
import { packMessages, unpackDeliveries } from './packing.js';
import {
  type Consumer,
  type ConsumerEvents,
  type ConsumerOptions,
  type DeadLetterRouter,
  type DeleteConditions,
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
import { DECLARE, DELETE, DELIVER, DESCRIBE, DETACH, groupOfQueue, ORDER, PUBLISH, PURGE } from './requests.js';
import { publishIn, serveQueues } from './serve-queues.js';

/** Both halves of the queues on one shard. Every shard must open it before it starts, because any of them may lead a queue. */
export class ShardQueues implements Queues {
  /** The protocol sets it before the shard starts. Without a router, dead letters stay in their queues. */
  routeDeadLetter: DeadLetterRouter = () => null;
  readonly #context: ShardCore;
  readonly #groups: ReadonlyMap<GroupId, GroupQueues>;
  readonly #consumers = new Map<number, FrontConsumer>();

  constructor(context: ShardCore) {
    const { peers } = context;
    const consumers = this.#consumers;
    this.#context = context;
    this.#groups = serveQueues(context, (letter) => this.routeDeadLetter(letter));
    peers.serveFront(DELIVER, ({ attachment, packed }, answer) => {
      const consumer = consumers.get(attachment);
      if (consumer === undefined) answer(true);
      else consumer.onDeliveries(unpackDeliveries(packed, attachment), answer);
      context.buffers.release(packed);
    });
    peers.serveFront(DETACH, ({ attachment, why }) => {
      if (why === 'lead-ended') consumers.get(attachment)?.attach();
      else consumers.get(attachment)?.onEnded(why);
    });
    peers.onNewLeader({
      after: (groups) => {
        for (const consumer of [...consumers.values()]) if (groups.includes(consumer.group)) consumer.attach();
      },
    });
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

  describe(queue: QueueName, done: (state: QueueState | 'no-queue') => void, isUse = false): void {
    this.#askUntilAnswered(DESCRIBE, { queue, isUse }, done);
  }

  publish(queue: QueueName, messages: readonly QueueMessage[], done: (outcomes: readonly PublishOutcome[]) => void): void {
    const { peers, journal, buffers } = this.#context;
    const group = groupOfQueue(journal, queue);
    const { length } = messages;
    const packed = peers.isLedHere(group) ? null : packMessages(messages, buffers);
    peers.ask(PUBLISH, group, { queue, messages: packed ?? messages }, (answer) => {
      const outcomes = answer ?? 'unknown';
      done(typeof outcomes === 'string' ? new Array<PublishOutcome>(length).fill(outcomes) : outcomes);
    });
    if (packed !== null) buffers.release(packed);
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
    peers.ask(kind, groupOfQueue(journal, request.queue), request, done);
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

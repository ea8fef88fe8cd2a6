import type { BufferPool } from '../../base/buffer-pool.js';
import { DeadlineHeap } from '../../base/deadline-heap.js';
import type { GroupLog } from '../../journal/ports.js';
import { AMQP_DROP } from '../../telemetry/metrics/drops.js';
import type { GroupRole } from '../core/leadership/ports.js';
import { OUTBOX_BYTES_MAX } from '../core/outbox/group-outbox.js';
import { readLater } from '../core/read-later.js';
import type { ShardCore } from '../core/shard-core.js';
import { isTurnSpent } from '../core/turn-budget.js';
import type { Attachment } from './attachments.js';
import { Commits } from './commits.js';
import type { DeliveryBatch } from './delivery-batch.js';
import { GroupConsumers } from './group-consumers.js';
import { type DeadLetter, type DeadLetterRouter, QUEUE_DELETED, type QueueName, type QueueOptions, type QueueRecord } from './ports.js';
import { Queue, type QueueHost } from './queue.js';
import { type OwnedPartition, QueueRows } from './queue-rows.js';
import { DEAD_LETTER, groupOfQueue } from './requests.js';
import { TargetRooms } from './target-rooms.js';
import { type BuryOutcome, NO_ROUTE } from './waiting-letters.js';

/** How a message is counted that dies in a queue without a route for dead letters. */
const DROPS: Readonly<Record<DeadLetter['reason'], number>> = {
  expired: AMQP_DROP.expired,
  length: AMQP_DROP.queueLimit,
  rejected: AMQP_DROP.rejected,
  limit: AMQP_DROP.rejected,
};

const QUEUES_MAX = 2 ** 15;
/**
 * A refused message is in no queue, so its dead letter cannot wait for room. It may overfill an outbox that is not stalled. Beyond the first
 * size, further publishes wait. Beyond the second, which one batch for many targets can reach, the dead letters are dropped.
 */
const REFUSED_BYTES = { waiting: 2 * OUTBOX_BYTES_MAX, dropping: 4 * OUTBOX_BYTES_MAX } as const;
/** Every so many ticks the queues that were active give back disk space and memory. */
const TIDY_TICKS = 10;
const ROUTE_RETRY_MS = 500;

/** The queues of one log group and their consumers, for one lead. */
export class GroupQueues implements GroupRole, QueueHost {
  readonly commits: Commits;
  readonly consumers: GroupConsumers;
  readonly #context: ShardCore;
  readonly #log: GroupLog;
  readonly #routeDeadLetter: DeadLetterRouter;
  readonly #rooms: TargetRooms<Queue>;
  readonly #rows: QueueRows;
  readonly #queues = new Map<QueueName, Queue>();
  readonly #deadlines = new DeadlineHeap<Queue>();
  /** The queues whose next step is arranged, for each reason to wait. */
  readonly #paused = { more: new Set<Queue>(), later: new Set<Queue>(), outbox: new Set<Queue>() };
  readonly #active = new Set<Queue>();
  #ticks = 0;
  #hasEnded = false;
  #isStopping = false;

  constructor(context: ShardCore, log: GroupLog, routeDeadLetter: DeadLetterRouter) {
    this.#context = context;
    this.#log = log;
    this.#rooms = new TargetRooms(context, log, (queue) => {
      for (const { waitingLetters } of queue.levels) waitingLetters?.wake();
      this.step(queue);
    });
    this.#routeDeadLetter = routeDeadLetter;
    this.commits = new Commits(context, log);
    this.#rows = new QueueRows(context.journal, log);
    for (const [name, { options, partitions }] of this.#rows.restore()) {
      const queue = new Queue(this, name, options);
      for (const [partition, rows] of partitions) queue.addLevel(partition, rows).save();
      this.#queues.set(name, queue);
      this.#deadlines.set(queue, 0); // The first tick finds what expired or was rejected meanwhile.
    }
    this.consumers = new GroupConsumers(context, log, this);
  }

  get nowMs(): number {
    return this.#context.nowMs;
  }

  get isTurnSpent(): boolean {
    return isTurnSpent(this.#context);
  }

  get buffers(): BufferPool {
    return this.#context.buffers;
  }

  get mayBury(): boolean {
    return this.#context.outbox.hasRoom(this.#log);
  }

  /** Whether publishes that may cause `buryRefused` have to wait for the outbox. */
  get delaysRefusals(): boolean {
    const { outbox } = this.#context;
    return outbox.bytesOf(this.#log) >= REFUSED_BYTES.waiting && !outbox.isStalled(this.#log);
  }

  get hasRoom(): boolean {
    return this.#queues.size < QUEUES_MAX;
  }

  all(): Iterable<Queue> {
    return this.#queues.values();
  }

  find(name: QueueName): Queue | undefined {
    return this.#queues.get(name);
  }

  create(name: QueueName, options: QueueOptions): Queue {
    const queue = new Queue(this, name, options);
    this.#queues.set(name, queue);
    this.#rows.putQueue(name, options);
    return queue;
  }

  configure(queue: Queue, options: QueueOptions): void {
    const { priorityMax, redelivery, hasSingleActiveConsumer } = queue.options;
    queue.configure({ ...options, priorityMax, redelivery, hasSingleActiveConsumer });
    this.#rows.putQueue(queue.name, queue.options);
    this.step(queue);
  }

  delete(queue: Queue, mayNotify = true): void {
    const { notifies } = queue.options;
    if (mayNotify && notifies !== null) this.#context.outbox.send(this.#log, notifies, QUEUE_DELETED, { queue: queue.name });
    const partitions = queue.levels.map(({ partition }) => partition);
    const ends = partitions.map(({ log }) => log.nextOffset);
    for (const attachment of [...queue.attachments.all]) this.consumers.dismiss({ queue, attachment }, 'no-queue');
    this.#queues.delete(queue.name);
    this.#deadlines.delete(queue);
    this.#active.delete(queue);
    this.#rows.deleteQueue(queue.name, partitions);
    this.commits.whenDurable(() => {
      for (const [at, { log }] of partitions.entries()) this.#rows.discardBelow(log, ends[at]);
    });
  }

  /** Lets a queue that has got a consumer deliver without waiting for commits. In a cluster every delivery waits for one anyway. */
  maybeMarkAhead(queue: Queue): void {
    if (!this.#context.peers.isClustered && !this.#isStopping) queue.markAhead(true);
  }

  /** Stores exactly which messages were delivered, so that no others are marked as redelivered after the restart. */
  beginStop(): void {
    this.#isStopping = true;
    for (const queue of this.#queues.values()) if (queue.markAhead(false)) this.step(queue);
  }

  /** Follows every change of a queue within its turn. */
  step(queue: Queue): void {
    if (this.#hasEnded || this.#queues.get(queue.name) !== queue) return;
    if (queue.attachments.consumerCount === 0 && queue.abandonedAtMs <= this.nowMs) {
      this.delete(queue);
      return;
    }
    const context = this.#context;
    // Many consumers that go at once must not add up to a long turn.
    const pause = queue.step(!this.#paused.more.has(queue));
    this.consumers.save();
    this.#active.add(queue);
    this.#followMarks(queue);
    const dueMs = Math.min(queue.nextStepMs, queue.unusedAtMs, pause === 'route' ? this.nowMs + ROUTE_RETRY_MS : Number.POSITIVE_INFINITY);
    if (Number.isFinite(dueMs)) this.#deadlines.set(queue, Math.max(dueMs, this.nowMs + 1));
    else this.#deadlines.delete(queue);
    if (pause === null || pause === 'route' || this.#paused[pause].has(queue)) return;
    this.#paused[pause].add(queue);
    const resume = (): void => {
      this.#paused[pause].delete(queue);
      this.step(queue);
    };
    if (pause === 'more') context.later(resume);
    else if (pause === 'later') readLater(context, resume);
    else context.outbox.whenRoom(this.#log, resume);
  }

  /** Messages were appended. Consumers get them when they are committed. */
  onAppended(queue: Queue): void {
    for (const level of queue.levels) level.save();
    this.#followMarks(queue);
    this.commits.whenDurable(() => this.step(queue));
  }

  onTick(): void {
    const { nowMs } = this;
    this.commits.onTick();
    this.consumers.onTick();
    this.#deadlines.advance(nowMs, (queue) => (queue.unusedAtMs <= nowMs ? this.delete(queue) : this.step(queue)));
    this.#rooms.onTick();
    this.#ticks += 1;
    if (this.#ticks % TIDY_TICKS === 0) this.#tidy();
  }

  end(): void {
    this.#hasEnded = true;
    this.#rooms.end();
    this.commits.end();
    this.consumers.end();
  }

  allocate(queue: QueueName, priority: number): OwnedPartition | null {
    return this.#rows.allocate(queue, priority);
  }

  bury(source: Queue, record: QueueRecord, priority: number, reason: DeadLetter['reason'], note: Uint8Array | null): BuryOutcome {
    const { deadLetters } = source.options;
    if (deadLetters === null) {
      this.#context.counts[DROPS[reason]] += 1;
      return true;
    }
    const { journal, outbox, nowMs } = this.#context;
    const { route, isGuaranteed } = deadLetters;
    const { key, headers, value } = record;
    const letter = { queue: source.name, route, isGuaranteed, reason, record: { key, headers, value }, note, priority, nowMs };
    const targets = this.#routeDeadLetter(letter);
    if (targets === 'no-route') return NO_ROUTE;
    if (targets === null) return false;
    const wait = isGuaranteed ? this.#rooms.reserve(source, targets.queues) : null;
    if (wait !== null) return wait;
    if (targets.sendElsewhere?.() === false) return false;
    for (const { queue, message } of targets.queues)
      outbox.send(this.#log, groupOfQueue(journal, queue), DEAD_LETTER, { queue, message, isGuaranteed });
    return true;
  }

  buryRefused(source: Queue, record: QueueRecord, priority: number): void {
    const { outbox, counts } = this.#context;
    const hasRoom = this.mayBury || (outbox.bytesOf(this.#log) < REFUSED_BYTES.dropping && !outbox.isStalled(this.#log));
    if (!hasRoom || this.bury(source, record, priority, 'length', null) !== true) counts[DROPS.length] += 1;
  }

  send(queue: Queue, to: Attachment, batch: DeliveryBatch): void {
    this.consumers.send(queue, to, batch);
  }

  onLoss(queue: QueueName, why: string): void {
    this.#context.log.error('queue.damaged', `a queue is damaged: ${why}`, { queue });
  }

  #followMarks({ levels }: Queue): void {
    for (const level of levels) level.followMark(this.commits);
  }

  #tidy(): void {
    for (const queue of this.#active) if (queue.attachments.all.size === 0 && queue.markAhead(false)) this.step(queue);
    const levels = [...this.#active].flatMap((queue) => queue.levels);
    for (const { page } of levels) page.clear();
    const settled = levels
      .map(({ partition: { log }, cursor: { floor }, settledRanges }) => ({ log, floor, ranges: settledRanges.take() }))
      .filter(({ log, floor, ranges }) => floor > log.logStart || ranges.length > 0);
    for (const queue of this.#active) if (!queue.levels.some(({ settledRanges }) => settledRanges.hasMore)) this.#active.delete(queue);
    if (settled.length === 0) return;
    this.commits.whenDurable(() => {
      for (const { log, floor, ranges } of settled) {
        this.#rows.discardBelow(log, floor);
        for (const [from, to] of ranges) log.discard(from, to);
      }
    });
  }
}

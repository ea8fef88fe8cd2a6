import type { BufferPool } from '../../base/buffer-pool.js';
import { DeadlineHeap } from '../../base/deadline-heap.js';
import type { GroupLog } from '../../journal/ports.js';
import type { GroupRole } from '../core/leadership/ports.js';
import type { Front } from '../core/peers/ports.js';
import { readLater } from '../core/read-later.js';
import type { ShardCore } from '../core/shard-core.js';
import { isTurnSpent } from '../core/turn-budget.js';
import { Attachment } from './attachments.js';
import { Commits } from './commits.js';
import { packDeliveries } from './packing.js';
import {
  type ConsumerEnd,
  type DeadLetter,
  type DeadLetterRouter,
  QUEUE_DELETED,
  type QueueName,
  type QueueOptions,
  type QueueRecord,
} from './ports.js';
import { type DeliveryBatch, Queue, type QueueHost } from './queue.js';
import { type OwnedPartition, QueueRows } from './queue-rows.js';
import { type Attach, DEAD_LETTER, DELIVER, DETACH, groupOfQueue } from './requests.js';

const QUEUES_MAX = 2 ** 15;
/** Every so many ticks the queues that were active give back disk space and memory. */
const TIDY_TICKS = 10;
const ROUTE_RETRY_MS = 500;
/** A front whose link has broken attaches its consumers again, so their auto-delete queues wait for this long. */
const LOST_FRONT_GRACE_MS = 30_000;

export interface Attached {
  readonly queue: Queue;
  readonly attachment: Attachment;
}

/** The queues of one log group and their consumers, for one lead. */
export class GroupQueues implements GroupRole, QueueHost {
  readonly commits: Commits;
  readonly #context: ShardCore;
  readonly #log: GroupLog;
  readonly #routeDeadLetter: DeadLetterRouter;
  readonly #rows: QueueRows;
  readonly #queues = new Map<QueueName, Queue>();
  /** By front and number. */
  readonly #attached = new Map<string, Attached>();
  /** These have been ended, and their fronts have not been told yet. */
  readonly #ending = new Set<Attachment>();
  readonly #deadlines = new DeadlineHeap<Queue>();
  readonly #timeouts = new DeadlineHeap<Attached>();
  /** The queues whose next step is arranged, for each reason to wait. */
  readonly #paused = { more: new Set<Queue>(), later: new Set<Queue>(), outbox: new Set<Queue>() };
  readonly #active = new Set<Queue>();
  #ticks = 0;
  #hasEnded = false;

  constructor(context: ShardCore, log: GroupLog, routeDeadLetter: DeadLetterRouter) {
    this.#context = context;
    this.#log = log;
    this.#routeDeadLetter = routeDeadLetter;
    this.commits = new Commits(context, log);
    this.#rows = new QueueRows(context.journal, log);
    for (const [name, { options, partitions }] of this.#rows.restore()) {
      const queue = new Queue(this, name, options);
      for (const [partition, rows] of partitions) queue.addLevel(partition, rows).save();
      this.#queues.set(name, queue);
      this.#deadlines.set(queue, 0); // The first tick finds what expired or was rejected meanwhile.
    }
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
    for (const attachment of [...queue.attachments.all]) this.#end(attachment, 'no-queue');
    this.#queues.delete(queue.name);
    this.#deadlines.delete(queue);
    this.#active.delete(queue);
    this.#rows.deleteQueue(queue.name, partitions);
    this.commits.whenDurable(() => {
      for (const [at, { log }] of partitions.entries()) this.#rows.discardBelow(log, ends[at]);
    });
  }

  attach(queue: Queue, front: Front, { attachment: number, options, credit }: Attach): Attachment {
    const attachment = new Attachment(front, number, options, credit);
    queue.attachments.add(attachment);
    queue.usedAtMs = this.nowMs;
    this.#attached.set(keyOf(front, number), { queue, attachment });
    return attachment;
  }

  attachedAs(front: Front, number: number): Attached | undefined {
    return this.#attached.get(keyOf(front, number));
  }

  /** The attachment gets no further messages. The caller lets the queue take a step. */
  cancel({ queue, attachment }: Attached, graceMs = 0): void {
    const wasConsumer = !attachment.isCancelled && attachment.options.mode !== 'pull';
    queue.attachments.cancel(attachment);
    queue.usedAtMs = this.nowMs;
    if (wasConsumer && queue.options.isAutoDelete) queue.abandonedAtMs = this.nowMs + graceMs;
  }

  /** Releases what it holds. The caller lets the queue take a step. */
  detach(attached: Attached, isFailure: boolean): void {
    const { queue, attachment } = attached;
    if (!attachment.isCancelled) this.cancel(attached);
    this.#attached.delete(keyOf(attachment.front, attachment.number));
    this.#timeouts.delete(attached);
    queue.attachments.remove(attachment);
    queue.releaseAll(attachment, isFailure);
    queue.draining.delete(attachment);
    for (const done of attachment.drains.splice(0)) done(attachment.credit);
  }

  /** The consumers are not to blame, so their deliveries do not count as failed. */
  onFrontLost(front: Front): void {
    const lost = [...this.#attached.values()].filter(({ attachment }) => attachment.front === front);
    for (const attached of lost) this.cancel(attached, LOST_FRONT_GRACE_MS);
    for (const attached of lost) this.detach(attached, false);
    for (const queue of new Set(lost.map(({ queue }) => queue))) this.step(queue);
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
    this.#timeouts.advance(nowMs, (attached) => {
      const { queue, attachment } = attached;
      if (attachment.timeoutAtMs > nowMs) this.#watchHolds(attached);
      else {
        this.#end(attachment, 'timeout');
        this.step(queue);
      }
    });
    this.#deadlines.advance(nowMs, (queue) => (queue.unusedAtMs <= nowMs ? this.delete(queue) : this.step(queue)));
    this.#ticks += 1;
    if (this.#ticks % TIDY_TICKS === 0) this.#tidy();
  }

  end(): void {
    this.#hasEnded = true;
    this.commits.end();
    const attachments = [...this.#ending, ...Array.from(this.#attached.values(), ({ attachment }) => attachment)];
    // The fronts attach again at once, so they are told when the next lead has begun.
    this.#context.later(() => {
      for (const { front, number } of attachments) this.#context.peers.askFront(DETACH, front, { attachment: number, why: 'lead-ended' });
    });
  }

  allocate(queue: QueueName, priority: number): OwnedPartition | null {
    return this.#rows.allocate(queue, priority);
  }

  bury(
    { name, options: { deadLetters } }: Queue,
    record: QueueRecord,
    priority: number,
    reason: DeadLetter['reason'],
    note: Uint8Array | null,
  ): boolean | 'no-route' {
    if (deadLetters === null) return true;
    const { journal, outbox, nowMs } = this.#context;
    const { route, isGuaranteed } = deadLetters;
    const { key, headers, value } = record;
    const letter = { queue: name, route, isGuaranteed, reason, record: { key, headers, value }, note, priority, nowMs };
    const targets = this.#routeDeadLetter(letter);
    if (targets === 'no-route') return targets;
    for (const { queue, message } of targets ?? [])
      outbox.send(this.#log, groupOfQueue(journal, queue), DEAD_LETTER, { queue, message, isGuaranteed });
    return targets !== null;
  }

  /** Deliveries leave when a commit has noted them, so that a repetition after a crash is marked as one. */
  send(queue: Queue, to: Attachment, { deliveries, windowBytes, isNoted }: DeliveryBatch): void {
    const { peers, buffers } = this.#context;
    const packed = packDeliveries(deliveries, buffers);
    const attached = this.attachedAs(to.front, to.number);
    if (attached !== undefined) this.#watchHolds(attached);
    const onArrived = (): void => {
      const wasFull = to.windowBytes <= 0;
      to.windowBytes += windowBytes;
      queue.attachments.update(to);
      if (wasFull) this.step(queue);
    };
    const deliver = (): void => {
      peers.askFront(DELIVER, to.front, { attachment: to.number, packed }, onArrived);
      // A link has copied the bytes. This shard's own front has released them already.
      if (to.front !== peers.self) buffers.release(packed);
    };
    // In a cluster every delivery waits for a commit, which proves that this node still leads.
    if (isNoted && !peers.isClustered) this.commits.tellEarly(to, deliver);
    else this.commits.tell(to, deliver);
  }

  onLoss(queue: QueueName, why: string): void {
    this.#context.log.error('queue.damaged', `a queue is damaged: ${why}`, { queue });
  }

  #followMarks({ levels }: Queue): void {
    if (!this.#context.peers.isClustered) for (const level of levels) level.followMark(this.commits);
  }

  #watchHolds(attached: Attached): void {
    const { timeoutAtMs } = attached.attachment;
    if (Number.isFinite(timeoutAtMs)) this.#timeouts.set(attached, timeoutAtMs);
  }

  #end(attachment: Attachment, why: ConsumerEnd): void {
    const { front, number } = attachment;
    const attached = this.attachedAs(front, number);
    if (attached !== undefined) this.detach(attached, false);
    this.#ending.add(attachment);
    this.commits.whenCurrent(() => {
      this.#ending.delete(attachment);
      this.#context.peers.askFront(DETACH, front, { attachment: number, why });
    });
  }

  #tidy(): void {
    const levels = [...this.#active].flatMap((queue) => queue.levels);
    this.#active.clear();
    for (const { page } of levels) page.clear();
    const floors = levels
      .map(({ partition: { log }, cursor: { floor } }) => ({ log, floor }))
      .filter(({ log, floor }) => floor > log.logStart);
    if (floors.length === 0) return;
    this.commits.whenDurable(() => {
      for (const { log, floor } of floors) this.#rows.discardBelow(log, floor);
    });
  }
}

function keyOf(front: Front, number: number): string {
  return `${front} ${number}`;
}

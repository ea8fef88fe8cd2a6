import type { BufferPool } from '../../base/buffer-pool.js';
import { NEVER } from '../../journal/cursor/cursor-options.js';
import { type Attachment, Attachments } from './attachments.js';
import { addDelivery, type DeliveryBatch } from './delivery-batch.js';
import { Level, type Pause, type TakenMessage } from './level.js';
import type { ShortMessages } from './packing.js';
import type { DeadLetter, PublishOutcome, QueueMessage, QueueName, QueueOptions, QueueRecord, QueueState, Settlement } from './ports.js';
import { QueueMeter } from './queue-meter.js';
import type { OwnedPartition } from './queue-rows.js';
import { isWorthSharing, sizeOf } from './records.js';
import type { BuryOutcome } from './waiting-letters.js';

/** One step of a queue delivers, drops or buries at most so many messages. */
const STEP_MESSAGES_MAX = 1024;
const STEP_RELEASES_MAX = 8192;
const STEP_BYTES_MAX = 4 * 2 ** 20;
const ACCEPT: Settlement = { kind: 'accept' };

/** What a queue needs of its log group. */
export interface QueueHost {
  readonly nowMs: number;
  readonly isTurnSpent: boolean;
  readonly buffers: BufferPool;
  /** Whether the outbox takes another dead letter. */
  readonly mayBury: boolean;
  allocate(queue: QueueName, priority: number): OwnedPartition | null;
  bury(queue: Queue, record: QueueRecord, priority: number, reason: DeadLetter['reason'], note: Uint8Array | null): BuryOutcome;
  buryRefused(queue: Queue, record: QueueRecord, priority: number): void;
  send(queue: Queue, to: Attachment, batch: DeliveryBatch): void;
  onLoss(queue: QueueName, why: string): void;
}

/** `outbox`: dead letters wait for room in the outbox. `route`: they wait until they can be routed. */
export type StepPause = Pause | 'outbox' | 'route';

/** One queue on the leader of its log group. Changes take effect for consumers, and reach the rows, with the next `step`. */
export class Queue {
  readonly name: QueueName;
  options: QueueOptions;
  readonly attachments: Attachments;
  readonly meter: QueueMeter = new QueueMeter();
  /** Highest priority first. */
  readonly levels: Level[] = [];
  /** The attachments that wait for the end of a drain. */
  readonly draining: Set<Attachment> = new Set();
  usedAtMs: number;
  /** When an auto-delete queue is deleted unless it has a consumer. It is set when one has gone. */
  abandonedAtMs: number = Number.POSITIVE_INFINITY;
  readonly #host: QueueHost;
  /** The sizes of new messages that waiting consumers will take after the commit. They do not make the queue refuse others. */
  readonly #passing: number[] = [];
  #passingBytes = 0;
  /** Consumers that have gone and still hold messages. Nothing is delivered until those are back in their places. */
  readonly #leaving = new Map<Attachment, Settlement>();
  #published = 0;
  #delivered = 0;
  #accepted = 0;
  #messagesLeft = 0;
  #bytesLeft = 0;
  /** Messages were released since the last step. */
  #hasReleased = false;
  #marksAhead = false;

  constructor(host: QueueHost, name: QueueName, options: QueueOptions) {
    this.#host = host;
    this.name = name;
    this.options = options;
    this.attachments = new Attachments(options.hasSingleActiveConsumer);
    this.usedAtMs = host.nowMs;
  }

  get state(): QueueState {
    const returning = this.#returning;
    return {
      options: this.options,
      ready: this.#sum(({ length }) => length) + returning,
      readyBytes: this.#sum(({ readyBytes }) => readyBytes),
      held: this.#sum(({ cursor }) => cursor.stats().unacked) - returning,
      consumers: this.attachments.consumerCount,
      published: this.#published,
      delivered: this.#delivered,
      accepted: this.#accepted,
    };
  }

  /** The dead letters that wait for a route or for room. They count against the limits of the queue. */
  get waitingLetters(): number {
    return this.#sum(({ waitingLetters }) => waitingLetters?.count ?? 0);
  }

  /** Infinity while the queue is in use, or has no such limit. */
  get unusedAtMs(): number {
    const { unusedMsMax } = this.options;
    if (this.attachments.consumerCount > 0) return Number.POSITIVE_INFINITY;
    return Math.min(this.abandonedAtMs, this.usedAtMs + (unusedMsMax ?? Number.POSITIVE_INFINITY));
  }

  /** When a message expires, its delay ends, or dead letters are tried again. */
  get nextStepMs(): number {
    let atMs = Number.POSITIVE_INFINITY;
    for (const { cursor, headExpiresAtMs, waitingLetters } of this.levels)
      atMs = Math.min(atMs, cursor.nextDeadline, headExpiresAtMs === NEVER ? atMs : headExpiresAtMs, waitingLetters?.retryAtMs ?? atMs);
    return atMs;
  }

  configure(options: QueueOptions): void {
    if (options.unusedMsMax !== this.options.unusedMsMax) this.usedAtMs = this.#host.nowMs;
    this.options = options;
    for (const { cursor } of this.levels) cursor.limitDeliveries(options.failuresMax ?? 0);
  }

  /** See `Level.markAhead`. @returns whether that is a change, which the next step saves. */
  markAhead(isAhead: boolean): boolean {
    if (isAhead === this.#marksAhead) return false;
    this.#marksAhead = isAhead;
    for (const level of this.levels) level.markAhead(isAhead);
    return true;
  }

  addLevel(partition: OwnedPartition, rows: ReadonlyMap<string, Uint8Array>): Level {
    const level = new Level(partition, rows, this.options, this.#host.buffers, (why) => this.#host.onLoss(this.name, why));
    level.markAhead(this.#marksAhead);
    this.levels.push(level);
    this.levels.sort((left, right) => right.partition.priority - left.partition.priority);
    return level;
  }

  /** Whether `append` would refuse some of these messages without keeping a dead letter, although it may take them later. */
  lacksRoom(count: number, bytes: number): boolean {
    const { overflow, bytesMax, lengthMax } = this.options;
    if (lengthMax === 0 || overflow === 'drop-head' || this.buriesRefused) return false;
    const isTooLarge = count === 1 && bytes > (bytesMax ?? bytes);
    return !isTooLarge && this.#wouldExceed(this.#sum(({ length }) => length) + count, bytes);
  }

  /** Messages that a consumer is about to take do not count. */
  #wouldExceed(length: number, addedBytes: number): boolean {
    return this.#exceeds(length - this.#passing.length, addedBytes - this.#passingBytes);
  }

  /** Whether a message that the queue refuses becomes a dead letter. */
  get buriesRefused(): boolean {
    return this.options.overflow === 'reject-publish-dlx' && this.options.deadLetters !== null;
  }

  /** @param mayRefuse false: the message is taken although the queue is at its limit. */
  append(message: QueueMessage, mayRefuse: boolean): Extract<PublishOutcome, 'stored' | 'refused' | 'no-room'> {
    const host = this.#host;
    const { overflow, priorityMax, messageTtlMs } = this.options;
    const priority = Math.min(message.priority, priorityMax);
    const bytes = message.value.length;
    const waiting = overflow === 'drop-head' ? 0 : this.#sum(({ length }) => length);
    if (mayRefuse && overflow !== 'drop-head' && this.#wouldExceed(waiting + 1, bytes)) {
      if (this.buriesRefused) host.buryRefused(this, message, priority);
      return 'refused';
    }
    let level = this.levels.find(({ partition }) => partition.priority === priority);
    if (level === undefined) {
      const partition = host.allocate(this.name, priority);
      if (partition === null) return 'no-room';
      level = this.addLevel(partition, new Map());
    }
    const ttlMs = message.ttlMs === null ? messageTtlMs : Math.min(message.ttlMs, messageTtlMs ?? message.ttlMs);
    level.append(message, host.nowMs, ttlMs, isWorthSharing(message));
    if (
      overflow !== 'drop-head' &&
      waiting < STEP_MESSAGES_MAX &&
      waiting === this.#passing.length &&
      this.attachments.hasCreditBeyond(waiting)
    ) {
      this.#passing.push(bytes);
      this.#passingBytes += bytes;
    }
    this.#published += 1;
    return 'stored';
  }

  /** Appends the leading messages that cannot be refused, and that have one priority which is in use. The others need `append`. */
  appendShort(messages: ShortMessages): void {
    const { overflow, priorityMax, messageTtlMs } = this.options;
    if (overflow !== 'drop-head' || !messages.peek()) return;
    const { priority } = messages;
    const level = this.levels.find(({ partition }) => partition.priority === Math.min(priority, priorityMax));
    for (; level !== undefined && messages.peek() && messages.priority === priority; messages.pass()) {
      const { ttlMs } = messages;
      level.appendRanges(messages, this.#host.nowMs, ttlMs === null ? messageTtlMs : Math.min(ttlMs, messageTtlMs ?? ttlMs));
      this.#published += 1;
    }
  }

  /** @returns whether the attachment held all of them. */
  settle(attachment: Attachment, tags: Iterable<number>, settlement: Settlement): boolean {
    let wereAllHeld = true;
    this.#hasReleased ||= settlement.kind === 'release';
    for (const tag of tags) {
      const hold = attachment.holds.get(tag);
      attachment.holds.delete(tag);
      attachment.rows?.onHoldChanged(tag);
      hold?.level.settle(hold, settlement, this.#host.nowMs);
      if (hold !== undefined && settlement.kind === 'accept' && !attachment.options.acceptsAtOnce) this.#accepted += 1;
      wereAllHeld &&= hold !== undefined;
    }
    return wereAllHeld;
  }

  /** The following steps release the messages of a consumer that has gone. */
  releaseAll(attachment: Attachment, isFailure: boolean): void {
    this.#leaving.set(attachment, attachment.options.acceptsAtOnce ? ACCEPT : { kind: 'release', isFailure, delayMs: 0 });
  }

  /** Removes the ready messages, and those that wait to be released. @returns their number. */
  purge(): number {
    const removed = this.#sum((level) => level.purge()) + this.#returning;
    for (const attachment of this.#leaving.keys()) this.#leaving.set(attachment, ACCEPT);
    return removed;
  }

  /**
   * Delivers, expires, drops and buries what is due, and saves the result.
   * @param mayRelease false: the messages of consumers that have gone wait for a later step.
   * @returns why it stopped early, or null.
   */
  step(mayRelease: boolean): StepPause | null {
    const pause = this.#releaseLeaving(mayRelease ? STEP_RELEASES_MAX : 0) ?? this.#serve();
    const hasBacklog = this.levels.some(({ cursor }) => cursor.ready > 0);
    this.meter.note(this.#host.nowMs, this.#published, this.#delivered, this.#accepted, hasBacklog);
    for (const level of this.levels) {
      level.save();
      level.page.recycle();
    }
    return pause;
  }

  /** The messages that wait to be released. They count as ready. */
  get #returning(): number {
    let count = 0;
    for (const [{ holds }, { kind }] of this.#leaving) if (kind === 'release') count += holds.size;
    return count;
  }

  #releaseLeaving(limit: number): Pause | null {
    let left = limit;
    for (const [attachment, settlement] of this.#leaving) {
      for (const tag of attachment.holds.keys()) {
        if (left === 0) return 'more';
        left -= 1;
        this.settle(attachment, [tag], settlement);
      }
      this.#leaving.delete(attachment);
    }
    return null;
  }

  #serve(): StepPause | null {
    this.#renewAllowance();
    // Messages that return to their places count against a limit at once, as in RabbitMQ's classic queues. Others may be delivered first.
    if (this.#hasReleased && this.options.redelivery === 'offset') this.#dropExcess();
    this.#hasReleased = false;
    for (const level of this.levels) level.followLog();
    // Consumers come first: a message that one of them takes at once neither expires nor counts against a limit.
    const delivering = this.#deliver();
    if (this.#passing.length > 0) this.#forgetPassed();
    if (delivering === null) this.#endDrains();
    const expiring = delivering ?? this.#expire();
    // Burying has an allowance of its own, so that rejected messages cannot pile up behind busy consumers.
    this.#renewAllowance();
    const burying = this.#buryAll();
    const isBlocked = burying === 'outbox' || burying === 'route';
    return isBlocked && expiring !== null ? expiring : (burying ?? expiring ?? this.#dropExcess());
  }

  #deliver(): Pause | null {
    const { attachments } = this;
    const { nowMs } = this.#host;
    const batches = new Map<Attachment, DeliveryBatch>();
    let pause: Pause | null = null;
    for (let to = attachments.next(); to !== null; to = attachments.next()) {
      const taken = this.#take();
      if (taken === null || typeof taken === 'string') {
        pause = taken;
        break;
      }
      const { hold, message } = taken;
      let batch = batches.get(to);
      if (batch === undefined) {
        batch = { deliveries: [], windowBytes: 0, isNoted: true };
        batches.set(to, batch);
      }
      to.lastTag += 1;
      addDelivery(batch, to, to.lastTag, hold, message);
      // A resumable consumer holds every message until it has arrived, so that a change of leader loses none.
      if (to.options.acceptsAtOnce && to.rows === null) hold.level.settle(hold, ACCEPT, nowMs);
      else to.holds.set(to.lastTag, hold);
      to.rows?.onHoldChanged(to.lastTag);
      this.#delivered += 1;
      attachments.update(to, true);
    }
    for (const { deliveries } of batches.values()) this.meter.countRedeliveries(deliveries);
    for (const [to, batch] of batches) this.#host.send(this, to, batch);
    return pause;
  }

  /** A committed message is delivered now, or else it waits like any other. */
  #forgetPassed(): void {
    const uncommitted = this.#sum(({ length, cursor }) => length - cursor.stats().ready);
    const count = this.attachments.next() === null ? this.#passing.length : this.#passing.length - uncommitted;
    for (const bytes of this.#passing.splice(0, count)) this.#passingBytes -= bytes;
  }

  #endDrains(): void {
    for (const attachment of this.draining) {
      // A full window may hide further messages. The drain goes on when the front has answered.
      if (attachment.credit > 0 && attachment.windowBytes <= 0 && !attachment.isCancelled) continue;
      this.draining.delete(attachment);
      for (const done of attachment.drains.splice(0)) {
        done(attachment.credit);
        attachment.credit = 0;
      }
      this.attachments.update(attachment);
    }
  }

  #take(): TakenMessage | Pause | null {
    if (this.#isStepSpent) return 'more';
    for (const level of this.levels) {
      const taken = level.take(this.#host.nowMs);
      if (taken === null) continue;
      if (typeof taken !== 'string') this.#spend(taken.message);
      return taken;
    }
    return null;
  }

  #expire(): Pause | null {
    let pause: Pause | null = null;
    for (const level of this.levels) {
      const wasDelayed = level.cursor.stats().delayed;
      pause = level.expire(this.#host.nowMs) ?? pause;
      if (level.cursor.stats().delayed < wasDelayed) pause ??= 'more'; // Consumers may want the messages whose delay has ended.
    }
    return pause;
  }

  #buryAll(): StepPause | null {
    const host = this.#host;
    for (const level of this.levels)
      while (level.hasDeadLetterDue(host.nowMs)) {
        if (this.#isStepSpent) return 'more';
        if (this.options.deadLetters !== null && !host.mayBury) return 'outbox';
        const buried = level.buryNext(host.nowMs, (message, reason, note) => {
          this.#spend(message);
          return host.bury(this, message, level.partition.priority, reason, note);
        });
        if (typeof buried === 'string') return buried;
        if (host.isTurnSpent) return 'more';
      }
    return null;
  }

  /** The head is the message that a consumer would get next. */
  #dropExcess(): StepPause | null {
    while (this.#hasExcess) {
      const taken = this.#take();
      if (taken === null || typeof taken === 'string') return taken ?? this.#buryAll();
      taken.hold.level.settle(taken.hold, { kind: 'overflow' }, this.#host.nowMs);
      const pause = this.#buryAll();
      if (pause !== null) return pause;
    }
    return null;
  }

  get #hasExcess(): boolean {
    const { overflow, lengthMax, bytesMax } = this.options;
    if (overflow !== 'drop-head' || (lengthMax === null && bytesMax === null)) return false;
    if (this.waitingLetters > 0) return false; // Dropping more messages would only make more letters wait.
    const ready = this.#sum(({ cursor }) => cursor.stats().ready);
    return this.#exceeds(ready, 0);
  }

  #exceeds(length: number, addedBytes: number): boolean {
    const { lengthMax, bytesMax } = this.options;
    if (lengthMax !== null && length + this.waitingLetters > lengthMax) return true;
    return bytesMax !== null && this.#sum((level) => level.readyBytes + (level.waitingLetters?.bytes ?? 0)) + addedBytes > bytesMax;
  }

  #renewAllowance(): void {
    this.#messagesLeft = STEP_MESSAGES_MAX;
    this.#bytesLeft = STEP_BYTES_MAX;
  }

  get #isStepSpent(): boolean {
    return this.#messagesLeft <= 0 || this.#bytesLeft <= 0;
  }

  #spend(record: QueueRecord): void {
    this.#messagesLeft -= 1;
    this.#bytesLeft -= sizeOf(record);
  }

  #sum(of: (level: Level) => number): number {
    return this.levels.reduce((sum, level) => sum + of(level), 0);
  }
}

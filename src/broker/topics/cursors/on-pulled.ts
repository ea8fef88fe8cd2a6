import { routingName } from '../../../base/tenant-names.js';
import type { Sequence } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { behindTopicOf, frameLength, topicOfFrame, topicOffsetOf } from '../../../wire/frame/frame.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { FrameMemory } from '../messages/frame-memory.js';
import { describeRun } from '../messages/run-view.js';
import { dropFor } from '../observe/drop-for.js';
import type { Plan } from '../routes/ports.js';
import { type Way, wayOf } from '../routes/way.js';
import type { DurableSession } from '../sessions/durable-session.js';
import { isFrameDenied } from '../sessions/rights.js';
import type { Gap } from './counted-losses.js';
import { isOfDowngraded } from './downgraded.js';
import type { GroupCursor } from './group-cursor.js';
import { mergeArrivals } from './merge.js';
import type { Pulled } from './requests.js';

/** Frames that wait as one run. */
const RUN_FRAMES_MAX = 256;
const NO_GAPS: readonly Gap[] = [];
const NO_SEQUENCES = new Float64Array(0);
/** Stands for the access rules' denial of a topic. No other way has these `copies`, so its frames form runs of their own. */
const DENIED: Way = { qos: 0, retainAsPublished: 0, identifiers: null, copies: [] };

/**
 * The leader of some groups has answered.
 * @param loadedAtMs is given if the answer is one large frame that sessions share, and is when its expiry interval was current.
 */
export function onPulled(context: ShardContext, session: Session, message: Pulled, loadedAtMs?: number): void {
  const { durable } = session;
  if (durable === null || session.slot < 0) return;
  dropFor(context, session, DROP.expired, message.expired);
  const reader = new PulledRuns(context, session, durable, message, loadedAtMs);
  for (const [group, count, next, isCaughtUp] of message.groups) {
    const cursor = durable.cursors.get(group);
    if (cursor === undefined) {
      reader.skip(count);
      continue;
    }
    const gaps = message.losses?.find(([other]) => other === group)?.[1] ?? NO_GAPS;
    const lost = cursor.countLosses(gaps, gaps.length === 0 ? NO_SEQUENCES : reader.nextSequences(count));
    dropFor(context, session, DROP.retention, lost);
    durable.noteGap(lost);
    reader.take(cursor, count);
    cursor.fetchedTo(next);
    if (isCaughtUp) cursor.isLive = true;
    if (cursor.arrivals.length === 0) cursor.passTo(next);
  }
  reader.end();
  mergeArrivals(context, session, durable);
  session.updateReady();
  durable.noteProgress();
  context.cursors.lateProgress.add(session);
  session.drain();
}

/** Of another shard's answer they lie anywhere, of our own as they should. */
function numbersOf(bytes: Uint8Array): Float64Array {
  const { buffer, byteOffset, length } = bytes;
  return byteOffset % 8 === 0 ? new Float64Array(buffer, byteOffset, length / 8) : new Float64Array(bytes.slice().buffer);
}

/** Frames of an answer become runs that wait for their turn: as many together as the session gets in the same way. */
class PulledRuns {
  readonly #context: ShardContext;
  readonly #session: Session;
  readonly #durable: DurableSession;
  /** Undefined for a shared frame, which is not copied. */
  readonly #memory: FrameMemory | undefined;
  readonly #readAtMs: number;
  readonly #frames: Uint8Array;
  readonly #sequences: Float64Array;
  readonly #orders: Float64Array;
  /** Frames that the session published itself and gets by some of its subscriptions. */
  readonly #own: ReadonlySet<number>;
  /** How the session gets the messages of each plan; null: not at all. */
  readonly #ways = new Map<Plan, Way | null>();
  #offset = 0;
  #index = 0;
  /** The topic of the frame that was looked at last, as it stands in the frames. */
  #topicOffset = 0;
  #topicLength = 0;
  #receiver: Way | null = null;
  /** Whether that frame has no properties. */
  #isPlain = false;
  /** Some of the session's filters begin only here, in the group that is being read. */
  #lateBelow: Sequence = 0;

  constructor(
    context: ShardContext,
    session: Session,
    durable: DurableSession,
    { frames, sequences, orders, own }: Pulled,
    loadedAtMs?: number,
  ) {
    this.#context = context;
    this.#session = session;
    this.#durable = durable;
    this.#memory = loadedAtMs === undefined ? context.cursors.pulls.memories.take(frames.length) : undefined;
    this.#memory?.use(1); // This reader.
    this.#memory?.bytes.set(frames);
    this.#frames = this.#memory?.bytes ?? frames;
    this.#readAtMs = loadedAtMs ?? context.nowMs;
    this.#sequences = numbersOf(sequences);
    this.#orders = numbersOf(orders);
    this.#own = new Set(own);
  }

  nextSequences(count: number): Float64Array {
    return this.#sequences.subarray(this.#index, this.#index + count);
  }

  end(): void {
    this.#memory?.release(1);
  }

  skip(count: number): void {
    for (let i = 0; i < count; i += 1) {
      this.#offset += frameLength(this.#frames, this.#offset);
      this.#index += 1;
    }
  }

  take(cursor: GroupCursor, count: number): void {
    const frames = this.#frames;
    const last = this.#index + count;
    this.#lateBelow = this.#durable.latestSince(cursor.group);
    while (this.#index < last) {
      if (this.#isTaken(cursor)) {
        this.skip(1);
        continue;
      }
      const start = this.#offset;
      const first = this.#index;
      this.#look(cursor, start);
      const receiver = this.#receiver;
      this.skip(1);
      while (this.#isPlain && this.#index < last && this.#index - first < RUN_FRAMES_MAX && frames[this.#offset] === frames[start]) {
        if (this.#isTaken(cursor)) break;
        this.#look(cursor, this.#offset);
        if (!this.#isPlain || !isSameWay(this.#receiver, receiver)) break;
        this.skip(1);
      }
      this.#keep(cursor, receiver, start, first);
    }
  }

  #isTaken(cursor: GroupCursor): boolean {
    const sequence = this.#sequences[this.#index];
    return sequence < cursor.floor || cursor.has(sequence);
  }

  #keep(cursor: GroupCursor, receiver: Way | null, start: number, first: number): void {
    const frames = this.#frames;
    const count = this.#index - first;
    if (receiver === DENIED) {
      dropFor(this.#context, this.#session, DROP.receiverDenied, count);
      return;
    }
    const publishedQos = (frames[start] >> 1) & 3;
    const qos = receiver === null ? 0 : (Math.min(publishedQos, receiver.qos) as 0 | 1 | 2);
    // Unsubscribed meanwhile, or nothing that is kept: it does not concern the session any more.
    if (receiver === null || (qos === 0 && !isOfDowngraded(this.#context, this.#session, frames, start))) return;
    const memory = this.#memory;
    memory?.use(count);
    const bytes = memory === undefined ? frames : frames.subarray(start, this.#offset);
    const run = { ...describeRun(bytes, count, 5, this.#readAtMs), memory };
    const retain = receiver.retainAsPublished === 1 ? ((frames[start] & 1) as 0 | 1) : 0;
    const log = { group: cursor.group, sequences: this.#sequences.subarray(first, this.#index) };
    const { identifiers, copies } = receiver;
    cursor.openArrivals().push({ run, qos, retain, identifiers, log, copies }, this.#orders.subarray(first, this.#index));
  }

  /** Finds out how the session subscribes to the topic of the frame, and whether the frame has properties. */
  #look(cursor: GroupCursor, offset: number): void {
    const frames = this.#frames;
    const topic = topicOffsetOf(frames, offset);
    const behindTopic = behindTopicOf(frames, offset);
    const length = behindTopic - topic;
    const sequence = this.#sequences[this.#index];
    const isOwn = this.#own.has(this.#index);
    if (isOwn || sequence < this.#lateBelow) {
      this.#receiver = this.#specialReceiverOf(cursor, offset, sequence, isOwn);
      this.#topicLength = -1;
    } else if (!this.#isLastTopic(topic, length)) {
      this.#receiver = this.#receiverOf(offset);
      this.#topicOffset = topic;
      this.#topicLength = length;
    }
    this.#isPlain = frames[behindTopic + (((frames[offset] >> 1) & 3) > 0 ? 2 : 0)] === 0;
  }

  #isLastTopic(offset: number, length: number): boolean {
    if (length !== this.#topicLength) return false;
    const frames = this.#frames;
    const known = this.#topicOffset;
    for (let i = 0; i < length; i += 1) if (frames[offset + i] !== frames[known + i]) return false;
    return true;
  }

  #receiverOf(offset: number): Way | null {
    const context = this.#context;
    const session = this.#session;
    const plan = context.plans.ofFrame(context.tenantOf(session.tenant), this.#frames, offset);
    let way = this.#ways.get(plan);
    if (way === undefined) {
      const receiver = plan.receiverOf(session);
      way = receiver === null ? null : wayOf(receiver);
      this.#ways.set(plan, way);
    }
    return way !== null && isFrameDenied(context, session, this.#frames, offset) ? DENIED : way;
  }

  /** Of a message that is older than some of the session's subscriptions, or that it published itself: not all of them are about it. */
  #specialReceiverOf(cursor: GroupCursor, offset: number, sequence: Sequence, isOwn: boolean): Way | null {
    const topic = topicOfFrame(this.#frames, offset);
    const routing = routingName(this.#session.tenant, topic);
    const receiver = this.#context.broker.receiverOf(
      this.#session,
      routing,
      ({ filter, options }) => !(isOwn && options.noLocal) && this.#durable.isSince(filter, cursor.group, sequence),
    );
    if (receiver === null) return null;
    return isFrameDenied(this.#context, this.#session, this.#frames, offset) ? DENIED : wayOf(receiver);
  }
}

function isSameWay(left: Way | null, right: Way | null): boolean {
  if (left === right) return true;
  if (left === null || right === null || left.copies !== right.copies) return false;
  return left.qos === right.qos && left.retainAsPublished === right.retainAsPublished && isSameBytes(left.identifiers, right.identifiers);
}

function isSameBytes(left: Uint8Array | null, right: Uint8Array | null): boolean {
  if (left === null || right === null) return left === right;
  return Buffer.compare(left, right) === 0;
}

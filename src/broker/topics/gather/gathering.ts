import { ShortCopier, wordsOf } from '../../../base/short-copier.js';
import { plainFilter } from '../../../base/tenant-names.js';
import type { GroupId, Sequence } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { topicOfFrame } from '../../../wire/frame/frame.js';
import { LARGE_BYTES } from '../../../wire/frame/large-frames.js';
import type { Receiver } from '../../core/model.js';
import type { Front } from '../../core/peers/ports.js';
import type { Receipts } from '../clients/receipts.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { PushRows } from '../messages/push-rows.js';
import {
  FLAG_FOLLOWS,
  longAt,
  PUSH_FRONT,
  PUSH_LOG_GROUP,
  PUSH_SEQUENCE,
  RUN_COUNT,
  RUN_FLAGS,
  RUN_LENGTH,
  RUN_OFFSET,
  RUN_ORDER,
  RUN_PUBLISHER,
  RUN_TENANT,
  RUN_WORDS,
} from '../messages/run-rows.js';
import { RunView } from '../messages/run-view.js';
import { NO_GROUP, OWN_FRONT } from '../ports.js';
import type { Plan } from '../routes/ports.js';
import type { Tenant } from '../tenants/tenants.js';
import { DeliveryOrder } from './delivery-order.js';
import { GatheredRows } from './gathered-rows.js';
import type { Gathering } from './ports.js';
import { PushedMarks } from './pushed-marks.js';
import { groupByReceivers } from './receiver-classes.js';
import { type PauseRules, WritePause } from './write-pause.js';

/** A pause ends when this many bytes wait, because the writes are then long enough. */
const ENOUGH_BYTES = 512 * 1024;
/** Beyond these bytes, or this share of the backlog budget, no run waits for the earlier ones of its connection. */
const BYTES_MAX = 32 * 1024 * 1024;
const BUDGET_SHARE = 1 / 4;
/** The rows are staged and delivered in pieces of this size. */
const PIECE_ROWS = 1024;
const PIECE_BYTES = 256 * 1024;
const SHRINK_TICKS = 50;

/** See README.md. */
export class ShardGathering implements Gathering {
  readonly #context: ShardContext;
  readonly #rows = new GatheredRows();
  #order = new DeliveryOrder();
  readonly #pause: WritePause;
  readonly #socketsMin: number;
  readonly #marks: PushedMarks;
  /** The piece that is being delivered, and the place of its first row among the chosen ones. */
  readonly #piece = new PushRows(PIECE_ROWS);
  #pieceStart = 0;
  readonly #copier = new ShortCopier();
  readonly #overtaken = new Float64Array(PIECE_ROWS);
  /** The answers of `endedAmong` during a flush. */
  readonly #endedAmong = new Map<Plan['receivers'], readonly Receiver<Session>[]>();
  readonly #single = new PushRows(1);
  readonly #view = new RunView();
  /** The serial of the last row with FLAG_FOLLOWS. */
  #followsSerial = 0;
  /** The first word of the row at which the last flush has stopped, or -1. */
  #blockedAt = -1;
  #isFlushing = false;
  #waiters: { readonly serial: number; readonly done: () => void }[] = [];
  #ticks = 0;
  /** The most rows and bytes that a flush has found since the memory was last shrunk. */
  #sizeMax = 0;
  #filledMax = 0;
  /** The bytes that count in the backlog budget. */
  #chargedBytes = 0;

  constructor(context: ShardContext, receipts: Receipts, rules: PauseRules) {
    this.#context = context;
    this.#marks = new PushedMarks({ peers: context.peers, arrivals: context.arrivals, receipts });
    this.#socketsMin = rules.socketsMin;
    this.#pause = new WritePause(context.clock, context.transport.counters, rules);
    this.#piece.overtaken = this.#overtaken;
    this.#single.loadPublisher = (_at, run) => {
      run.session = context.run.session;
    };
    this.#piece.loadPublisher = (at, run) => {
      const row = this.#order.chosen[this.#pieceStart + at / RUN_WORDS];
      const session = this.#rows.sessions[row];
      run.serial = this.#rows.serials[row];
      run.session = session;
      if (session !== null && session.slot === this.#piece.words[at + RUN_PUBLISHER]) run.connection = session.slot;
    };
  }

  get isEmpty(): boolean {
    return this.#rows.size === 0;
  }

  get serialLast(): number {
    return this.#rows.serialLast;
  }

  get dueInMs(): number {
    if (this.#rows.size === 0 || (this.#blockedAt >= 0 && !this.#isReady(this.#blockedAt))) return Number.POSITIVE_INFINITY;
    return this.#rows.filled >= ENOUGH_BYTES ? 0 : this.#pause.leftMs;
  }

  add(tenant: Tenant, plan: Plan): void {
    const { run, deliveries, peers } = this.#context;
    const { receiverCount } = plan;
    if (receiverCount === 0) return;
    this.#pause.onRun();
    if (!run.follows && this.#passes(receiverCount, run.length)) {
      deliveries.add(plan.fanOuts);
      return;
    }
    this.#single.store(0, run, tenant.number, NO_GROUP);
    this.#keep(this.#single, 0, RUN_WORDS, peers.self, plan);
    this.#single.forgetFrames();
  }

  addRows(plan: Plan, rows: PushRows, first: number, end: number, from: Front): void {
    const { receiverCount } = plan;
    if (receiverCount === 0) return;
    this.#pause.onRun();
    const { words } = rows;
    let flags = 0;
    for (let at = first; at < end; at += RUN_WORDS) flags |= words[at + RUN_FLAGS];
    if ((flags & FLAG_FOLLOWS) !== 0 || !this.#passes(receiverCount, words[first + RUN_LENGTH])) {
      this.#keep(rows, first, end, from, plan);
      return;
    }
    for (let at = first; at < end; at += RUN_WORDS) this.#context.deliveries.addRow(plan.fanOuts, rows, at);
  }

  firstSequences(): ReadonlyMap<GroupId, Sequence> {
    const { words, size } = this.#rows;
    const first = new Map<GroupId, Sequence>();
    for (let at = 0; at < size * RUN_WORDS; at += RUN_WORDS)
      if (!first.has(words[at + PUSH_LOG_GROUP])) first.set(words[at + PUSH_LOG_GROUP], longAt(words, at + PUSH_SEQUENCE));
    return first;
  }

  hasDelivered(serial: number): boolean {
    return this.#rows.size === 0 || this.#rows.serials[0] > serial;
  }

  afterGathered(done: () => void): void {
    if (this.#rows.size === 0) done();
    else this.#waiters.push({ serial: this.#rows.serialLast, done });
  }

  flush(): void {
    this.#flush(this.#isReady);
  }

  flushFor(filters: readonly string[]): void {
    if (this.#rows.size > 0 && (filters.length > 1 || filters.some((filter) => this.#rows.hasTopicWith(literalStartOf(filter)))))
      this.flush();
  }

  flushAll(): void {
    this.#flush(() => true);
  }

  beginTurn(): void {
    this.#pause.beginTurn();
  }

  endTurn(): void {
    const { backlogs } = this.#context.flow.overload;
    const rows = this.#rows;
    if (rows.byteLength > Math.min(BYTES_MAX, backlogs.bytesMax * BUDGET_SHARE)) this.flushAll();
    else if (rows.size > 0 && this.#followsSerial >= rows.serials[0]) this.#marks.refresh();
    else if (rows.filled >= ENOUGH_BYTES) this.flush();
    this.#charge(rows.byteLength);
    this.#marks.endTurn();
  }

  onWritten(): void {
    this.#pause.onWritten();
  }

  onTick(): void {
    this.#ticks += 1;
    if (this.#ticks % SHRINK_TICKS !== 0) return;
    const rows = this.#rows;
    rows.shrink(Math.max(this.#sizeMax, rows.size), Math.max(this.#filledMax, rows.filled));
    if (this.#order.chosen.length > 2 * rows.serials.length) this.#order = new DeliveryOrder();
    this.#sizeMax = 0;
    this.#filledMax = 0;
  }

  #charge(bytes: number): void {
    this.#context.flow.overload.backlogs.usedBytes += bytes - this.#chargedBytes;
    this.#chargedBytes = bytes;
  }

  /** Whether a run that need not wait for its connection is delivered in this turn. Many writes would hold up the rest of its output. */
  #passes(receivers: number, length: number): boolean {
    if (this.#rows.size > 0 || ((this.#pause.isOn || receivers >= this.#socketsMin) && length < LARGE_BYTES)) return false;
    this.#pause.onDelivery();
    return true;
  }

  /** @param from is the shard that OWN_FRONT means in the rows. */
  #keep(source: PushRows, first: number, end: number, from: Front, plan: Plan): void {
    const { peers } = this.#context;
    const rows = this.#rows;
    const view = this.#view;
    let row = rows.size;
    rows.add(source, first, end, plan);
    const { words } = rows;
    for (let sourceAt = first; sourceAt < end; sourceAt += RUN_WORDS, row += 1) {
      const at = row * RUN_WORDS;
      const front = words[at + PUSH_FRONT] === OWN_FRONT ? from : words[at + PUSH_FRONT];
      words[at + PUSH_FRONT] = front;
      if (front === peers.self) {
        view.session = null;
        view.orderUs = longAt(words, at + RUN_ORDER);
        source.loadPublisher(sourceAt, view);
        rows.sessions[row] = view.session;
      }
      if ((words[at + RUN_FLAGS] & FLAG_FOLLOWS) === 0) continue;
      this.#followsSerial = rows.serials[row];
      this.#marks.want(front, longAt(words, at + RUN_ORDER));
    }
    view.session = null;
  }

  readonly #isReady = (at: number): boolean => {
    const { words } = this.#rows;
    return (words[at + RUN_FLAGS] & FLAG_FOLLOWS) === 0 || this.#marks.hasPassed(words[at + PUSH_FRONT], longAt(words, at + RUN_ORDER));
  };

  #flush(isReady: (at: number) => boolean): void {
    const rows = this.#rows;
    const { size } = rows;
    // A delivery may cause a publish, which is gathered behind these rows.
    if (size === 0 || this.#isFlushing || this.#context.deliveries.isDelivering) return;
    const isInOrder = this.#followsSerial < rows.serials[0];
    if (!isInOrder) this.#marks.refresh();
    if (this.#blockedAt >= 0 && !isReady(this.#blockedAt)) return;
    const order = this.#order;
    const count = isInOrder ? order.keep(size) : order.choose(rows, isReady);
    const blocked = count === size ? -1 : rows.serials[order.blocked];
    this.#sizeMax = Math.max(this.#sizeMax, size);
    this.#filledMax = Math.max(this.#filledMax, rows.filled);
    if (count > 0) this.#pause.onDelivery();
    groupByReceivers(rows, order.chosen, count);
    this.#charge(0); // The queues that get these runs are charged for them.
    this.#isFlushing = true;
    for (let start = 0; start < count;) start += this.#deliverPiece(start, count);
    this.#isFlushing = false;
    if (this.#endedAmong.size > 0) this.#endedAmong.clear();
    rows.remove(order.isChosen, size);
    this.#blockedAt = blocked < 0 ? -1 : rows.serials.indexOf(blocked) * RUN_WORDS;
    if (this.#waiters.length > 0) this.#releaseWaiters();
  }

  /** Stages the next chosen rows side by side, so that those with the same receivers leave as one block. @returns their number. */
  #deliverPiece(start: number, end: number): number {
    const { deliveries, publishes } = this.#context;
    const rows = this.#rows;
    const piece = this.#piece;
    const { words } = piece;
    const { words: source, bytes, stretches } = rows;
    const { chosen, overtaken } = this.#order;
    let count = 0;
    let length = 0;
    for (; start + count < end && count < PIECE_ROWS && length < PIECE_BYTES; count += 1)
      length += source[chosen[start + count] * RUN_WORDS + RUN_LENGTH];
    const slab = publishes.staging.reserve(length);
    const slabWords = wordsOf(slab.bytes);
    for (let place = 0, offset = publishes.staging.offset; place < count; place += 1) {
      const from = chosen[start + place] * RUN_WORDS;
      const at = place * RUN_WORDS;
      for (let word = 1; word < RUN_WORDS; word += 1) words[at + word] = source[from + word];
      words[at + RUN_OFFSET] = offset;
      this.#copier.copy(slab.bytes, slabWords, offset, bytes, source[from + RUN_OFFSET], words[at + RUN_LENGTH]);
      offset += words[at + RUN_LENGTH];
      this.#overtaken[place] = overtaken[chosen[start + place]];
    }
    piece.bytes = slab.bytes;
    piece.space = slab.space;
    this.#pieceStart = start;
    const wasOpen = deliveries.isOpen;
    deliveries.open();
    for (let place = 0; place < count; place += 1) this.#deliverRow(place * RUN_WORDS, stretches[chosen[start + place]]);
    if (wasOpen) deliveries.flush();
    else deliveries.close();
    piece.forgetFrames();
    publishes.staging.release(slab);
    return count;
  }

  #deliverRow(at: number, stretch: number): void {
    const { deliveries } = this.#context;
    const piece = this.#piece;
    const known = this.#rows.plans[stretch];
    // A plan that was dropped has no receivers. One that only lacks a newer filter is still right, because the run came before that.
    const plan = known.receiverCount > 0 ? known : this.#planOf(at);
    const earlier = this.#rows.receivers[stretch];
    if (plan?.receivers !== earlier) this.#countLost(at, this.#endedAmong.getOrInsertComputed(earlier, endedAmong));
    if (plan !== null) deliveries.addRow(plan.fanOuts, piece, at);
  }

  /** Counts the messages of a row as dropped for each of these receivers that was to get them. */
  #countLost(at: number, ended: readonly Receiver<Session>[]): void {
    const { words, bytes } = this.#piece;
    const publisher = this.#rows.sessions[this.#order.chosen[this.#pieceStart + at / RUN_WORDS]];
    for (const { subscriber, noLocal } of ended) {
      if (noLocal && subscriber === publisher) continue;
      if (subscriber.isGuarded && !subscriber.rights.mayReceive(topicOfFrame(bytes, words[at + RUN_OFFSET]))) continue;
      this.#context.counts[DROP.sessionEnded] += words[at + RUN_COUNT];
    }
  }

  /** Null if the tenant of the row has been deleted. */
  #planOf(at: number): Plan | null {
    const { plans, tenants } = this.#context;
    const { words, bytes } = this.#piece;
    const tenant = tenants.ofNumber(words[at + RUN_TENANT]);
    return tenant && plans.ofFrame(tenant, bytes, words[at + RUN_OFFSET]);
  }

  #releaseWaiters(): void {
    const waiters = this.#waiters;
    this.#waiters = waiters.filter(({ serial }) => !this.hasDelivered(serial));
    for (const { serial, done } of waiters) if (this.hasDelivered(serial)) this.#context.later(done);
  }
}

/** The clean sessions that have ended. The leftovers of a persistent one are counted from the log. */
function endedAmong(lists: Plan['receivers']): Receiver<Session>[] {
  return lists.flatMap((list) => list.filter(({ subscriber }) => subscriber.state === 'ended' && subscriber.durable === null));
}

/** The levels of a routing filter before its first wildcard, as its topics begin. */
function literalStartOf(filter: string): Uint8Array {
  return Buffer.from(plainFilter(filter).split(/\/?[+#]/, 1)[0]);
}

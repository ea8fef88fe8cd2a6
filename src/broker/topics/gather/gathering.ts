import { ShortCopier, wordsOf } from '../../../base/short-copier.js';
import { plainFilter } from '../../../base/tenant-names.js';
import type { GroupId, Sequence } from '../../../journal/ports.js';
import { LARGE_BYTES } from '../../../wire/frame/large-frames.js';
import type { Front } from '../../core/peers/ports.js';
import type { Receipts } from '../clients/receipts.js';
import type { ShardContext } from '../context.js';
import { PushRows } from '../messages/push-rows.js';
import {
  FLAG_FOLLOWS,
  longAt,
  PUSH_FRONT,
  PUSH_LOG_GROUP,
  PUSH_SEQUENCE,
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
import { type PauseRules, WritePause } from './write-pause.js';

/** A pause ends when this many bytes wait, because the writes are then long enough. */
const ENOUGH_BYTES = 256 * 1024;
/** Beyond these limits no run waits for the earlier ones of its connection. */
const ROWS_MAX = 128 * 1024;
const BYTES_MAX = 32 * 1024 * 1024;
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
  /** The value of `RunView.overtaken` for each gathered row. */
  #overtaken: Float64Array = new Float64Array(0);
  readonly #firstOfGroup = new Map<number, number>();
  readonly #single = new PushRows(1);
  readonly #view = new RunView();
  /** The plans of the rows are valid while `Plans.version` has this value. */
  #planVersion = 0;
  /** The serial of the last row with FLAG_FOLLOWS. */
  #followsSerial = 0;
  /** The first word of the row at which the last flush has stopped, or -1. */
  #blockedAt = -1;
  #isFlushing = false;
  #waiters: { readonly serial: number; readonly done: () => void }[] = [];
  #ticks = 0;

  constructor(context: ShardContext, receipts: Receipts, rules: PauseRules) {
    this.#context = context;
    this.#marks = new PushedMarks({ peers: context.peers, arrivals: context.arrivals, receipts });
    this.#socketsMin = rules.socketsMin;
    this.#pause = new WritePause(context.clock, context.transport.counters, rules);
    this.#piece.overtaken = new Float64Array(PIECE_ROWS);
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
    if (!run.follows && this.#passes(receiverCount, run.length)) {
      deliveries.add(plan.fanOuts);
      return;
    }
    this.#single.store(0, run, tenant.number, NO_GROUP);
    this.#keep(this.#single, 0, peers.self, plan, run);
    this.#single.forgetFrames();
  }

  addRow(plan: Plan, rows: PushRows, at: number, from: Front): void {
    const { receiverCount } = plan;
    if (receiverCount === 0) return;
    const { words } = rows;
    if ((words[at + RUN_FLAGS] & FLAG_FOLLOWS) === 0 && this.#passes(receiverCount, words[at + RUN_LENGTH])) {
      this.#context.deliveries.addRow(plan.fanOuts, rows, at);
      return;
    }
    const view = this.#view;
    view.orderUs = longAt(words, at + RUN_ORDER);
    rows.loadPublisher(at, view);
    this.#keep(rows, at, from, plan, view);
    view.session = null;
  }

  firstSequences(): ReadonlyMap<GroupId, Sequence> {
    const { words, size } = this.#rows;
    const first = new Map<GroupId, Sequence>();
    for (let at = 0; at < size * RUN_WORDS; at += RUN_WORDS)
      if (!first.has(words[at + PUSH_LOG_GROUP])) first.set(words[at + PUSH_LOG_GROUP], longAt(words, at + PUSH_SEQUENCE));
    return first;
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
    const { size, filled, serials } = this.#rows;
    if (size > ROWS_MAX || filled > BYTES_MAX) this.flushAll();
    else if (size > 0 && this.#followsSerial >= serials[0]) this.#marks.refresh();
    else if (filled >= ENOUGH_BYTES) this.flush();
    this.#marks.endTurn();
  }

  onWritten(): void {
    this.#pause.onWritten();
  }

  onTick(): void {
    this.#ticks += 1;
    if (this.#ticks % SHRINK_TICKS !== 0) return;
    this.#rows.shrink();
    if (this.#order.chosen.length > PIECE_ROWS) this.#order = new DeliveryOrder();
  }

  /** Whether a run that need not wait for its connection is delivered in this turn. Many writes would hold up the rest of its output. */
  #passes(receivers: number, length: number): boolean {
    if (this.#rows.size > 0 || ((this.#pause.isOn || receivers >= this.#socketsMin) && length < LARGE_BYTES)) return false;
    this.#pause.onDelivery();
    return true;
  }

  /** @param from is the shard that OWN_FRONT means in the row. */
  #keep(source: PushRows, sourceAt: number, from: Front, plan: Plan, { session }: RunView): void {
    const rows = this.#rows;
    if (rows.size === 0) this.#planVersion = this.#context.plans.version;
    const at = rows.add(source, sourceAt, plan, session);
    const { words } = rows;
    if (words[at + PUSH_FRONT] === OWN_FRONT) words[at + PUSH_FRONT] = from;
    if ((words[at + RUN_FLAGS] & FLAG_FOLLOWS) === 0) return;
    this.#followsSerial = rows.serialLast;
    this.#marks.want(words[at + PUSH_FRONT], longAt(words, at + RUN_ORDER));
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
    const count = isInOrder ? order.keep(size) : order.choose(rows, size, isReady);
    const blocked = count === size ? -1 : rows.serials[order.blocked];
    if (this.#overtaken.length !== order.chosen.length) this.#overtaken = new Float64Array(order.chosen.length);
    this.#overtaken.fill(Number.POSITIVE_INFINITY, 0, size);
    if (!isInOrder) this.#findOvertaken(count, size);
    this.#isFlushing = true;
    if (count > 0) this.#pause.onDelivery();
    for (let start = 0; start < count;) start += this.#deliverPiece(start, count);
    this.#isFlushing = false;
    rows.remove(order.isChosen, size);
    this.#blockedAt = blocked < 0 ? -1 : rows.serials.indexOf(blocked) * RUN_WORDS;
    if (this.#waiters.length > 0) this.#releaseWaiters();
  }

  /** Notes for each chosen row the first row of its log group that it overtakes. */
  #findOvertaken(count: number, size: number): void {
    const { chosen, isChosen } = this.#order;
    this.#firstOfGroup.clear();
    for (let row = 0; row < size && count < size; row += 1) if (isChosen[row] === 0) this.#noteOvertaken(row);
    for (let place = count - 1; place >= 0; place -= 1) this.#noteOvertaken(chosen[place]);
  }

  /** Rows are noted from the last to be delivered. Those that came later and matter to a cursor have higher sequences than the first. */
  #noteOvertaken(row: number): void {
    const { words } = this.#rows;
    const group = words[row * RUN_WORDS + PUSH_LOG_GROUP];
    const first = this.#firstOfGroup.get(group);
    if (first === undefined || first > row) this.#firstOfGroup.set(group, row);
    else this.#overtaken[row] = longAt(words, first * RUN_WORDS + PUSH_SEQUENCE);
  }

  /** Stages the next chosen rows side by side, so that those with the same receivers leave as one block. @returns their number. */
  #deliverPiece(start: number, end: number): number {
    const { deliveries, plans, tenants, publishes } = this.#context;
    const rows = this.#rows;
    const piece = this.#piece;
    const { words } = piece;
    const { chosen } = this.#order;
    let count = 0;
    let length = 0;
    for (; start + count < end && count < PIECE_ROWS && length < PIECE_BYTES; count += 1)
      length += rows.words[chosen[start + count] * RUN_WORDS + RUN_LENGTH];
    const slab = publishes.staging.reserve(length);
    const slabWords = wordsOf(slab.bytes);
    for (let place = 0, offset = publishes.staging.offset; place < count; place += 1) {
      const from = chosen[start + place] * RUN_WORDS;
      const at = place * RUN_WORDS;
      for (let word = 1; word < RUN_WORDS; word += 1) words[at + word] = rows.words[from + word];
      words[at + RUN_OFFSET] = offset;
      this.#copier.copy(slab.bytes, slabWords, offset, rows.bytes, rows.words[from + RUN_OFFSET], words[at + RUN_LENGTH]);
      offset += words[at + RUN_LENGTH];
      (piece.overtaken as Float64Array)[place] = this.#overtaken[chosen[start + place]];
    }
    piece.bytes = slab.bytes;
    piece.space = slab.space;
    this.#pieceStart = start;
    const wasOpen = deliveries.isOpen;
    deliveries.open();
    for (let place = 0; place < count; place += 1) {
      const at = place * RUN_WORDS;
      const tenant = plans.version === this.#planVersion ? null : tenants.ofNumber(words[at + RUN_TENANT]);
      const known = plans.version === this.#planVersion ? rows.plans[chosen[start + place]] : null;
      const plan = tenant === null ? known : plans.ofFrame(tenant, slab.bytes, words[at + RUN_OFFSET]);
      if (plan !== null) deliveries.addRow(plan.fanOuts, piece, at);
    }
    if (wasOpen) deliveries.flush();
    else deliveries.close();
    piece.forgetFrames();
    publishes.staging.release(slab);
    return count;
  }

  #releaseWaiters(): void {
    const rows = this.#rows;
    const first = rows.size === 0 ? Number.POSITIVE_INFINITY : rows.serials[0];
    const waiters = this.#waiters;
    this.#waiters = waiters.filter(({ serial }) => serial >= first);
    for (const { serial, done } of waiters) if (serial < first) this.#context.later(done);
  }
}

/** The levels of a routing filter before its first wildcard, as its topics begin. */
function literalStartOf(filter: string): Uint8Array {
  return Buffer.from(plainFilter(filter).split(/\/?[+#]/, 1)[0]);
}

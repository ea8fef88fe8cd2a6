import { runTask, type Task } from '../../../base/task.js';
import { COUNTER, OUTPUT_RULES } from '../../../transport/ports.js';
import type { ShardId } from '../../core/model.js';
import type { FrontKind } from '../../core/peers/ports.js';
import type { ShardContext } from '../context.js';
import { RUN_COUNT, RUN_LENGTH, RUN_WORDS } from '../messages/run-rows.js';
import { endWait, planOf } from '../publish/committed-runs.js';
import { LONG_FRAME_BYTES, WAITS_FOR_SHARDS, type WaitingPage } from '../publish/waiting-runs.js';
import type { Plan } from '../routes/ports.js';
import type { AnswerThrottle } from './run-ports.js';

/** A shard that hangs must not stop the answers. */
const WAIT_TICKS_MAX = 2;
/** A shard is not asked again while it owes this many confirmations. */
const UNCONFIRMED_MAX = 8;
/** A turn that writes less of the backlog was limited by the clients, and not by its shard. */
const BUSY_TURN_BYTES = OUTPUT_RULES.turnBytes / 4;

/** A shard answers when it has taken the earlier pushes, and its sockets take little of the output that waits. */
const CONFIRM_OUTPUT: FrontKind<null, true> = { name: 'confirm-output' };

/** The requests for a confirmation that one shard was sent, and how many of them it has answered. */
interface Confirmations {
  asked: number;
  answered: number;
}

interface Wait {
  readonly done: () => void;
  readonly dueTick: number;
  /** The shards whose rings were full. */
  readonly congested: ReadonlySet<ShardId>;
  /** The number of answers that each shard has to reach. */
  readonly owed: ReadonlyMap<Confirmations, number>;
}

/*
  Publishers are acknowledged after the commit, whatever their subscribers do. But if a subscriber's shard cannot keep up, its backlog would
  grow for seconds. So an answer waits

    - while the push of its run is behind a full ring, and
    - if the run has long frames, until its subscribers' shards have written the long frames of the commit before.

  A slow client does not count: a shard confirms as soon as it has written all that the sockets take. Only a single node does this.
*/
export class AnswerWaits implements AnswerThrottle {
  readonly #context: ShardContext;
  readonly #confirmations = new Map<ShardId, Confirmations>();
  #waits: Wait[] = [];
  #tick = 0;
  /** The answers to the runs that this turn has pushed without a commit, and the shards that each went to. */
  readonly #passing: (() => void)[] = [];
  readonly #passingShards: (readonly ShardId[])[] = [];
  /** The confirmations that this shard owes. */
  readonly #unconfirmed: ((isWritten: true) => void)[] = [];
  #isConfirming = false;

  constructor(context: ShardContext) {
    this.#context = context;
    context.peers.serveFront(CONFIRM_OUTPUT, (_, answer) => {
      this.#unconfirmed.push(answer);
      if (this.#isConfirming) return;
      this.#isConfirming = true;
      runTask(context, this.#confirm());
    });
  }

  onPushed(pages: readonly WaitingPage[]): void {
    const congested = this.#context.runLinks.congested?.();
    if (congested === undefined || (congested.length === 0 && !pages.some((page) => page.hasLongFrames))) return;
    const receiving = new Set<ShardId>();
    for (const page of pages) this.#maybeWait(page, congested, receiving);
    for (const shard of receiving) this.#ask(shard);
  }

  get hasPassingRuns(): boolean {
    return this.#passing.length > 0;
  }

  afterPassing({ shards }: Plan['audience'], answer: () => void): void {
    if (this.#context.runLinks.congested === undefined) {
      answer();
      return;
    }
    this.#passing.push(answer);
    this.#passingShards.push(shards);
  }

  endTurn(): void {
    if (this.#passing.length === 0) return;
    const { runLinks } = this.#context;
    const answers = this.#passing.splice(0);
    const shards = this.#passingShards.splice(0);
    runLinks.closeBatches?.();
    const congested = new Set(runLinks.congested?.());
    const held: (() => void)[] = [];
    for (const [at, answer] of answers.entries()) {
      if (congested.size > 0 && shards[at].some((shard) => congested.has(shard))) held.push(answer);
      else answer();
    }
    const done = (): void => {
      for (const answer of held) answer();
    };
    if (held.length > 0) this.#waits.push({ done, dueTick: this.#tick + WAIT_TICKS_MAX, congested, owed: new Map() });
  }

  review(): void {
    if (this.#waits.length === 0) return;
    const congested = this.#context.runLinks.congested?.() ?? [];
    const { over = [], waiting = [] } = Object.groupBy(this.#waits, (wait) => (this.#isOver(wait, congested) ? 'over' : 'waiting'));
    this.#waits = waiting;
    for (const { done } of over) done();
  }

  onTick(): void {
    this.#tick += 1;
    this.review();
  }

  /** @param receiving gains the shards that have subscribers of long frames. */
  #maybeWait(page: WaitingPage, full: readonly ShardId[], receiving: Set<ShardId>): void {
    const context = this.#context;
    const { words } = page.rows;
    const rows: number[] = [];
    const congested = new Set<ShardId>();
    const owed = new Map<Confirmations, number>();
    for (let row = 0; row < page.size; row += 1) {
      const { state, tenant } = page.parts[page.partOf[row]];
      const isLong = words[row * RUN_WORDS + RUN_LENGTH] >= words[row * RUN_WORDS + RUN_COUNT] * LONG_FRAME_BYTES;
      if (state !== 'durable' || tenant === null || (!isLong && full.length === 0)) continue;
      const { shards, hasReceivers } = planOf(context, page, row).audience;
      let mustWait = false;
      for (const shard of hasReceivers && isLong ? [...shards, context.peers.self] : shards) {
        const earlier = isLong ? this.#confirmations.get(shard) : undefined;
        const isOwing = earlier !== undefined && earlier.answered < earlier.asked;
        if (isOwing) owed.set(earlier, earlier.asked);
        if (isLong) receiving.add(shard);
        if (full.includes(shard)) congested.add(shard);
        mustWait ||= isOwing || full.includes(shard);
      }
      if (!mustWait) continue;
      page.states[row] |= WAITS_FOR_SHARDS;
      rows.push(row);
    }
    const done = (): void => {
      for (const row of rows) endWait(context, page, row, WAITS_FOR_SHARDS);
    };
    if (rows.length > 0) this.#waits.push({ done, dueTick: this.#tick + WAIT_TICKS_MAX, congested, owed });
  }

  #isOver({ dueTick, congested, owed }: Wait, full: readonly ShardId[]): boolean {
    if (dueTick <= this.#tick) return true;
    return !full.some((shard) => congested.has(shard)) && owed.entries().every(([{ answered }, asked]) => answered >= asked);
  }

  #ask(shard: ShardId): void {
    const confirmations = this.#confirmations.getOrInsert(shard, { asked: 0, answered: 0 });
    if (confirmations.asked - confirmations.answered >= UNCONFIRMED_MAX) return;
    confirmations.asked += 1;
    this.#context.peers.askFront(CONFIRM_OUTPUT, shard, null, () => {
      confirmations.answered += 1;
      this.review();
    });
  }

  /** The transport polls its sockets between two spare turns. If it has written little backlog meanwhile, the rest waits for the clients. */
  *#confirm(): Task {
    const { counters } = this.#context.transport;
    yield;
    while (this.#unconfirmed.length > 0) {
      const { length } = this.#unconfirmed;
      const written = counters[COUNTER.backlogBytes];
      yield;
      if (counters[COUNTER.backlogBytes] - written < BUSY_TURN_BYTES)
        for (const answer of this.#unconfirmed.splice(0, length)) answer(true);
    }
    this.#isConfirming = false;
  }
}

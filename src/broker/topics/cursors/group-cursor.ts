import type { GroupId, Sequence } from '../../../journal/ports.js';
import { Arrivals } from './arrivals.js';
import { type Gap, markLosses } from './counted-losses.js';
import { type SettledStretch, TakenSequences } from './taken-sequences.js';

/* A device gets its messages from few of its groups. The cursors of all others share these objects, which stay empty. */
const NO_ARRIVALS = new Arrivals();
const NOTHING_TAKEN = new TakenSequences();

/*
  How far one session is in one group:

    settled | floor .. taken, some of them settled .. | next ...  ahead: some that are taken although those before them are not yet
             `------- sequences, rising ------------------------'

  Everything below `next` was taken or does not concern the session. While it is live, records are pushed to it as they are committed; else
  it pulls them. There is something ahead after a start, when the rows of an earlier process name it, when messages were given back, and
  when a push has overtaken another for the sake of its connection's order.
  From `next` to `fetched` is what was read and waits for its turn among the groups.
*/
export class GroupCursor {
  readonly group: GroupId;
  isLive = false;
  /** What waited when the client came back is below: the limits of the queue are about that. */
  waitedBelow: Sequence = 0;
  /** The cursor has skipped from here without learning what the log has lost. It is -1 otherwise. */
  #skippedFrom: Sequence = -1;
  #arrivals: Arrivals = NO_ARRIVALS;
  #fetched: Sequence;
  #next: Sequence;
  #taken: TakenSequences = NOTHING_TAKEN;

  constructor(group: GroupId, next: Sequence) {
    this.group = group;
    this.#next = next;
    this.#fetched = next;
  }

  get next(): Sequence {
    return this.#next;
  }

  /** From here on the log is asked next. */
  get fetched(): Sequence {
    return Math.max(this.#fetched, this.#next);
  }

  /** Everything below was read: what is for the session is in `arrivals`, or was taken. */
  fetchedTo(next: Sequence): void {
    this.#fetched = Math.max(this.#fetched, next);
  }

  /** Where the next pull begins to count the records that the log has lost. */
  get lossesFrom(): Sequence {
    return this.#skippedFrom < 0 ? this.fetched : this.#skippedFrom;
  }

  /** Takes the losses and the sequences of an answer, before the cursor moves. @returns how many of the losses are new. */
  countLosses(gaps: readonly Gap[], found: Float64Array): number {
    const from = this.lossesFrom;
    this.#skippedFrom = -1;
    if (gaps.length === 0) return 0;
    this.#taken = writable(this.#taken);
    return markLosses(this.#taken, gaps, found, from);
  }

  /** The losses beyond the position of the cursor that it has counted already. */
  get countedAhead(): number {
    return this.#taken.countMarks(this.#next, Number.POSITIVE_INFINITY);
  }

  /** Passes over records without reading them. */
  skipTo(next: Sequence): void {
    if (this.#skippedFrom < 0) this.#skippedFrom = this.#next;
    this.passTo(next);
  }

  /** The group has nothing more for the session below `end`, and pushes the records that follow. */
  catchUp(end: Sequence): void {
    this.fetchedTo(end);
    this.isLive = true;
    if (this.#arrivals.length === 0) this.passTo(end);
  }

  /** The messages that were read and wait to be merged with those of other groups. Use `openArrivals` to add some. */
  get arrivals(): Omit<Arrivals, 'push'> {
    return this.#arrivals;
  }

  openArrivals(): Arrivals {
    if (this.#arrivals === NO_ARRIVALS) this.#arrivals = new Arrivals();
    return this.#arrivals;
  }

  /** What was read and not taken is read again. */
  forgetArrivals(): void {
    this.#arrivals.clear();
    this.#fetched = this.#next;
  }

  /** Everything below is settled. */
  get floor(): Sequence {
    return this.#taken.floor(this.#next);
  }

  /** The number of records that are taken, and not known to be settled in order. */
  get length(): number {
    return this.#taken.length;
  }

  has(sequence: Sequence): boolean {
    return this.#taken.has(sequence);
  }

  /** The settled records that `forEach` does not visit. */
  get stretches(): readonly SettledStretch[] {
    return this.#taken.stretches;
  }

  /** Gives a new cursor the stretches that it had in another shard or process. */
  restoreStretches(stretches: readonly SettledStretch[]): void {
    if (stretches.length === 0) return;
    this.#taken = writable(this.#taken);
    this.#taken.restoreStretches(stretches);
  }

  /** How many are taken from there on; rather too many than too few. */
  countFrom(sequence: Sequence): number {
    return this.#taken.countFrom(sequence);
  }

  /** The session has it, or is about to: the next one, or one that was given back. */
  take(sequence: Sequence): void {
    this.takeAhead(sequence, false);
    this.passTo(sequence + 1);
  }

  /** Takes a pushed run. @param overtaken see `RunView.overtaken`. */
  takePushed(sequence: Sequence, count: number, overtaken: Sequence): void {
    for (let i = 0; i < count; i += 1) this.takeAhead(sequence + i, false);
    this.passTo(Math.min(sequence + count, overtaken));
  }

  /** The session has it from earlier, and not all of those before it. */
  takeAhead(sequence: Sequence, isSettled: boolean): void {
    this.#taken = writable(this.#taken);
    this.#taken.insert(sequence, isSettled, this.#next);
  }

  /** What is below does not concern the session, as far as it was not taken. */
  passTo(next: Sequence): void {
    if (next <= this.#next) return;
    this.#next = this.#taken.skipStretches(next);
    this.#taken.raiseFloor(this.#next);
  }

  /** The client has it, or it need not be sent. */
  settle(sequence: Sequence): void {
    this.#taken.settle(sequence, this.#next);
  }

  /** The client has none of these after all: they are taken again later. */
  giveBack(sequence: Sequence): void {
    if (!this.#taken.remove(sequence)) return;
    if (sequence < this.#next) this.#next = sequence;
    this.forgetArrivals();
    this.isLive = false;
  }

  /** Taken sequences from the floor on, and whether they are settled. */
  forEach(visit: (sequence: Sequence, isSettled: boolean) => void): void {
    this.#taken.forEach(visit);
  }
}

function writable(taken: TakenSequences): TakenSequences {
  return taken === NOTHING_TAKEN ? new TakenSequences() : taken;
}

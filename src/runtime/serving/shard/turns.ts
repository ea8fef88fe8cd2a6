import type { Timer } from '../../../base/event-loop.js';
import type { ShardId } from '../../../broker/core/model.js';
import { Doorbell } from '../../../ring/doorbell.js';
import type { ShardParts } from './parts.js';

/*
  The turns of a shard's thread. Five things start one, and each ends it in this order:

    rows of the transport:   engines | (the transport submits by itself)              | flush
    records of other rings:  engines | transport.submit | release the rings' space    | flush | submit what relief brought
    a commit of the journal: engines | transport.submit                               | flush | submit
    gathered deliveries:     engines | transport.submit                               | flush | submit
    a step of the tick:      engines | transport.submit                               | flush | submit

  `flush`: rows of sessions and queues, what goes to other shards, and what goes to the journal, each together.

  Nothing runs between turns, so state needs no locks; a turn is bounded, so that each of them comes to its right.
*/
export class Turns {
  /** Called at the start of each turn that is not a tick. */
  onWork: () => void = () => {};
  /** While the shard loads its stored data, it takes nothing from the rings. */
  holdsRings = false;
  readonly #parts: ShardParts;
  /** Null for the shard of a lane, which has no rings. */
  readonly #doorbell: Doorbell | null;
  /** Called at the end of a turn of the transport: connections may have come and gone. */
  readonly #onRowsDone: () => void;
  #isScheduled = false;
  #isSpareScheduled = false;
  #isDeliverySoon = false;
  #isClosed = false;
  /** The steps of the last tick that have not run yet. */
  #tickSteps: (() => void)[] = [];
  /** Whether there was a turn since the last tick, other than its steps. If not, the next tick is one turn, which costs less. */
  #hasWorked = false;
  /** Ends the pause in which deliveries are gathered. */
  #pauseTimer: Timer | null = null;

  constructor(parts: ShardParts, shard: ShardId, onRowsDone: () => void) {
    this.#parts = parts;
    this.#onRowsDone = onRowsDone;
    const { cells, rings, engine, platform } = parts;
    this.#doorbell =
      rings &&
      new Doorbell(
        cells.cells,
        cells.doorbellOf(shard),
        () => rings.hasWork,
        () => this.workRings(),
        platform.waits,
      );
    engine.onSpareWork = () => this.#scheduleSpareTurn();
  }

  /** What the journal and the thread of authentication say becomes a turn. */
  followJournal(): void {
    const { journal, engine, auth } = this.#parts;
    auth.inTurn = (run) => this.run(run);
    journal.onCommitted = (commit) => this.run(() => engine.onCommitted(commit));
    journal.onFailed = (commit) => this.run(() => engine.onCommitFailed(commit));
    journal.onReopened = (groups, why) => this.run(() => engine.onReopened(groups, why));
  }

  /** The transport hands out rows from now on. */
  start(): void {
    this.#parts.transport.start((rowCount) => this.#onRows(rowCount));
  }

  /** No turn begins after this, but for what the transport still has. */
  close(): void {
    this.#isClosed = true;
    this.#tickSteps = [];
    this.#pauseTimer?.cancel();
    this.#doorbell?.close();
  }

  /** Runs `work` as a turn of its own: what it changes is delivered and acknowledged, and may append more. */
  run(work: () => void): void {
    if (this.#isClosed) return;
    this.#noteWork();
    this.#runTurn(work);
  }

  #runTurn(work: () => void): void {
    const { transport, links, engine, journal } = this.#parts;
    engine.beginTurn();
    work();
    links.closeBatches?.();
    transport.submit();
    engine.endTurn();
    links.flush();
    journal.flush();
    transport.submit();
    engine.context.gathering.onWritten();
    this.#scheduleNext();
  }

  /** Takes what other threads sent, then sleeps until the doorbell rings. */
  workRings(): void {
    if (this.#isScheduled || this.#isClosed || this.holdsRings) return;
    const { transport, rings, links, engine, journal, spareTime } = this.#parts;
    this.#noteWork();
    spareTime.noteSteps(1);
    engine.beginTurn();
    rings?.receive();
    rings?.closeBatches();
    transport.submit();
    rings?.release();
    engine.endTurn();
    links.flush();
    journal.flush();
    transport.submit();
    engine.context.gathering.onWritten();
    this.#scheduleNext();
    if (rings?.hasWork || (!this.#isScheduled && this.#doorbell?.sleep() === false)) this.#workSoon();
  }

  /** Every 100 ms. All of its work takes milliseconds, which would be the p99 of a light load, so clients are served between its steps. */
  onTick(): void {
    const { engine, connections, broker, transport, links, clock, journal, auth, spareTime } = this.#parts;
    while (this.#tickSteps.length > 0) this.#takeTickStep();
    spareTime.onTick();
    const steps = [
      () => connections.onTick(),
      () => engine.onTick(clock.nowMs()),
      () => {
        auth.onTick();
        broker.onTick(clock.nowMs());
        links.closeBatches?.();
        transport.submit();
        journal.onTick(clock.nowMs());
      },
    ];
    const takeAll = (): void => {
      for (const step of steps) step();
    };
    this.#tickSteps = this.#hasWorked ? steps : [takeAll];
    this.#hasWorked = false;
    this.#takeTickStep();
  }

  #noteWork(): void {
    this.#hasWorked = true;
    this.onWork();
  }

  #takeTickStep(): void {
    const step = this.#tickSteps.shift();
    if (step === undefined) return;
    this.#runTurn(step);
    if (this.#tickSteps.length > 0) this.#parts.platform.loop.soon(() => this.#takeTickStep());
  }

  #onRows(rowCount: number): void {
    const { connections, transport, links, engine, journal, spareTime } = this.#parts;
    this.#noteWork();
    spareTime.noteSteps(rowCount);
    engine.beginTurn();
    connections.dispatch(transport.rows, rowCount);
    engine.endTurn();
    links.flush();
    journal.flush();
    this.#onRowsDone();
    this.#scheduleNext();
  }

  /** Asks for the turns that the engine needs, if no event will bring them. */
  #scheduleNext(): void {
    const { engine, platform } = this.#parts;
    const { dueInMs } = engine.context.gathering;
    if (engine.wantsTurn) this.#workSoon();
    if (this.#isDeliverySoon || dueInMs === Number.POSITIVE_INFINITY) return;
    if (dueInMs === 0) {
      this.#isDeliverySoon = true;
      platform.loop.soon(() => {
        this.#isDeliverySoon = false;
        this.#deliverGathered();
      });
    } else
      this.#pauseTimer ??= platform.loop.after(Math.ceil(dueInMs), () => {
        this.#pauseTimer = null;
        this.#deliverGathered();
      });
  }

  #deliverGathered(): void {
    const { gathering } = this.#parts.engine.context;
    if (this.#isClosed) return;
    if (gathering.dueInMs === 0) this.run(() => gathering.flush());
    else this.#scheduleNext();
  }

  #workSoon(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#parts.platform.loop.soon(() => {
      this.#isScheduled = false;
      this.workRings();
    });
  }

  /** Sockets and rings come to their right between two of them. */
  #scheduleSpareTurn(): void {
    // Work that continues itself asks for a turn twice. Without this check the scheduled turns would double each time, and run back to back.
    if (this.#isSpareScheduled) return;
    this.#isSpareScheduled = true;
    this.#parts.platform.loop.soon(() => {
      this.#isSpareScheduled = false;
      this.run(() => {
        if (this.#parts.engine.onSpareTurn()) this.#scheduleSpareTurn();
      });
    });
  }
}

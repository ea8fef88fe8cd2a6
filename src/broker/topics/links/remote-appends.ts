import type { GroupId } from '../../../journal/ports.js';
import { packetIdOf } from '../../../wire/frame/frame.js';
import type { ShardId } from '../../core/model.js';
import { afterHomeHasAnswered } from '../../core/peers/round-trip.js';
import { CAUSE, LANE_DOWN } from '../cause.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { findRepeated } from '../cursors/repeated-ids.js';
import { withNote } from '../intake/run-note.js';
import type { RunNote } from '../intake/verdicts.js';
import { NOTE_LENGTH_SHIFT, RUN_COUNT, RUN_FLAGS, RUN_LENGTH, RUN_OFFSET, RUN_WORDS, RunRows } from '../messages/run-rows.js';
import { APPENDED, type Appended, isStored } from '../publish/appended.js';
import { holdRun, isHeld, openLine, releaseLine } from '../publish/held-runs.js';
import { appendRun } from '../publish/log-publish.js';
import type { LoggedRun } from '../publish/logged-run.js';
import { finish, settle, settleRun } from '../publish/settle.js';
import { tellAppended } from '../publish/tell-appended.js';
import type { AppendLink } from './run-ports.js';
import { PAGE_ROWS, type SentPage, UnansweredRuns } from './unanswered-runs.js';

/** Sends runs to the log groups that other shards lead. They have a link of their own, because a request would be encoded. */
export class RemoteAppends implements AppendLink {
  readonly #context: ShardContext;
  readonly #ownerOf: (group: GroupId) => ShardId;
  readonly #unanswered: UnansweredRuns;
  /** The tickets of QoS 2 runs of persistent sessions that a dead leader may have stored. */
  readonly #doubtful = new Set<number>();
  /** The tickets of runs that were dropped because their lane had no leader, so that they are certainly in no log. */
  readonly #unsent = new Set<number>();
  readonly #withNote = new RunRows(1);

  constructor(context: ShardContext, ownerOf: (group: GroupId) => ShardId) {
    this.#context = context;
    this.#unanswered = new UnansweredRuns(context.takeTicket());
    this.#ownerOf = ownerOf;
  }

  send(run: LoggedRun): void {
    const { unavailable, peers } = this.#context;
    // An unavailable front has no clients, but operators can still publish, and their runs must not pile up.
    if (unavailable !== null || !peers.isAvailable(run.target.group)) finish(this.#context, run, APPENDED.failed);
    else this.#ask(run, false);
  }

  onAnswer(firstTicket: number, count: number, outcome: Appended): void {
    const context = this.#context;
    const unanswered = this.#unanswered;
    const isPlain = isStored(outcome) && context.observers.live === null && this.#doubtful.size === 0;
    let page: SentPage | undefined;
    for (let ticket = firstTicket; ticket < firstTicket + count; ticket += 1) {
      const row = ticket & (PAGE_ROWS - 1);
      if (page?.firstTicket !== ticket - row) page = unanswered.pageOf(ticket);
      const receipt = page?.receipts[row] ?? null;
      if (page === undefined || receipt === null) continue; // Its leader died and was given up.
      if (isPlain) {
        const { words } = page.rows;
        const at = row * RUN_WORDS;
        unanswered.remove(page, row);
        // The row is read only if the receipt may need it, because it has left the processor's cache by now.
        if (!receipt.isPassing && !receipt.mayBeUnheard && !receipt.reportsUnretained) settle(context, receipt);
        else settleRun(context, receipt, outcome, words[at + RUN_OFFSET], words[at + RUN_LENGTH], words[at + RUN_COUNT]);
      } else this.#onException(unanswered.take(page, row), outcome);
    }
  }

  /**
   * A shard was replaced, and what it had not answered may be in its log or not. Its successor is asked again, as a client would that hears
   * nothing: at least once is kept. Not so where once is promised: those publishers hear that it is not known.
   */
  onShardReplaced(shard: ShardId): void {
    const context = this.#context;
    const publishers = new Set<TopicConnection>();
    for (const run of this.#unanswered.takeAll(({ group }) => this.#ownerOf(group) === shard)) {
      const { connection = null, session = null, isPassing = false, ackQos = 0 } = run.receipt ?? {};
      this.#doubtful.delete(run.ticket);
      const mayRepeat = this.#unsent.delete(run.ticket) || !(isPassing || (ackQos === 2 && run.sessionUid === 0));
      // The client sends it again on its next connection. There a search for a QoS 2 message would not wait for this try.
      const isAbandoned = ackQos > 0 && connection?.phase !== 'connected' && session !== null && session.durable !== null;
      // A repetition in the connection's line may go to another group than this try, unless this one waits before it.
      const mayBeInLine = connection?.phase === 'connected' && isHeld(context, connection);
      if (!mayRepeat || isAbandoned) finish(context, run, APPENDED.failed);
      else if (connection !== null && (context.peers.isClustered || mayBeInLine)) {
        publishers.add(connection);
        holdRun(context, run, 'unanswered', appendRun);
      } else this.#ask(run, run.sessionUid !== 0);
    }
    for (const connection of publishers) this.#releaseIfStillHeld(connection);
  }

  onLaneDown(group: GroupId): void {
    const context = this.#context;
    const lane = this.#ownerOf(group);
    for (const run of this.#unanswered.takeAll((target) => this.#ownerOf(target.group) === lane)) {
      this.#unsent.delete(run.ticket);
      this.#doubtful.delete(run.ticket);
      // The lane may have the packet identifier, which a refused client would use for its next message.
      if (run.sessionUid !== 0) run.receipt?.connection?.end(CAUSE.unavailable, LANE_DOWN);
      finish(context, run, APPENDED.failed);
    }
    context.flow.linkWaiters.release(lane);
  }

  /** The runs of a client that has gone on through another node would come twice and out of order. */
  #releaseIfStillHeld(connection: TopicConnection): void {
    const context = this.#context;
    let hasAnswer = false;
    openLine(context, connection).unshift({ orderUs: 0, maybeRelease: () => hasAnswer });
    afterHomeHasAnswered(context.peers, connection.session?.holding?.home, () => {
      hasAnswer = true;
      releaseLine(context, connection);
    });
  }

  #onException(run: LoggedRun, outcome: Appended): void {
    if (this.#doubtful.delete(run.ticket) && !isStored(outcome)) this.#settleUnlessStored(run, outcome);
    else this.#settle(run, outcome);
  }

  /** A client that is refused uses the packet identifier again. If a group has that, it would take the next message for a repetition. */
  #settleUnlessStored(run: LoggedRun, refusal: Appended): void {
    const onFound = (isFound: boolean): void => this.#settle(run, isFound ? APPENDED.durable : refusal);
    findRepeated(this.#context, run.sessionUid, packetIdOf(run.slab.bytes, run.offset), onFound);
  }

  #settle(run: LoggedRun, outcome: Appended): void {
    const context = this.#context;
    if (outcome === APPENDED.returned) {
      holdRun(context, run, 'returned', appendRun);
      return;
    }
    if (context.observers.live !== null && isStored(outcome)) tellAppended(context, run);
    finish(context, run, outcome);
  }

  #ask(run: LoggedRun, isDoubtful: boolean): void {
    const { runLinks } = this.#context;
    const { linkWaiters } = this.#context.flow;
    const connection = run.receipt?.connection ?? null;
    const leader = this.#ownerOf(run.target.group);
    const { rows, size, firstTicket } = this.#unanswered.add(leader, run);
    const at = (size - 1) * RUN_WORDS;
    if (isDoubtful) this.#doubtful.add(firstTicket + size - 1);
    if (runLinks.isLinked?.(leader) === false) this.#unsent.add(firstTicket + size - 1);
    rows.bytes = run.slab.bytes;
    const flows = run.note === null ? runLinks.append(leader, rows, at) : runLinks.append(leader, this.#addNote(rows, at, run.note), 0);
    rows.forgetFrames();
    if (run.note !== null) this.#withNote.forgetFrames();
    if (!flows && connection !== null) linkWaiters.hold(connection, leader);
  }

  /** Returns a copy of the row, whose frames are followed by the note. */
  #addNote({ words, bytes }: RunRows, at: number, note: RunNote): RunRows {
    const rows = this.#withNote;
    const offset = words[at + RUN_OFFSET];
    const length = words[at + RUN_LENGTH];
    rows.bytes = withNote(bytes.subarray(offset, offset + length), note);
    rows.words.set(words.subarray(at, at + RUN_WORDS));
    rows.words[RUN_OFFSET] = 0;
    rows.words[RUN_LENGTH] = rows.bytes.length;
    rows.words[RUN_FLAGS] |= (rows.bytes.length - length) << NOTE_LENGTH_SHIFT;
    return rows;
  }
}

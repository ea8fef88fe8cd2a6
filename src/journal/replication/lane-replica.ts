import { assert } from '../../base/assert.js';
import { decodeChange } from '../../raft/change-codec.js';
import { membersOf } from '../../raft/configuration-change.js';
import { decodeMark } from '../../raft/driver/snapshot-mark.js';
import type { ConfigurationState, Message, NodeId } from '../../raft/messages.js';
import { RaftNode } from '../../raft/raft-node.js';
import type { Ready } from '../../raft/ready.js';
import { type SegmentId, StoreError } from '../../storage/ports.js';
import { Applier } from './applier.js';
import { CopyGuard } from './copy-guard.js';
import { CopyRoom } from './copy-room.js';
import { Damage } from './damage.js';
import { Elections } from './elections.js';
import { FillOffers } from './fill-offers.js';
import type { Filler } from './filler.js';
import { GapError, GapWatch } from './gaps.js';
import type { LaneCopy } from './lane-copy.js';
import { Lead } from './lead.js';
import type { LogMark } from './log-record.js';
import { MessageOutbox } from './message-outbox.js';
import type { ReplicaHost, ReplicaNote } from './ports.js';
import { Pruner } from './pruner.js';
import { raftOptions } from './raft-options.js';
import type { ReplicaFiles } from './replica-files.js';
import type { ReplicaLog } from './replica-log.js';
import { RestWatch } from './rest-watch.js';
import { isSplitData } from './split-row.js';
import { Splitter } from './splitter.js';
import { trimLog } from './trim-log.js';
import { VoteGuard } from './vote-guard.js';
import { WriteWatch } from './write-watch.js';

/** Rounds of work in one turn. What is left waits for the next, so that the thread's other work goes on. */
const ROUNDS_MAX = 16;
const VOTING: ReadonlySet<Message['type']> = new Set(['vote', 'pre-vote', 'timeout-now']);

/*
  This node's copy of one lane, as a member of the lane's Raft group.

      the leader's journal --operations--> Raft core --entries--> Raft log on the disk, and the other copies
                                               |
                                               +--committed--> applier --> the lane's store
*/
export class LaneReplica {
  readonly copy: LaneCopy;
  readonly damage: Damage;
  readonly rest: RestWatch;
  readonly room: CopyRoom;
  readonly writes: WriteWatch = new WriteWatch();
  /** Null unless this node leads. */
  lead: Lead | null = null;
  readonly #host: ReplicaHost;
  readonly #log: ReplicaLog;
  readonly #node: RaftNode;
  readonly #applier: Applier;
  readonly #splitter: Splitter;
  readonly #fills: FillOffers;
  readonly #filler: Filler;
  readonly #pruner: Pruner;
  readonly #copyGuard: CopyGuard;
  readonly #gaps: GapWatch;
  readonly #elections: Elections;
  readonly #voteGuard: VoteGuard;
  readonly #outbox: MessageOutbox;
  /** The members as of the last committed entry that the core has handed out. */
  #configuration: ConfigurationState;
  /** Answers to the core that wait until the applier has room for more. */
  readonly #heldResponses: Message[] = [];
  #isScheduled = false;
  #isStopped = false;

  /** @throws StoreError if the copy does not fit its Raft log, or an operation in the log cannot be read. */
  constructor(host: ReplicaHost, { copy, log }: ReplicaFiles) {
    const { limits, loop, network, clock } = host;
    this.#host = host;
    this.copy = copy;
    this.#log = log;
    this.#log.onFault = (error) => this.#fail(error, 'log');
    this.#configuration = this.#log.configuration;
    this.#node = new RaftNode(raftOptions(host, this.#log));
    this.damage = new Damage(host.log);
    this.#gaps = new GapWatch(this.copy);
    // The plan counts too, because a log that was rolled back may not know of the other copies.
    const isOnlyCopy = [...membersOf(this.#configuration), ...host.placement().replicas].every((node) => node === host.self);
    this.#copyGuard = new CopyGuard(this.copy, this.#log, this.damage, isOnlyCopy);
    this.#splitter = new Splitter({
      lane: host.lane,
      copy: this.copy,
      stage: host.stage,
      isWhole: () => !this.damage.isBlocking || this.#isOnlyVoter,
    });
    this.#applier = new Applier(this.#splitter, limits, loop, {
      check: (operation, term) => {
        // A leader's own operations follow from its copy, and a known loss is repaired anyway.
        if (term !== this.lead?.term && !this.#isOnlyVoter && this.damage.lost.size === 0) this.#gaps.check(operation);
      },
      onApplied: (mark) => this.#onApplied(mark),
      onFault: (error, segment) => this.#onCopyFault(error, segment),
    });
    this.room = new CopyRoom(host, () => this.#configuration.voters);
    const shared = { host, copy, log, onFault: (error: StoreError) => this.#onCopyFault(error, null) };
    this.#fills = new FillOffers({
      ...shared,
      node: this.#node,
      splitter: this.#splitter,
      copyGuard: this.#copyGuard,
      room: this.room,
      guard: (work) => this.#guard(work),
    });
    this.#filler = this.#fills.filler;
    this.#pruner = new Pruner({
      ...shared,
      guard: this.#copyGuard,
      isQuiet: () => !(this.#isStopped || this.lead !== null || this.damage.isFound || this.#isCopyInUse),
      onRemoved: () => this.#gaps.onFill(),
    });
    this.rest = new RestWatch(this.#node);
    this.#elections = new Elections(host, this.#node);
    this.#voteGuard = new VoteGuard(host, this.#log, () => this.#configuration.voters);
    this.#outbox = new MessageOutbox(network, clock);
    this.#wantTurn();
  }

  /** Whether the copy was opened although its Raft log had lost records. */
  get hasLostLog(): boolean {
    return this.#log.hasLostRecords;
  }

  /** Only the replica writes to its Raft log until it has stopped. */
  get log(): ReplicaLog {
    return this.#log;
  }

  /** A copy that has forgotten entries which it once acknowledged could elect a leader that never had them. */
  get #mayVote(): boolean {
    return !this.#log.isEmpty && this.#node.commitIndex >= this.#log.votesFrom;
  }

  get #isOnlyVoter(): boolean {
    const { voters } = this.#configuration;
    return voters.length === 1 && voters[0] === this.#host.self;
  }

  get #isCopyInUse(): boolean {
    return this.#applier.isWriting || this.#filler.isRunning || this.#filler.isWriting;
  }

  receive(messages: readonly Message[]): void {
    this.#guard(() => {
      for (const message of messages) this.#step(message);
    });
  }

  onNote(from: NodeId, note: ReplicaNote): void {
    this.#guard(() => {
      if (note.kind === 'resigned') this.#forget(from);
      else if (note.kind === 'filled') {
        this.#filler.onAnswer(note.ticket, note.answer);
        this.#pruner.onAnswer(note.ticket, note.answer);
      } else
        this.#host.network.tell(from, {
          kind: 'filled',
          ticket: note.ticket,
          answer: this.lead?.answerFill(from, note) ?? { kind: 'refused' },
        });
    });
  }

  /** The link to a node's copy has ended, and what was sent last may be lost. */
  onUnreachable(node: NodeId): void {
    this.#guard(() => {
      this.#node.reportUnreachable(node);
      this.#outbox.expectProbe(node);
      this.#forget(node);
    });
  }

  /** Every 100 ms. */
  onTick(): void {
    this.#guard(() => {
      const { limits } = this.#host;
      if (this.#mayVote) this.#node.tick();
      if (this.#mayVote && this.#node.leader === 0) this.#voteGuard.announce(this.#node.term);
      this.#followRole();
      this.#watchLeader();
      this.writes.onTick(this.#applier.bytes > limits.unappliedBytesMax);
      this.lead?.onTick();
      this.#watchRoom();
      const isSettled =
        this.lead === null ? !this.#fills.isPending && !this.room.isOutOfRoom : this.lead.isServing && this.lead.followers.areSettled;
      this.rest.onTick(isSettled && this.#applier.isIdle && !this.damage.isFound && this.writes.pace !== 'late');
      if (!this.#isStopped) trimLog(this.#host, this.#log, this.copy, this.lead?.followers ?? null, this.room.isDiskLow);
    });
  }

  #watchRoom(): void {
    const node = this.#node;
    this.room.onTick();
    if (this.lead?.room.isBlocked(node.commitIndex, node.lastIndex) === true) {
      this.#host.log.warn('lane.blocked', 'this node gives up the lead of a lane, because most copies have no room for its last entries');
      this.#elections.abstain();
      node.stepDown();
    }
    const needsRoom = this.room.isOutOfRoom || this.#applier.isStalled;
    if (needsRoom && node.role === 'follower' && node.leader !== 0 && !this.#filler.isRunning) this.#pruner.maybeAsk(node.leader);
  }

  /** Stops the copy, voids its Raft log and sets its damaged segments aside. Opened again, it is filled. Its term and vote stay. */
  forget(done: () => void): void {
    this.stop();
    this.#log.votesFrom = Math.max(this.#log.votesFrom, this.#node.commitIndex);
    this.#log.onFault = done;
    this.#copyGuard.prepareRepair(done);
  }

  async close(): Promise<void> {
    this.stop();
    await this.#splitter.idle;
    await this.#log.close();
    await this.copy.store.close();
  }

  #onApplied(mark: LogMark): void {
    assert(mark.index <= this.#node.commitIndex, 'only committed entries are applied');
    assert(mark.index > this.#log.applied.index, 'the applied mark only advances');
    assert(!this.#filler.isWriting, 'a fill and the applier never write side by side');
    this.#log.applied = mark;
    if (this.lead !== null) this.#gaps.onLeader(this.lead.term, 0);
    if (this.lead?.term === mark.term) this.#copyGuard.onLeader(mark.index);
    for (const segment of this.#gaps.takeLost(mark)) this.damage.noteLost(segment);
    this.#copyGuard.takeInventory();
    this.#wantTurn();
  }

  /** Ends all work, and leaves the stores open. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#endLead();
    this.#filler.cancel();
    this.#applier.close();
  }

  #fail(error: StoreError, part: 'log' | 'copy'): void {
    if (this.#isStopped) return;
    this.stop();
    this.#host.onFault(error, part);
  }

  #onCopyFault(error: StoreError, segment: SegmentId | null): void {
    if (error.fault !== 'corrupt' || this.#isOnlyVoter) this.#fail(error, 'copy');
    else {
      if (error instanceof GapError) this.damage.noteLost(error.segment);
      else this.damage.note(segment);
      this.#node.stepDown();
      this.#wantTurn();
    }
  }

  /** Runs work that may read the Raft log, and has the core's answers dealt with soon. */
  #guard(work: () => void, wantsTurn = true): void {
    if (this.#isStopped) return;
    try {
      work();
      this.#followRole();
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      this.#fail(error, 'log');
    }
    if (wantsTurn) this.#wantTurn();
  }

  #step(message: Message): void {
    const { type, from, term, commit, snapshot } = message;
    if (VOTING.has(type) && !this.#mayVote) return;
    if (!this.#voteGuard.admits(message, this.#node.term)) return;
    const isCurrentAppend = type === 'append' && term >= this.#node.term;
    if (isCurrentAppend && !this.#isCopyInUse) this.#copyGuard.onLeader(commit);
    if (isCurrentAppend && !this.room.admits(message)) return;
    if (type === 'heartbeat-response' || message.isReject) this.#outbox.expectProbe(from);
    this.lead?.followers.onHeard(from);
    this.rest.onHeard(from);
    if (isCurrentAppend && !this.#filler.isRunning) this.#gaps.onLeader(term, commit);
    // A heartbeat names only entries that this copy has acknowledged. The core stops voting if they are gone, but forgets that at a restart.
    if (type === 'heartbeat' && !this.#log.isEmpty && commit > Math.max(this.#node.lastIndex, this.#log.votesFrom)) {
      this.#log.votesFrom = commit;
      this.#log.append([], () => {});
    }
    // The core must not hear of a snapshot before the lane's store has it.
    if (snapshot === null || snapshot.index <= this.#node.commitIndex) this.#node.step(message);
    else this.#fills.take(message);
  }

  #forget(node: NodeId): void {
    this.#fills.onLeaderGone(node);
    if (this.#node.leader === node) this.#node.forgetLeader();
    this.#watchLeader();
  }

  #watchLeader(): void {
    const node = this.#node;
    if (node.role !== 'leader') {
      if (this.#mayVote && this.#voteGuard.mayCampaign)
        this.#elections.maybeCampaign(this.#configuration, this.damage.isFound || this.#applier.isStalled);
    } else if (!this.#elections.hasMajority(this.#configuration)) {
      this.#host.log.warn(
        'lane.no-majority',
        "this node gives up the lead of a lane, because it cannot reach a majority of the lane's copies",
      );
      node.stepDown();
      this.#followRole();
    }
  }

  /** The lead ends before anything else is done, so that no journal writes in a term that is over. */
  #followRole(): void {
    const node = this.#node;
    if (this.lead !== null && (node.role !== 'leader' || node.term !== this.lead.term)) this.#endLead();
    if (this.lead !== null || node.role !== 'leader' || this.#isStopped) return;
    const { copy, damage } = this;
    assert(!this.#log.isEmpty, 'a copy without a Raft log is never elected');
    this.#host.log.info('lane.leading', 'this node was elected leader of a lane', { term: node.term });
    this.#voteGuard.onElected();
    this.lead = new Lead({
      host: this.#host,
      node,
      log: this.#log,
      copy,
      applier: this.#applier,
      damage,
      wantTurn: () => this.#wantTurn(),
    });
  }

  #endLead(): void {
    if (this.lead === null) return;
    this.lead.end();
    this.lead = null;
    const { self, network } = this.#host;
    this.#outbox.flush();
    for (const node of membersOf(this.#configuration)) if (node !== self) network.tell(node, { kind: 'resigned' });
  }

  #wantTurn(): void {
    if (this.#isScheduled || this.#isStopped) return;
    this.#isScheduled = true;
    this.#host.loop.soon(() => {
      this.#guard(() => this.#turn(), false);
      this.#isScheduled = false;
      if (this.#node.hasReady) this.#wantTurn();
    });
  }

  #turn(): void {
    const node = this.#node;
    // First, so that what the journal writes in answer leaves in this turn.
    this.lead?.advance();
    if (this.#applier.bytes <= this.#host.limits.unappliedBytesMax) this.#respond(this.#heldResponses.splice(0));
    for (let round = 0; round < ROUNDS_MAX && !this.#isStopped && node.hasReady; round += 1) this.#onReady(node.ready());
    if (this.#isStopped) return;
    this.#outbox.flush();
    if (this.#filler.isWriting) return;
    this.#applier.resume();
    // A fill and the applier never write side by side: an older row from the log would replace a newer one from the leader.
    if (this.#fills.maybeStart(this.#applier.isIdle && !this.damage.isFound)) this.#gaps.onFill();
  }

  #onReady({ messages, storageAppend, storageApply, mustSync }: Ready): void {
    const late: Message[] = [];
    for (const message of messages) {
      if (message.type === 'snapshot') this.lead?.followers.onFill(message.to, {});
      // A candidate that asks for votes in a term that it could forget may lead in that term twice.
      if (message.type === 'vote' && storageAppend !== null) late.push(message);
      // The followers of a leader that has resigned must not hear from it again.
      else if (this.lead?.followers.isWorthSending(message) ?? (message.type !== 'append' && message.type !== 'heartbeat'))
        this.#outbox.add(message);
    }
    if (storageAppend !== null) this.#store(storageAppend, mustSync, late);
    if (storageApply !== null) this.#apply(storageApply);
  }

  #store({ term, vote, commit, entries, snapshot, responses }: Message, mustSync: boolean, late: readonly Message[]): void {
    const log = this.#log;
    const done = (): void => this.#guard(() => this.#respond([...late, ...responses]));
    for (const { type, index, data } of entries) if (type === 'configuration' || isSplitData(data)) this.#outbox.expectChange(index);
    assert(term === 0 || term >= log.hardState.term, 'the stored term never decreases');
    assert(entries.length === 0 || snapshot !== null || entries[0].index > log.applied.index, 'an applied entry is never replaced');
    if (term > 0) log.hardState = { term, vote, commit };
    if (snapshot !== null) {
      this.#configuration = snapshot.configuration;
      log.reset(decodeMark(snapshot.data), done);
    } else if (mustSync) log.append(entries, this.writes.timed(done));
    else log.afterWrites(done);
  }

  #apply({ entries, responses }: Message): void {
    this.#fills.end();
    for (const { index, term, type, data } of entries) {
      if (type === 'configuration') {
        this.#configuration = this.#node.applyChange(decodeChange(data), index);
        // A node that starts again must know who is a member, because that decides whose votes it needs.
        this.#log.append([], () => {});
      }
      const operation = type === 'normal' && data.length > 0 ? this.#log.operationOf(index, term, data) : null;
      // An incomplete segment stays unsealed. A fill would take it for whole if the inventory were lost too.
      const isSkipped = operation?.kind === 'seal' && this.damage.lost.has(operation.segment) && !this.#isOnlyVoter;
      this.#applier.add({ index, term, configuration: this.#configuration }, isSkipped ? null : operation, data.length);
    }
    this.#followRole();
    if (this.#applier.bytes > this.#host.limits.unappliedBytesMax) this.#heldResponses.push(...responses);
    else this.#respond(responses);
  }

  #respond(responses: readonly Message[]): void {
    for (const response of responses) {
      if (response.to === this.#host.self) this.#node.step(response);
      else this.#outbox.add(response);
    }
    this.#followRole();
  }
}

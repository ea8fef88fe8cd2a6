import { assert } from '../../base/assert.js';
import { NO_BYTES } from '../../raft/make-message.js';
import type { NodeId } from '../../raft/messages.js';
import type { RaftNode } from '../../raft/raft-node.js';
import { type SegmentId, StoreError } from '../../storage/ports.js';
import type { Applier } from './applier.js';
import type { Damage } from './damage.js';
import { readPart } from './fill-source.js';
import { Followers } from './followers.js';
import type { LaneCopy } from './lane-copy.js';
import { LeaderStore } from './leader-store.js';
import { encodeLogMark } from './log-record.js';
import { MajorityRoom } from './majority-room.js';
import { nextMemberStep } from './member-steps.js';
import { encodeOperation } from './operation.js';
import type { FillAnswer, LaneServer, ReplicaHost, ReplicaNote } from './ports.js';
import type { ReplicaLog } from './replica-log.js';
import { readSplit, type SplitRow, splitInCluster, splitOperation } from './split-row.js';
import { nextSplitStep, pauseOf } from './split-steps.js';
import { Successors } from './successors.js';

/** Before a lane closes, it waits at most this long for acknowledgements and other answers. */
const DRAINING_MS_MAX = 1000;
/** Before a hand-over, requests that were sent get so long to arrive, and at most so long to be answered. */
const CLOSING_MS_MIN = 50;
const CLOSING_MS_MAX = 1000;
/** A hand-over that has not happened by then is given up. */
const TRANSFER_MS_MAX = 2000;
/** A lane without any data waits so long for its planned copies, so that a new cluster acknowledges nothing with one. */
const FIRST_COPIES_MS_MAX = 10_000;
/** A damaged leader that has found no successor in this time reports that, and then tries all voters again. */
const SUCCESSOR_MS_MAX = 10_000;
/** A new leader whose clock is disputed waits this long for more nodes to start and decide. */
const DISPUTE_MS_MAX = 10_000;
/** A journal that could not be opened for lack of room or descriptors is tried again after so long. */
const REOPEN_MS = 1000;

export interface LeadParts {
  readonly host: ReplicaHost;
  readonly node: RaftNode;
  readonly log: ReplicaLog;
  readonly copy: LaneCopy;
  readonly applier: Applier;
  readonly damage: Damage;
  /** The core has work. */
  wantTurn(): void;
}

interface Served {
  readonly store: LeaderStore;
  readonly server: LaneServer;
}

type Phase =
  /** The copy does not have all entries yet, or must not serve. */
  | { readonly kind: 'waiting' }
  | (Served & { readonly kind: 'serving' })
  /** The two steps before a planned end of the server. `to` is null if the lane closes for a split. */
  | (Served & { readonly kind: 'draining' | 'closing'; readonly to: NodeId | null })
  | { readonly kind: 'transferring'; readonly to: NodeId }
  | { readonly kind: 'ended' };

/** One term in which this node leads a lane: it has the lane served, moves copies towards the plan, and hands the lead over. */
export class Lead {
  readonly term: number;
  readonly followers: Followers;
  readonly room: MajorityRoom;
  readonly #parts: LeadParts;
  readonly #successors: Successors;
  readonly #beganMs: number;
  #phase: Phase = { kind: 'waiting' };
  #phaseMs: number;
  #notBeforeMs = 0;
  /** The copies that this leader has added and not filled yet. They have nothing that could repair its own. */
  readonly #newcomers = new Set<NodeId>();
  #hasReportedWait = false;
  /** The number of lanes for which the copy was last found ready to serve. */
  #laneCount = 0;

  constructor(parts: LeadParts) {
    this.#parts = parts;
    this.term = parts.node.term;
    this.followers = new Followers(parts.host, parts.node);
    this.room = new MajorityRoom(parts.host, () => this.followers.copies);
    this.#beganMs = parts.host.clock.monotonicMs();
    this.#phaseMs = this.#beganMs;
    this.#successors = new Successors(parts.host, this.followers, parts.damage);
    this.followers.look();
    parts.damage.tolerated.clear();
    this.#maybeWriteOff();
  }

  get isServing(): boolean {
    return this.#phase.kind === 'serving';
  }

  /** Whether the lead is moving, or could move now. */
  get mayHandOver(): boolean {
    return 'to' in this.#phase || this.#successors.best() !== null;
  }

  get #isSplitting(): boolean {
    const { first, planned } = this.#parts.host.laneCounts();
    return planned > first && planned !== this.#laneCount;
  }

  /** Ends the lane's server, which was made for fewer lanes. The lane is served again after its split. */
  stopServing(): void {
    if (!('store' in this.#phase)) return;
    this.#enter({ kind: 'waiting' });
    this.#parts.wantTurn();
  }

  /** More is committed or applied. Never called within a turn of the server. */
  advance(): void {
    const { node, log, host } = this.#parts;
    const phase = this.#phase;
    if ('store' in phase) phase.store.advance(node.commitIndex, log.applied.index, host.limits.unappliedBytesMax);
    else if (phase.kind === 'waiting' && log.applied.index === node.lastIndex) this.#maybeServe();
  }

  onTick(): void {
    if ('store' in this.#phase && this.#waitsForBetterClock()) this.#enter({ kind: 'waiting' });
    const phase = this.#phase;
    const elapsedMs = this.#parts.host.clock.monotonicMs() - this.#phaseMs;
    this.followers.look();
    for (const node of this.#newcomers) if (this.followers.hasEntries(node)) this.#newcomers.delete(node);
    if (phase.kind === 'draining') {
      if (phase.server.isDrained || elapsedMs >= DRAINING_MS_MAX) this.#close(phase, phase.to);
    } else if (phase.kind === 'closing') {
      if (elapsedMs < (phase.server.isQuiet ? CLOSING_MS_MIN : CLOSING_MS_MAX)) return;
      // If the successor has failed meanwhile, the next tick chooses again.
      if (phase.to === null || !this.#parts.host.network.isReachable(phase.to)) this.stopServing();
      else this.#transfer(phase.to);
    } else if (phase.kind === 'serving' && this.#isSplitting) {
      this.#drain(phase, null);
    } else if (phase.kind === 'transferring') {
      if (elapsedMs >= TRANSFER_MS_MAX) this.#giveUpTransfer(phase.to);
    } else {
      if (phase.kind === 'waiting' && this.#parts.damage.isBlocking) this.#onBlocked(elapsedMs);
      if (!this.#maybeHandOver()) this.advance();
    }
  }

  /** Answers a copy that is being filled. */
  answerFill(from: NodeId, note: Extract<ReplicaNote, { kind: 'fill' }>): FillAnswer {
    const split = this.#readSplit();
    if (split === null) return { kind: 'refused' };
    const { log, damage } = this.#parts;
    const content = this.#readForFill(from, note, split);
    const paused = damage.isFound ? undefined : pauseOf(split, log);
    return { ...content, lanes: split.to, paused, isTooSlow: this.followers.isTooSlow(from) };
  }

  #readForFill(from: NodeId, { request, copiedBytes, totalBytes }: Extract<ReplicaNote, { kind: 'fill' }>, split: SplitRow): FillAnswer {
    const { copy, log, node, host, damage } = this.#parts;
    if (damage.isBlocking) return { kind: 'refused' };
    if (request.kind !== 'manifest') {
      const answer = readPart({ copy, partBytes: host.limits.partBytes, onDamage: (segment) => this.#onDamage(segment) }, request);
      this.followers.onFill(from, { copiedBytes, totalBytes }, answer.kind === 'part' ? answer.part.length : 0);
      return answer;
    }
    if (request.isForPruning !== true) this.followers.onFill(from, { markIndex: log.applied.index });
    const segments = copy.list().map((listing) => [listing.id, copy.ownBytesOf(listing), listing.isSealed] as const);
    // A follower deletes segments that are not listed. It must keep its sealed copy of one that only this node has lost.
    for (const id of damage.segments) if (!copy.has(id)) segments.push([id, 0, false]);
    // A new leader does not know yet what is committed, but its log has all of it.
    const commit = log.termAt(node.commitIndex) === this.term ? node.commitIndex : node.lastIndex;
    // Until a split is complete, a copy needs the log groups of the new lanes too.
    const lanes = splitInCluster(split, host.laneCounts().first).from;
    const share = lanes === 0 ? undefined : ([host.lane, lanes] as const);
    return { kind: 'manifest', mark: encodeLogMark(log.applied), commit, segments, share };
  }

  end(): void {
    this.#enter({ kind: 'ended' });
  }

  #enter(next: Phase): void {
    const phase = this.#phase;
    this.#phase = next;
    this.#phaseMs = this.#parts.host.clock.monotonicMs();
    if (!('store' in phase) || 'store' in next) return;
    void phase.store.close();
    phase.server.end();
  }

  #maybeWriteOff(): void {
    const { host, damage } = this.#parts;
    if (this.followers.copies.every(({ node }) => node === host.self || this.#newcomers.has(node))) damage.writeOff();
  }

  /** Even with the operator's consent, damaged entries are skipped only after the other voters had the chance to serve. */
  #maybeAcceptLoss(waitedMs: number): void {
    const { host, damage } = this.#parts;
    if (!damage.isBlocking || damage.isTableDamaged || damage.lost.size > 0 || !host.acceptsLoss()) return;
    const hasUntriedVoter = this.followers.copies.some(
      ({ node, isVoter }) => isVoter && node !== host.self && !damage.successors.has(node),
    );
    if (hasUntriedVoter && waitedMs < SUCCESSOR_MS_MAX) return;
    damage.tolerate();
    host.log.error('lane.loss-accepted', 'a lane is served without its damaged entries, because cluster.accept_data_loss names it', {
      code: 'RMQ-1021',
      segments: [...damage.segments].join(', '),
    });
  }

  #onBlocked(waitedMs: number): void {
    const { host, damage } = this.#parts;
    this.#maybeWriteOff();
    this.#maybeAcceptLoss(waitedMs);
    if (!damage.isBlocking || waitedMs < SUCCESSOR_MS_MAX) return;
    damage.successors.clear();
    if (this.#hasReportedWait) return;
    this.#hasReportedWait = true;
    host.log.error(
      'lane.waiting',
      "a lane is not served, because its leader's copy is damaged and no other copy can take over; start the other nodes, " +
        'or run "robust-ctl cluster begin-anew" on a node with an intact copy' +
        (damage.isTableDamaged || damage.lost.size > 0 ? '' : '; to skip the damaged entries, add the lane to cluster.accept_data_loss'),
      { code: 'RMQ-1021' },
    );
  }

  /** @returns null if the table cannot be read. */
  #readSplit(): SplitRow | null {
    try {
      return readSplit(this.#parts.copy.store.table);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      if (error.fault === 'corrupt') this.#onDamage(null);
      return null;
    }
  }

  /** Takes the next step of a split. @returns true if none is left. */
  #advanceSplit(): boolean {
    const { host, node, wantTurn } = this.#parts;
    const counts = host.laneCounts();
    const row = this.#readSplit();
    const step = row === null ? 'wait' : nextSplitStep(host.lane, row, counts);
    if (step === 'serve') this.#laneCount = counts.planned;
    else if (step !== 'wait' && node.propose(encodeOperation(splitOperation(step))).kind === 'accepted') {
      if (step.from < step.to) host.log.info('lane.splitting', 'a lane is being split', { lanes: step.to });
      else host.log.info('lane.split', 'the new lanes of a split have leaders', { lanes: step.to });
      wantTurn();
    }
    return step === 'serve';
  }

  #maybeServe(): void {
    const { host, copy, damage, node, log, wantTurn } = this.#parts;
    const nowMs = host.clock.monotonicMs();
    if (damage.isBlocking || nowMs < this.#notBeforeMs || (host.network.isStopping(host.self) && this.mayHandOver)) return;
    if (!this.#advanceSplit()) return;
    if (this.#waitsForBetterClock()) return;
    const planned = host.placement().replicas.length;
    const lacksVoters = planned >= 3 && this.followers.copies.filter(({ isVoter }) => isVoter).length < planned;
    if (copy.isEmpty && lacksVoters && nowMs - this.#beganMs < FIRST_COPIES_MS_MAX) return;
    assert(node.term === this.term && log.applied.index === node.lastIndex, 'a leader serves only when its copy has its whole log');
    assert(log.termAt(log.applied.index) === this.term, 'a leader serves only after it has committed an entry of its own term');
    const store: LeaderStore = new LeaderStore(copy, {
      propose: (data) => {
        const outcome = node.propose(data);
        assert(outcome.kind === 'accepted', 'a lane is served only while its leader takes proposals');
        this.followers.writtenBytes += data.length;
        wantTurn();
        return outcome.index;
      },
      majorityFreeBytes: () => this.room.freeBytes,
      onDamage: (segment, extent) => {
        if (extent === 'all' && log.configuration.voters.length === 1 && !damage.writtenOff.has(segment)) damage.noteLost(segment);
        const isTolerated = this.#onDamage(segment);
        if (!isTolerated) void store.close();
        return isTolerated;
      },
    });
    try {
      this.#enter({ kind: 'serving', store, server: host.serve(store, (error) => this.#onOpened(store, error)) });
    } catch (error) {
      this.#onOpened(store, error);
      return;
    }
    this.#onOpened(store, null);
  }

  /** The server has read the store, or a part of it. @param error null unless that has failed. */
  #onOpened(store: LeaderStore, error: unknown): void {
    if (error !== null) {
      if (!(error instanceof StoreError)) throw error;
      if (error.fault === 'corrupt' && !store.isClosed) this.#onDamage(null);
      void store.close();
      this.#notBeforeMs = this.#parts.host.clock.monotonicMs() + REOPEN_MS;
    }
    if (store.isClosed && 'store' in this.#phase && this.#phase.store === store) this.#enter({ kind: 'waiting' });
  }

  /** @returns true if the damage is put up with. Otherwise the lane is not served any longer, so that no reader skips a record. */
  #onDamage(segment: SegmentId | null): boolean {
    const { damage, log, host } = this.#parts;
    damage.note(segment);
    this.#maybeWriteOff();
    this.#maybeAcceptLoss(0);
    if (!damage.isBlocking) return true;
    if ('store' in this.#phase) this.#enter({ kind: 'waiting' });
    if (damage.isTableDamaged && log.configuration.voters.length === 1)
      host.onFault(new StoreError('corrupt', 'the table of the only copy is damaged'), 'copy');
    return false;
  }

  /** Takes the next step towards the plan. @returns true if the lead begins to move. */
  #maybeHandOver(): boolean {
    const { host, node, damage, applier, wantTurn } = this.#parts;
    const { self, network } = host;
    const placement = host.placement();
    // The voters of a split are those of the new lanes, so they must keep their copies until it is complete.
    const step =
      this.#isSplitting && !damage.isBlocking
        ? null
        : nextMemberStep(self, this.followers.copies, placement, (other) => network.isReachable(other));
    const mustGo = network.isStopping(self) || damage.isBlocking || applier.isStalled || step?.kind === 'hand-over';
    const to = mustGo ? this.#successors.best() : this.#successors.better();
    if (to === null) {
      // A damaged leader must not remove or demote a copy, which may be the last intact one.
      if (step?.kind !== 'change' || (damage.isBlocking && (step.type === 'remove' || step.type === 'demote'))) return false;
      assert(step.node !== self, 'a leader never changes its own membership');
      const changes = [{ type: step.type === 'demote' ? 'add-learner' : step.type, node: step.node }];
      if (node.proposeChange({ transition: 'auto', changes, context: NO_BYTES }).kind !== 'accepted') return false;
      if (step.type === 'add-learner') this.#newcomers.add(step.node);
      host.log.info('lane.membership', 'the copies of a lane are changing', { change: step.type, copy: step.node });
      wantTurn();
      return false;
    }
    const phase = this.#phase;
    if (phase.kind === 'serving') this.#drain(phase, to);
    else this.#transfer(to);
    return true;
  }

  /** A closing lane gets no answers. Without draining, its successor would repeat the unacknowledged messages of shared queues. */
  #drain(served: Served, to: NodeId | null): void {
    served.server.beginDraining();
    if (served.server.isDrained) this.#close(served, to);
    else this.#enter({ ...served, kind: 'draining', to });
  }

  #close(served: Served, to: NodeId | null): void {
    this.#enter({ ...served, kind: 'closing', to });
    served.server.beginClosing();
  }

  /**
   * A leader with a wrong clock would delete sessions and records on all copies. It waits for a voter that can take over, and serves only
   * if there is none.
   */
  #waitsForBetterClock(): boolean {
    const { self, network, clock } = this.#parts.host;
    const fault = network.faultOf(self);
    if (fault !== 'clock-wrong' && fault !== 'clock-disputed') return false;
    const mayBeSettled =
      this.#phase.kind === 'waiting' && !network.knowsAllClocks() && clock.monotonicMs() - this.#beganMs < DISPUTE_MS_MAX;
    if (fault === 'clock-disputed' && !mayBeSettled) return false;
    return this.followers.copies.some(({ node, isVoter }) => isVoter && node !== self && network.faultOf(node) !== 'clock-wrong');
  }

  #transfer(to: NodeId): void {
    const { host, node, damage, wantTurn } = this.#parts;
    assert(to !== host.self, 'a lead is handed to another node');
    if (damage.isBlocking) damage.successors.add(to);
    host.log.info('lane.handing-over', 'the lead of a lane moves to another node', { to });
    this.#enter({ kind: 'transferring', to });
    node.transferLeadership(to);
    wantTurn();
  }

  #giveUpTransfer(to: NodeId): void {
    const { host, node, damage } = this.#parts;
    damage.successors.delete(to);
    node.transferLeadership(host.self);
    this.followers.distrust(to);
    this.#enter({ kind: 'waiting' });
    this.advance();
  }
}

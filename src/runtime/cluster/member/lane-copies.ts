import type { Logger } from '../../../base/logger.js';
import { finishNow, type Task } from '../../../base/task.js';
import { generationOfTerm } from '../../../journal/log/generation.js';
import { hasLane, shapeOfPlan } from '../../../journal/placement.js';
import { type CopyFacts, factsOf, isOutdated, recoverCopy } from '../../../journal/replication/forced-recovery.js';
import { LaneReplica } from '../../../journal/replication/lane-replica.js';
import { TableBehind } from '../../../journal/replication/table-check.js';
import type { WritePace } from '../../../journal/replication/write-watch.js';
import type { ScrubTarget } from '../../../journal/verify/scrub.js';
import { decodeMessages } from '../../../raft/codec/message-codec.js';
import type { NodeId } from '../../../raft/messages.js';
import { type SegmentStore, StoreError } from '../../../storage/ports.js';
import { WireViolation } from '../../../wire/violation.js';
import { readNote, type ThreadState } from './forms.js';
import { FRAME, type Frame } from './frames.js';
import { GenerationFence } from './generation-fence.js';
import { NewCopy } from './new-copy.js';
import { type OpenedCopy, openCopy } from './open-copy.js';
import { ReplicaHosts, type ReplicaHostsParts } from './replica-hosts.js';

/** A copy that could not be opened or written is opened again after so long. */
const REOPEN_MS = 1000;
/** A copy is deleted when its lane has done without it for so long. */
const UNWANTED_MS = 3000;
/** Nodes whose repairs become safe at the same moment begin them this far apart, so that each sees that the one before is out of sync. */
const REPAIR_STEP_MS = 3000;

export interface LaneCopiesParts extends ReplicaHostsParts {
  readonly threads: number;
  readonly log: Logger;
  isPlanConfirmed(): boolean;
  /** Called at each tick while this node's copy of a lane waits for its repair. */
  onDamaged(lane: number, why: string): void;
  /** What is on the disk is not known any more, so the node must end. */
  onFailed(): void;
}

interface Slot {
  readonly lane: number;
  readonly log: Logger;
  /** What `load` has read, until a replica takes it. */
  opened: OpenedCopy | null;
  replica: LaneReplica | null;
  /** The store of the replica's Raft log. */
  logStore: SegmentStore | null;
  /** Resolves when the stores of the last replica are closed; null if they are. */
  closing: Promise<void> | null;
  /** The lane is on this node's disk. */
  isStored: boolean;
  /** What cannot be read, and is set aside as soon as the other copies can do without it. */
  unreadable: 'log' | 'all' | null;
  /** The copy is of an earlier generation than its lane. It stays closed, unless a recovery chooses it. */
  outdated?: CopyFacts | undefined;
  /** Null for a lane that did not come from a split. */
  readonly newCopy: NewCopy | null;
  notBeforeMs: number;
  /** The disk has refused a write, so the copy counts as out of room until then. */
  fullUntilMs: number;
  wantedMs: number;
}

/** The copies of lanes that one thread keeps: it opens, repairs and deletes them, and carries their messages. */
export class LaneCopies {
  readonly #parts: LaneCopiesParts;
  readonly #fence: GenerationFence;
  readonly #slots = new Map<number, Slot>();
  readonly #hosts: ReplicaHosts;
  #isClosed = false;

  constructor(parts: LaneCopiesParts) {
    this.#parts = parts;
    this.#fence = new GenerationFence(parts);
    this.#hosts = new ReplicaHosts(parts);
    this.followPlan();
  }

  /** Checks and reads the stored copies. It must end before the first tick, which starts their replicas. */
  *load(): Task {
    const { disks, limits } = this.#parts;
    for (const slot of this.#slots.values()) {
      if (!slot.isStored) continue;
      if (disks.checkFiles !== undefined) yield* disks.checkFiles(slot.lane);
      slot.opened = yield* openCopy(disks, slot.lane, limits);
    }
  }

  /** Gives each lane of this thread a slot. A split adds lanes. */
  followPlan(): void {
    const { thread, threads, disks, clock, plan } = this.#parts;
    const { self, nodes, lanes, firstLanes } = plan();
    if (nodes.find(({ id }) => id === self)?.roles.includes('journal') !== true) return;
    for (let lane = thread; lane < lanes.length; lane += threads) {
      if (this.#slots.has(lane) || !hasLane(lane, shapeOfPlan(plan()))) continue;
      const log = this.#parts.log.child({ lane });
      const isStored = disks.has(lane);
      this.#slots.set(lane, {
        lane,
        log,
        opened: null,
        replica: null,
        logStore: null,
        closing: null,
        isStored,
        newCopy: lane < firstLanes ? null : new NewCopy(lane, disks.staged, clock),
        unreadable: null,
        notBeforeMs: 0,
        fullUntilMs: 0,
        wantedMs: clock.monotonicMs(),
      });
    }
  }

  /** Whether ticks may be left out; see `RestWatch`. */
  get areResting(): boolean {
    for (const { isStored, replica } of this.#slots.values()) if (isStored && replica?.rest.isResting !== true) return false;
    return true;
  }

  /** The copies that are open, by lane. */
  *replicas(): Generator<[lane: number, replica: LaneReplica]> {
    for (const { lane, replica } of this.#slots.values()) if (replica !== null) yield [lane, replica];
  }

  /** The conditions of the copies, as this thread announces them. */
  get conditions(): Pick<ThreadState, 'damaged' | 'outOfRoom' | 'fills'> {
    const nowMs = this.#parts.clock.monotonicMs();
    const lanesWith = (isMeant: (slot: Slot) => boolean): number[] => [...this.#slots.values()].filter(isMeant).map(({ lane }) => lane);
    return {
      damaged: lanesWith(({ replica }) => replica?.damage.isFound === true),
      outOfRoom: lanesWith(({ replica, fullUntilMs }) => replica?.room.isOutOfRoom === true || nowMs < fullUntilMs),
      fills: this.#hosts.fillRates.running,
    };
  }

  /** The worst pace among the open copies. */
  get writePace(): WritePace {
    let worst: WritePace = 'on-time';
    for (const { replica } of this.#slots.values()) {
      if (replica?.writes.pace === 'late') return 'late';
      if (replica?.writes.pace === 'was-late') worst = 'was-late';
    }
    return worst;
  }

  replicaOf(lane: number): LaneReplica | null {
    return this.#slots.get(lane)?.replica ?? null;
  }

  /** Describes the readable copies, for a recovery. @throws StoreError. */
  survey(): [lane: number, facts: CopyFacts][] {
    return [...this.#slots.values()].flatMap(({ lane, replica, outdated }): [number, CopyFacts][] => {
      const facts = replica === null ? outdated : factsOf(replica.copy, replica.log, replica.damage);
      return facts === undefined ? [] : [[lane, facts]];
    });
  }

  /** The stores of the open copies. */
  scrubTargets(): ScrubTarget[] {
    return [...this.#slots.values()].flatMap((slot): ScrubTarget[] => {
      const { lane, replica, logStore } = slot;
      if (replica === null || logStore === null) return [];
      const shared = { subject: `lane ${lane}`, repairDelayMs: () => this.#repairDelayMs(slot) };
      return [
        { ...shared, store: replica.copy.store, repair: (segment) => replica.damage.note(segment) },
        { ...shared, store: logStore, repair: (_, why) => this.#onFault(slot, new StoreError('corrupt', why), 'log') },
      ];
    });
  }

  /** Every 100 ms. */
  onTick(): void {
    for (const slot of this.#slots.values()) {
      this.#maybeAdopt(slot, !this.#parts.directory.lanes.has(slot.lane));
      if (slot.isStored) this.#maybeOpen(slot);
      this.#closeIfOutdated(slot);
      slot.replica?.onTick();
      if (slot.unreadable !== null || slot.replica?.damage.isFound === true)
        this.#parts.onDamaged(slot.lane, "this node's copy is incomplete or unreadable; the log has the details");
      if (slot.isStored && slot.closing === null && !this.#isClosed) this.#maybeDiscard(slot);
    }
  }

  /** @throws WireViolation. */
  onFrame(frame: Frame): void {
    const slot = this.#slots.get(frame.to);
    if (slot === undefined) return;
    if (frame.kind === FRAME.note) {
      slot.replica?.onNote(frame.node, readNote(frame));
      return;
    }
    const messages = decodeMessages(frame.bytes.subarray(frame.at, frame.end));
    const { self } = this.#parts.plan();
    if (messages.some(({ from, to }) => from !== frame.node || to !== self)) throw new WireViolation('a message of Raft names other nodes');
    const admitted = messages.filter((message) => this.#fence.admits(slot.lane, message));
    this.#closeIfOutdated(slot);
    // A copy begins when a leader has made this node a member.
    if (admitted.some(({ type }) => type === 'append' || type === 'heartbeat')) {
      slot.wantedMs = this.#parts.clock.monotonicMs();
      if (!slot.isStored) this.#maybeAdopt(slot, true);
      if (slot.isStored || slot.newCopy?.isExpected !== true) this.#maybeOpen(slot);
    }
    slot.replica?.receive(admitted);
  }

  /** A thread of another node cannot be reached any more. @param threads the number of shard threads of that node. */
  onThreadGone(node: NodeId, thread: number, threads: number): void {
    for (const [lane, replica] of this.replicas()) if (lane % threads === thread) replica.onUnreachable(node);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const slot of this.#slots.values()) this.#close(slot, () => {});
    await Promise.all([...this.#slots.values()].map(({ closing }) => closing));
  }

  #maybeAdopt(slot: Slot, isNeeded: boolean): void {
    if (slot.newCopy === null || slot.closing !== null || this.#isClosed) return;
    try {
      if (!slot.newCopy.adopt(slot.isStored, isNeeded)) return;
      slot.isStored = true;
      slot.log.info('lane.added', 'a split has given this node a copy of a new lane');
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      this.#onFault(slot, error, 'copy');
    }
  }

  #maybeOpen(slot: Slot): void {
    const { disks, clock, limits } = this.#parts;
    if (slot.replica !== null || slot.closing !== null || slot.unreadable !== null || this.#isClosed) return;
    if (clock.monotonicMs() < slot.notBeforeMs) return;
    if (slot.outdated !== undefined && !(slot.outdated.lastIndex > 0 && this.#fence.isChosen(slot.lane))) return;
    const opened = slot.opened ?? finishNow(openCopy(disks, slot.lane, limits));
    slot.opened = null;
    slot.isStored = true;
    const fail = (error: StoreError, part: 'log' | 'copy'): void => {
      this.#whenClosed(slot, opened.close(), () => {});
      this.#onFault(slot, error, part);
    };
    if ('error' in opened) {
      fail(opened.error, opened.part);
      return;
    }
    try {
      const host = this.#hosts.of(slot.lane, slot.log, (error, part) => this.#onFault(slot, error, part));
      slot.replica = new LaneReplica(host, opened.files);
      slot.logStore = opened.logStore;
      if (slot.replica.hasLostLog) this.#reportLostLog(slot);
      if (slot.outdated === undefined) this.#closeIfOutdated(slot);
      else this.#recover(slot, slot.replica);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      fail(error, error instanceof TableBehind ? 'copy' : 'log');
    }
  }

  #closeIfOutdated(slot: Slot): void {
    const { lane, replica } = slot;
    const generation = this.#fence.generationOf(lane);
    if (replica === null || generation === 0 || !isOutdated(replica.copy, replica.log, generation)) return;
    try {
      slot.outdated = factsOf(replica.copy, replica.log, replica.damage);
      this.#close(slot, () => {});
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      this.#onFault(slot, error, 'copy');
    }
  }

  /** @param replica has just been opened, so it has no write in flight. */
  #recover(slot: Slot, replica: LaneReplica): void {
    const generation = this.#fence.generationOf(slot.lane);
    replica.stop();
    slot.replica = null;
    slot.outdated = undefined;
    const recover = async (): Promise<void> => {
      try {
        const site = { lane: slot.lane, copy: replica.copy, stage: this.#parts.disks.staged.stage };
        await recoverCopy(site, replica.log, this.#parts.plan().self, generation);
        slot.log.warn('lane.recovered', "a lane continues from this node's copy; changes that only other copies had are lost", {
          generation,
        });
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        this.#onFault(slot, error, 'copy');
      }
      await replica.close();
    };
    this.#whenClosed(slot, recover(), () => {});
  }

  /** The files are kept, because they may have the only copy of the records that the recovery lost. */
  #setOutdatedAside(slot: Slot): void {
    const { disks } = this.#parts;
    slot.log.warn('lane.outdated', "this node's copy of a lane is set aside, because the lane was recovered from another copy");
    slot.isStored = false;
    slot.outdated = undefined;
    this.#close(slot, () => {
      disks.setAside(slot.lane, 'all');
      disks.remove(slot.lane, 'all'); // Only the version of its Raft log is left.
    });
  }

  #reportLostLog({ lane, log }: Slot): void {
    const why = "this node's copy has lost its Raft log, or the end of it";
    log.error('lane.damaged', `${why}; it will be filled again from another copy, if there is one`, { code: 'RMQ-1021' });
    this.#parts.onDamaged(lane, why);
  }

  #onFault(slot: Slot, { fault, message: why }: StoreError, part: 'log' | 'copy'): void {
    if (fault === 'corrupt') {
      slot.unreadable = part === 'log' ? 'log' : 'all';
      slot.log.error(
        'lane.damaged',
        "this node's copy of a lane cannot be read; it will be filled again from another copy, if there is one",
        {
          code: 'RMQ-1021',
          why,
        },
      );
    } else if (fault === 'disk-full' || fault === 'busy') {
      slot.log.error('lane.paused', "this node's copy of a lane cannot be written at present, and falls behind", { code: 'RMQ-1019', why });
    } else {
      slot.log.error('journal.failed', 'the journal cannot be written: nothing is acknowledged any more', { code: 'RMQ-1020', fault, why });
      this.#parts.onFailed();
    }
    slot.notBeforeMs = this.#parts.clock.monotonicMs() + REOPEN_MS;
    if (fault === 'disk-full') slot.fullUntilMs = slot.notBeforeMs + REOPEN_MS;
    this.#close(slot, () => {});
  }

  /** @returns null unless the lane can do without this copy: the other voters are in sync, and are a majority. */
  #repairDelayMs({ lane }: Slot): number | null {
    const { directory, plan, isStopping } = this.#parts;
    const { self } = plan();
    const { voters = [], inSync = [] } = directory.lanes.get(lane) ?? {};
    const others = voters.filter((node) => node !== self);
    if (isStopping() || 2 * others.length <= voters.length || !others.every((node) => inSync.includes(node))) return null;
    return others.filter((node) => node < self).length * REPAIR_STEP_MS;
  }

  /** Gives up a copy that is damaged or not wanted, but only while another node serves the lane. */
  #maybeDiscard(slot: Slot): void {
    const { lane, replica, unreadable } = slot;
    const { directory, disks, clock } = this.#parts;
    const { self, lanes } = this.#parts.plan();
    const nowMs = clock.monotonicMs();
    const leader = directory.lanes.get(lane);
    const isServedElsewhere = leader !== undefined && leader.node !== self && (replica?.lead ?? null) === null;
    if (!isServedElsewhere || lanes[lane].replicas.includes(self) || [...leader.voters, ...leader.learners].includes(self))
      slot.wantedMs = nowMs;
    if (!isServedElsewhere) return;
    if (slot.outdated !== undefined) {
      if (generationOfTerm(leader.term) === this.#fence.generationOf(lane)) this.#setOutdatedAside(slot);
      return;
    }
    replica?.damage.successors.delete(leader.node);
    if (nowMs - slot.wantedMs >= UNWANTED_MS) {
      slot.log.info('lane.removed', "this node's copy of a lane is deleted, because it has moved to other nodes");
      slot.isStored = false;
      slot.unreadable = null;
      this.#close(slot, () => disks.remove(lane, 'all'));
      return;
    }
    const isDamaged = unreadable !== null || replica?.damage.isFound === true;
    if (!isDamaged || !leader.voters.every((node) => node === self || leader.inSync.includes(node))) return;
    slot.log.warn('lane.repairing', "the damaged part of this node's copy of a lane is set aside, and filled again from the leader");
    slot.unreadable = null;
    if (replica === null || replica.damage.isTableDamaged) this.#close(slot, () => disks.setAside(lane, unreadable ?? 'all'));
    else {
      slot.replica = null;
      const forgotten = new Promise<void>((resolve) => replica.forget(resolve));
      this.#whenClosed(
        slot,
        forgotten.then(() => replica.close()),
        () => {},
      );
    }
  }

  /** @param then runs when the stores are closed. */
  #close(slot: Slot, then: () => void): void {
    const { replica, opened } = slot;
    slot.replica = null;
    slot.opened = null;
    if (slot.closing === null) this.#whenClosed(slot, (replica ?? opened)?.close() ?? Promise.resolve(), then);
  }

  #whenClosed(slot: Slot, closed: Promise<unknown>, then: () => void): void {
    slot.closing = closed.then(() => {
      try {
        then();
      } catch (error) {
        slot.log.error('lane.files', 'the files of a lane cannot be renamed', { code: 'RMQ-1018', error });
      }
      slot.closing = null;
    });
  }
}

import type { LogIndex, Message, NodeId } from '../../raft/messages.js';
import type { RaftNode } from '../../raft/raft-node.js';
import type { MemberStatus } from '../../raft/status.js';
import type { CopyStatus, ReplicaHost } from './ports.js';
import { OVERDUE_TICKS } from './rest-watch.js';

/** A copy that has answered no heartbeat for this number of ticks is not in sync, whatever it has. */
const SILENCE_TICKS_MAX = 25;
/** A copy that has asked for no part for so long is offered the fill again. */
const FILL_SILENCE_MS_MAX = 3000;
/** The speed of a fill is compared with that of its lane over this time. */
const FILL_WINDOW_MS = 10_000;
/** A copy that is out of room drops what it gets, so it is sent entries only this often. */
const OUT_OF_ROOM_PROBE_MS = 2000;

interface FillProgress {
  askedMs: number;
  copiedBytes: number;
  totalBytes: number;
  /** The mark of its latest manifest. It needs the log from there on. */
  markIndex: LogIndex;
  /** The start of the current window, `writtenBytes` at that time, and the size of the parts that were sent since then. */
  window: { readonly fromMs: number; readonly writtenBytes: number; sentBytes: number };
  isTooSlow: boolean;
}

/** What the leader of a lane knows of the copies, its own included. */
export class Followers {
  /** The status of each replica at the last call of `look`. */
  copies: readonly CopyStatus[] = [];
  /** The first entry that some copy still needs. */
  wantedFrom: LogIndex = 0;
  /** The same without the copies that cannot be reached. */
  wantedSoonFrom: LogIndex = 0;
  /** The size of the operations that were proposed in this term. */
  writtenBytes = 0;
  readonly #host: ReplicaHost;
  readonly #node: RaftNode;
  /** Silence is counted in ticks, as the interval of heartbeats is, because a resting copy gets fewer of them. */
  readonly #silentTicks = new Map<NodeId, number>();
  readonly #inSyncSinceMs = new Map<NodeId, number>();
  readonly #fills = new Map<NodeId, FillProgress>();
  /** The copies that were filled and have not reached the end of the log since. */
  readonly #catchingUp = new Set<NodeId>();
  readonly #probedMs = new Map<NodeId, number>();

  constructor(host: ReplicaHost, node: RaftNode) {
    this.#host = host;
    this.#node = node;
  }

  /** Whether a copy is being filled, or still replays what was written meanwhile. If the log were cut then, the fill would start again. */
  get needLongLog(): boolean {
    return this.#catchingUp.size > 0;
  }

  /** Whether all copies have every entry, and answer in time. */
  get areSettled(): boolean {
    return this.copies.every(
      ({ node, state, lagEntries }) => state === 'in-sync' && lagEntries === 0 && (this.#silentTicks.get(node) ?? 0) < OVERDUE_TICKS,
    );
  }

  onHeard(node: NodeId): void {
    this.#silentTicks.set(node, 0);
  }

  /** The node was offered a fill, or has asked for a part. */
  onFill(node: NodeId, progress: Partial<Pick<FillProgress, 'copiedBytes' | 'totalBytes' | 'markIndex'>>, sentBytes = 0): void {
    const askedMs = this.#host.clock.monotonicMs();
    const known = this.#fills.get(node) ?? {
      copiedBytes: 0,
      totalBytes: 0,
      markIndex: Number.POSITIVE_INFINITY,
      window: { fromMs: askedMs, writtenBytes: this.writtenBytes, sentBytes: 0 },
      isTooSlow: false,
    };
    known.window.sentBytes += sentBytes;
    this.#fills.set(node, { ...known, ...progress, askedMs });
  }

  isTooSlow(node: NodeId): boolean {
    return this.#fills.get(node)?.isTooSlow === true;
  }

  /** @returns false for an append that its receiver would only drop. */
  isWorthSending({ type, to, entries }: Message): boolean {
    if (type !== 'append' || entries.length === 0 || !this.#probedMs.has(to)) return true;
    const nowMs = this.#host.clock.monotonicMs();
    if (nowMs - (this.#probedMs.get(to) ?? 0) < OUT_OF_ROOM_PROBE_MS) return false;
    this.#probedMs.set(to, nowMs);
    return true;
  }

  /** Returns the milliseconds since the replica last came into sync, or -1 if it is not in sync. */
  inSyncMs(node: NodeId): number {
    const sinceMs = this.#inSyncSinceMs.get(node);
    return sinceMs === undefined ? -1 : this.#host.clock.monotonicMs() - sinceMs;
  }

  /** Whether the copy has acknowledged any entry to this leader. */
  hasEntries(node: NodeId): boolean {
    return this.#node.status().members.some((member) => member.node === node && member.match > 0);
  }

  /** The copy must prove again that it is in sync. */
  distrust(node: NodeId): void {
    this.#inSyncSinceMs.delete(node);
  }

  look(): void {
    for (const [node, ticks] of this.#silentTicks) this.#silentTicks.set(node, ticks + 1);
    const nowMs = this.#host.clock.monotonicMs();
    const { members, commit } = this.#node.status();
    for (const [node, fill] of this.#fills) {
      this.#maybeJudgeSpeed(fill, nowMs);
      const state = members.find((member) => member.node === node)?.state;
      const isSilent = nowMs - fill.askedMs > FILL_SILENCE_MS_MAX;
      if (state === undefined || state === 'replicate' || !this.#host.network.isReachable(node)) this.#fills.delete(node);
      if (state === 'snapshot' && (isSilent || !this.#fills.has(node))) this.#node.reportSnapshot(node, false);
    }
    this.copies = members.map((member) => this.#statusOf(member, commit));
    this.#updateCatchingUp();
    // Entries that are kept for a copy without room would only fill the other disks too. It is filled later.
    const wants = members.map(({ node, match }, at) =>
      this.copies[at].obstacle === 'no-room' ? commit + 1 : (this.#fills.get(node)?.markIndex ?? match) + 1,
    );
    this.wantedFrom = Math.min(...wants);
    this.wantedSoonFrom = Math.min(...wants.filter((_, at) => this.copies[at].state !== 'unreachable'));
    for (const { node, state, obstacle } of this.copies) {
      if (obstacle !== 'no-room') this.#probedMs.delete(node);
      else if (!this.#probedMs.has(node)) this.#probedMs.set(node, nowMs);
      if (state !== 'in-sync') this.#inSyncSinceMs.delete(node);
      else if (!this.#inSyncSinceMs.has(node)) this.#inSyncSinceMs.set(node, nowMs);
    }
  }

  #updateCatchingUp(): void {
    for (const node of this.#catchingUp) {
      const copy = this.copies.find((each) => each.node === node);
      if (copy === undefined || copy.state === 'unreachable' || copy.obstacle === 'no-room' || copy.lagEntries === 0)
        this.#catchingUp.delete(node);
    }
    for (const { node, state } of this.copies) if (state === 'filling') this.#catchingUp.add(node);
  }

  #maybeJudgeSpeed(fill: FillProgress, nowMs: number): void {
    const { fromMs, writtenBytes, sentBytes } = fill.window;
    if (nowMs - fromMs < FILL_WINDOW_MS) return;
    fill.isTooSlow = this.writtenBytes - writtenBytes > sentBytes;
    fill.window = { fromMs: nowMs, writtenBytes: this.writtenBytes, sentBytes: 0 };
  }

  #statusOf({ node, state, match, isLearner }: MemberStatus, commit: LogIndex): CopyStatus {
    const { self, network, limits, disks } = this.#host;
    const fill = this.#fills.get(node);
    const lagEntries = Math.max(0, commit - match);
    const isHeard = (this.#silentTicks.get(node) ?? Number.POSITIVE_INFINITY) <= SILENCE_TICKS_MAX;
    const isInSync = node === self || (state === 'replicate' && isHeard && lagEntries <= limits.lagEntriesMax);
    const isOutOfRoom = node !== self && disks.isOutOfRoom(node);
    const reachableState = isOutOfRoom ? 'behind' : fill !== undefined ? 'filling' : isInSync ? 'in-sync' : 'behind';
    const obstacle = isOutOfRoom ? 'no-room' : fill?.isTooSlow === true ? 'too-slow' : null;
    return {
      node,
      isVoter: !isLearner,
      state: node === self || network.isReachable(node) ? reachableState : 'unreachable',
      lagEntries,
      copiedBytes: fill?.copiedBytes ?? 0,
      totalBytes: fill?.totalBytes ?? 0,
      ...(obstacle === null ? {} : { obstacle }),
    };
  }
}

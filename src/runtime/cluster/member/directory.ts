import { frontNumber } from '../../../base/shard-numbers.js';
import type { ShardId } from '../../../broker/core/model.js';
import { generationOfTerm } from '../../../journal/log/generation.js';
import { hasLane, isLaterLayout, type LaneLayout, laneCountAt } from '../../../journal/placement.js';
import type { NodeId } from '../../../raft/messages.js';
import type { ClusterPlan } from '../formation/ports.js';
import { ALL_THREADS } from '../hub/packet.js';
import type { Channel } from './channel.js';
import { type LaneAnnouncement, readState, type ThreadState } from './forms.js';
import { FRAME, type Frame, packValue } from './frames.js';
import type { NodeHealth } from './node-health.js';

/** Where one incarnation of a shard is. */
export interface ShardAddress {
  readonly node: NodeId;
  readonly thread: number;
  readonly incarnation: number;
  /** See `LaneAnnouncement`. */
  isClosing: boolean;
}

export interface DirectoryEvents {
  /** The state of this thread as it is now. */
  ownState(): ThreadState;
  /** A shard can be reached at another address, or with null at none. */
  onShard(shard: ShardId, address: ShardAddress | null): void;
  /** A thread has ended, or the link to its node has. */
  onThreadGone(node: NodeId, thread: number, state: ThreadState): void;
  onClock(stampUs: number): void;
  /** @param hasSplit selects the lanes that have lost log groups. Neither they nor their new lanes can be reached during the call. */
  onSplit(layout: LaneLayout, hasSplit: (lane: number) => boolean): void;
  readonly health: Pick<NodeHealth, 'onVitals' | 'onThreadGone'>;
}

/** A lane's announcement, and the thread that made it. */
export interface AnnouncedLane extends LaneAnnouncement {
  readonly node: NodeId;
  readonly thread: number;
}

/**
 * Which shards this thread can reach, and where. Each thread announces its own state to all others, in order with its frames, so a shard is
 * known before anything that it sends. Of two leaders of a lane, the one with the higher term counts, and the other never counts again.
 */
export class Directory {
  readonly shards: Map<ShardId, ShardAddress> = new Map();
  readonly lanes: Map<number, AnnouncedLane> = new Map();
  readonly #channel: Channel;
  #layout: LaneLayout;
  readonly #events: DirectoryEvents;
  /** By node and thread. */
  readonly #states = new Map<NodeId, Map<number, ThreadState>>();
  /** The latest announcement of each lane, also of one that has no leader now. */
  readonly #latest = new Map<number, LaneAnnouncement>();
  /** The generations that the plan names, by lane. */
  readonly #fences = new Map<number, number>();

  constructor(channel: Channel, layout: LaneLayout, events: DirectoryEvents) {
    this.#channel = channel;
    this.#layout = layout;
    this.#events = events;
  }

  get layout(): LaneLayout {
    return this.#layout;
  }

  /** Takes a later layout. The shard of a lane that has split no longer counts, because it claims log groups that it has lost. */
  advanceLayout(layout: LaneLayout): void {
    const before = this.#layout;
    if (!isLaterLayout(layout, before)) return;
    this.#layout = layout;
    this.#chooseLeaders();
    this.#events.onSplit(layout, (lane) => laneCountAt(lane, before) !== laneCountAt(lane, layout));
  }

  /** The states of a node's shard threads, by thread. */
  threadsOf(node: NodeId): [thread: number, state: ThreadState][] {
    return [...(this.#states.get(node) ?? [])].filter(([, { threads }]) => threads > 0);
  }

  /** The thread of a node that has its copy of a lane; -1 if that thread cannot be reached. */
  threadOfCopy(node: NodeId, lane: number): number {
    for (const [thread, { threads }] of this.#states.get(node) ?? []) if (lane % threads === thread) return thread;
    return -1;
  }

  /** The voters of a lane when it last had a leader; null if it has had none. */
  lastVotersOf(lane: number): readonly NodeId[] | null {
    return this.#latest.get(lane)?.voters ?? null;
  }

  /** The highest generation in which the lane has had a leader that served. */
  servedGenerationOf(lane: number): number {
    return generationOfTerm(this.#latest.get(lane)?.term ?? 0);
  }

  /** Leaders of earlier generations than these no longer count. */
  fence(recoveries: ClusterPlan['recoveries'] = []): void {
    const fresh = recoveries.filter(({ lane, generation }) => generation > (this.#fences.get(lane) ?? 0));
    for (const { lane, generation } of fresh) this.#fences.set(lane, generation);
    if (fresh.length > 0) this.#chooseLeaders();
  }

  /** Tells this thread's state to all threads of some nodes. */
  announce(nodes: readonly NodeId[] = this.#channel.nodes, thread: number = ALL_THREADS): void {
    const body = [packValue(this.#events.ownState())];
    for (const node of nodes) this.#channel.send(node, { thread, kind: FRAME.state, from: 0, to: 0, incarnation: 0, extra: 0 }, body);
  }

  onUnlinked(node: NodeId): void {
    const states = this.#states.get(node);
    this.#states.delete(node);
    for (const [thread, state] of states ?? []) this.#onThreadGone(node, thread, state);
    this.#chooseLeaders();
  }

  /** @throws WireViolation. */
  onState(frame: Frame): void {
    const { node, source: thread } = frame;
    const state = readState(frame);
    this.advanceLayout({ groupLanes: state.laneCount ?? 0, split: state.split });
    const states = this.#states.get(node) ?? new Map<number, ThreadState>();
    const before = states.get(thread);
    const isNew = before?.incarnation !== state.incarnation;
    this.#states.set(node, states);
    if (isNew && before !== undefined) this.#channel.onThreadReplaced(node, thread);
    // A thread that has just started has missed what this one announced. It must know this one before it gets anything else.
    if (isNew) this.announce([node], thread);
    if (isNew && before !== undefined) {
      states.delete(thread);
      this.#onThreadGone(node, thread, before);
    }
    states.set(thread, state);
    this.#events.onClock(state.clockUs);
    if (state.vitals !== undefined) this.#events.health.onVitals(node, thread, state.vitals);
    if (isNew && state.threads > 0)
      this.#set(frontNumber(node, thread), { node, thread, incarnation: state.incarnation, isClosing: false });
    if (state.lanes.length + (before?.lanes.length ?? 0) > 0) this.#chooseLeaders();
  }

  #onThreadGone(node: NodeId, thread: number, state: ThreadState): void {
    if (state.threads > 0) this.#set(frontNumber(node, thread), null);
    this.#events.health.onThreadGone(node, thread);
    this.#events.onThreadGone(node, thread, state);
  }

  #chooseLeaders(): void {
    const layout = this.#layout;
    this.lanes.clear();
    for (const [node, states] of this.#states)
      for (const [thread, { lanes, laneCount = layout.groupLanes, split }] of states)
        for (const announced of lanes) {
          const { lane, term } = announced;
          if (generationOfTerm(term) < (this.#fences.get(lane) ?? 0)) continue;
          if (laneCountAt(lane, { groupLanes: laneCount, split }) < laneCountAt(lane, layout) || !hasLane(lane, layout)) continue;
          if (term < (this.#latest.get(lane)?.term ?? 0)) continue;
          this.#latest.set(lane, announced);
          this.lanes.set(lane, { ...announced, node, thread });
        }
    for (let lane = 0; lane < layout.groupLanes; lane += 1) {
      const leader = this.lanes.get(lane);
      const known = this.shards.get(lane);
      if (leader === undefined) this.#set(lane, null);
      else if (known?.incarnation === leader.incarnation && known.node === leader.node) known.isClosing = leader.isClosing;
      else this.#set(lane, { node: leader.node, thread: leader.thread, incarnation: leader.incarnation, isClosing: leader.isClosing });
    }
  }

  #set(shard: ShardId, address: ShardAddress | null): void {
    if (address !== null) this.shards.set(shard, address);
    else if (!this.shards.delete(shard)) return;
    this.#events.onShard(shard, address);
  }
}

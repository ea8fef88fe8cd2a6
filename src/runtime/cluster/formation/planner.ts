import { assert } from '../../../base/assert.js';
import { hasLane, laneNumbersOf, type SplitProgress } from '../../../journal/placement.js';
import type { NodeId } from '../../../raft/messages.js';
import type { CopyReport, LaneReport } from '../member/ports.js';
import { balance } from './placement-balance.js';
import { cheapest, DraftHost, DraftLane, EMPTY_COPY_BYTES } from './placement-draft.js';
import { basisOf, hostsOf, type StoredPlacement } from './placement-record.js';
import type { LanePlacement, PlanNode } from './ports.js';

/*
  The next placement, as a pure function of the last one and of the state of the cluster. One node runs it and stores the result, so the
  algorithm can change without a feature level.

    1. repair    each lane gets its number of copies, on nodes that stay, in as many zones as possible, and a leader that is well
    2. balance   see placement-balance.ts
    3. begin     leads move at once; moves of copies wait in `next` until their new node has few fills in progress
*/

/** The number of moved copies that one node fills at a time. More would share its bandwidth, and hold the leaders' logs for longer. */
export const FILLS_PER_NODE_MAX = 4;

/** How unwelcome a copy or a lead is on a node. */
const RELUCTANCE: Readonly<Record<DraftHost['state'], number>> = { well: 0, away: 1, sick: 2, drained: 3, lost: 4 };

export interface PlannerFacts {
  readonly nodes: readonly PlanNode[];
  readonly groups: number;
  readonly replicas: number;
  /** Set during a split. The lanes that it has not made yet are not planned, but stay with the lanes that they will come from. */
  readonly split?: SplitProgress | undefined;
  /** Null for a lane without a leader. */
  reportOf(lane: number): LaneReport | null;
  /** The bytes that a node can still store; null if that is not known. */
  roomOf(node: NodeId): number | null;
}

export function planPlacement(placement: StoredPlacement, facts: PlannerFacts): StoredPlacement {
  const { hosts, lanes } = draftOf(placement, facts);
  const count = Math.min(facts.replicas, hosts.length);
  // Of two copies only the leader votes. With all leads on one node, a cluster of two survives the loss of the other.
  const isPair = hosts.length === 2 && count === 2;
  for (const lane of lanes) repairCopies(lane, hosts, count, facts.reportOf(lane.number) !== null);
  for (const host of hosts) if (host.state === 'sick' && facts.roomOf(host.id) === 0) relieveDisk(host, hosts, lanes);
  for (const lane of lanes) repairLeader(lane, isPair);
  if (!isPair) balance(hosts);
  for (const lane of lanes) assertPlaced(lane, count);

  const drafts = new Map(lanes.map((lane) => [lane.number, placementOfDraft(lane)]));
  const planned: StoredPlacement = {
    ...placement,
    basis: basisOf(facts.nodes, placement.lanes.length, facts.replicas),
    lanes: placement.lanes.map((current, number) => ({ ...current, next: drafts.get(number) ?? current })),
    pinned: lanes.filter(({ isPinned }) => isPinned).map(({ number }) => number),
    drained: placement.drained.filter((id) => facts.nodes.some((node) => node.id === id)),
  };
  return beginMoves(planned, facts);
}

/** Puts the waiting moves into force that may begin now. A change of the number of copies never waits. */
export function beginMoves(placement: StoredPlacement, { reportOf, split }: Pick<PlannerFacts, 'reportOf' | 'split'>): StoredPlacement {
  const fills = new Map<NodeId, number>();
  const countFills = (nodes: readonly NodeId[]): void => {
    for (const id of nodes) fills.set(id, (fills.get(id) ?? 0) + 1);
  };
  for (const [lane, { replicas }] of placement.lanes.entries()) {
    const filled = filledNodes(reportOf(lane)) ?? replicas;
    countFills(replicas.filter((id) => !filled.includes(id)));
  }
  const lanes = placement.lanes.map((current, lane) => {
    const { replicas, next } = current;
    if (next === undefined) return current;
    const added = next.replicas.filter((id) => !replicas.includes(id));
    const mustWait = added.some((id) => reportOf(lane) === null || (fills.get(id) ?? 0) >= FILLS_PER_NODE_MAX);
    if (mustWait && next.replicas.length === replicas.length) return current;
    countFills(added);
    return next;
  });
  return { ...placement, lanes: split === undefined ? lanes : followParents(lanes, split) };
}

function followParents(lanes: readonly LanePlacement[], split: SplitProgress): LanePlacement[] {
  return lanes.map((current, lane) => {
    const { replicas, leader } = lanes[lane % split.from];
    return hasLane(lane, { groupLanes: lanes.length, split }) ? current : { replicas, leader };
  });
}

function filledNodes(report: LaneReport | null): NodeId[] | null {
  return report?.copies.filter(({ isVoter, state }) => isVoter || state === 'in-sync').map(({ node }) => node) ?? null;
}

/** The draft begins where the waiting moves end, without the nodes that are leaving or gone. */
function draftOf(placement: StoredPlacement, facts: PlannerFacts): { hosts: DraftHost[]; lanes: DraftLane[] } {
  const hosts = hostsOf(facts.nodes).map((node) => {
    const state = placement.drained.includes(node.id) ? 'drained' : (placement.conditions[node.id] ?? 'well');
    return new DraftHost(node, state, facts.roomOf(node.id) ?? Number.POSITIVE_INFINITY);
  });
  const count = placement.lanes.length;
  const lanes = laneNumbersOf({ groupLanes: count, split: facts.split }).map((number) => {
    const current = placement.lanes[number];
    const { replicas, leader } = current.next ?? current;
    const report = facts.reportOf(number);
    // A lane weighs its log groups, and each step of load weighs as much as an idle lane.
    const weight = Math.ceil((facts.groups - number) / count) + (placement.loads[number] ?? 0) * Math.ceil(facts.groups / count);
    const lane = new DraftLane(number, weight, report?.bytes ?? 0, filledNodes(report) ?? current.replicas);
    for (const host of hosts.filter(({ id }) => replicas.includes(id))) {
      lane.add(host);
      // The bytes that a fill has already written are missing from the node's announced room.
      const begun = lane.filled.includes(host.id) ? undefined : report?.copies.find(({ node }) => node === host.id);
      if (begun !== undefined) host.roomBytes += EMPTY_COPY_BYTES + writtenBytesOf(begun, lane.bytes);
    }
    lane.setLeader(lane.hosts.find(({ id }) => id === leader) ?? null);
    lane.isPinned = placement.pinned.includes(number) && lane.hosts.length === replicas.length;
    return lane;
  });
  return { hosts, lanes };
}

/** The part of a lane that a new copy has on its disk. A fill that was resumed counts only the bytes that were missing then. */
function writtenBytesOf({ state, obstacle, copiedBytes, totalBytes }: CopyReport, laneBytes: number): number {
  const isReplayingLog = state === 'behind' && obstacle === undefined;
  if (isReplayingLog) return laneBytes;
  return totalBytes === 0 ? 0 : Math.max(0, laneBytes - (totalBytes - copiedBytes));
}

function assertPlaced(lane: DraftLane, count: number): void {
  const { hosts, leader } = lane;
  assert(hosts.length === count && new Set(hosts).size === count, 'each lane has its number of copies, on different nodes');
  assert(leader !== null && hosts.includes(leader), 'the planned leader of a lane has a copy of it');
  assert(
    hosts.every((host) => host.copies.has(lane) && host.leads.has(lane) === (host === leader)),
    'nodes and lanes agree about copies and leads',
  );
}

function placementOfDraft({ hosts, leader }: DraftLane): LanePlacement {
  assert(leader !== null, 'each lane has a planned leader');
  return { replicas: hosts.map(({ id }) => id).sort((left, right) => left - right), leader: leader.id };
}

/** @param hasLeader without a leader nothing can be copied, and the lane needs its lost nodes back. */
function repairCopies(lane: DraftLane, hosts: readonly DraftHost[], count: number, hasLeader: boolean): void {
  while (lane.hosts.length !== count) {
    const isShort = lane.hosts.length < count;
    const host = isShort ? bestNewHost(lane, hosts, null) : worstHost(lane);
    assert(host !== null, 'a lane has no more copies than there are nodes');
    if (isShort) lane.add(host);
    else lane.remove(host);
  }
  // Followers come first, so that the leader stays if two copies share a zone.
  for (const from of lane.hosts.toSorted((left, right) => Number(left === lane.leader) - Number(right === lane.leader))) {
    const isOnlyAndSick = from.state === 'sick' && count === 1 && !lane.isPinned;
    // The room of a node that has just joined is not known when its copies are planned.
    const lacksRoom = from.roomBytes < 0 && !lane.filled.includes(from.id);
    const mustGo = from.state === 'drained' || (from.state === 'lost' && hasLeader) || isOnlyAndSick || lacksRoom;
    if (!mustGo && (lane.isPinned || lane.copiesInZoneOf(from, from) === 0)) continue;
    const to = bestNewHost(lane, hosts, from);
    if (to?.accepts(lane) === true && (mustGo || lane.zoneCost(from, to) < 0)) lane.replace(from, to);
    else if (lacksRoom) giveUpMove(lane, hosts, from);
  }
}

/** Leaves a copy where it is now, because the node that it should move to has no room for it. That node deletes what it has copied. */
function giveUpMove(lane: DraftLane, hosts: readonly DraftHost[], target: DraftHost): void {
  const origin = hosts.find(({ id, state, copies }) => lane.filled.includes(id) && !copies.has(lane) && state !== 'lost');
  if (origin !== undefined) lane.replace(target, origin);
}

function bestNewHost(lane: DraftLane, hosts: readonly DraftHost[], replaced: DraftHost | null): DraftHost | null {
  return cheapest(
    hosts.filter(({ copies }) => !copies.has(lane)),
    (host) => [
      Number(!host.accepts(lane)),
      RELUCTANCE[host.state],
      lane.copiesInZoneOf(host, replaced),
      (host.copyLoad + lane.weight) / host.threads,
    ],
  );
}

function worstHost(lane: DraftLane): DraftHost | null {
  return cheapest(lane.hosts, (host) => [
    -RELUCTANCE[host.state],
    -lane.copiesInZoneOf(host, host),
    Number(host === lane.leader),
    -host.copyLoad / host.threads,
  ]);
}

/** Moves the largest possible copy off a full disk, unless an earlier one is still on its way out. */
function relieveDisk(full: DraftHost, hosts: readonly DraftHost[], lanes: readonly DraftLane[]): void {
  if (lanes.some((lane) => lane.filled.includes(full.id) && !full.copies.has(lane))) return;
  for (const lane of [...full.copies].sort((left, right) => right.bytes - left.bytes)) {
    const to = lane.isPinned || lane.bytes === 0 ? null : bestNewHost(lane, hosts, full);
    if (to?.accepts(lane) !== true || lane.zoneCost(full, to) > 0) continue;
    lane.replace(full, to);
    return;
  }
}

/** A node that is only away stays the planned leader. Elections cover for it, and its leads return with it. */
function repairLeader(lane: DraftLane, isPair: boolean): void {
  const { leader } = lane;
  if (leader?.state === 'drained') lane.isPinned = false;
  if (lane.isPinned || leader?.state === 'away') return;
  const costsOf = (host: DraftHost): number[] => [
    // A leader that runs is better than one that cannot be reached.
    Number(host.state === 'away' || host.state === 'lost'),
    RELUCTANCE[host.state],
    isPair ? host.id : Number(host !== leader),
    host.threadLeadLoads[host.threadOf(lane)],
    host.leadLoad / host.threads,
  ];
  lane.setLeader(cheapest(lane.hosts, costsOf));
}

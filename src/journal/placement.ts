import { blockLengthOf } from '../base/stream-ids.js';
import type { GroupId, StreamId } from './ports.js';

/*
  Where things are, the same on every shard. Only a split changes `groupLanes`:

    group    0 ..            records on the disk                    of streams 1 ..
             0x4000 ..       records in memory                      of streams 0x4000_0000 ..
    lane     group mod `groupLanes`, or mod `split.from` if the lane with that number has not begun to split
    shard    lane mod shards
*/

export const MEMORY_STREAMS_FROM = 0x4000_0000;
const MEMORY_GROUPS_FROM = 0x4000;
const FORMER_GROUPS_FROM = 0x8000;

/** The lanes of a cluster split one after another, in the order of their numbers. */
export interface SplitProgress {
  /** The number of lanes before the split. */
  readonly from: number;
  /** The lanes below this number have begun to split. The others still have all their log groups, and their new lanes do not exist. */
  readonly begun: number;
}

/** The settings that assign each log group to a lane. */
export interface LaneLayout {
  /** Lanes that the groups of records are spread over. */
  readonly groupLanes: number;
  /** Set until the last lane of a cluster has begun to split. */
  readonly split?: SplitProgress | undefined;
}

export interface JournalShape extends LaneLayout {
  /** Groups of records on the disk, and as many in memory. */
  readonly groups: number;
  /** All lanes on the disk: also those of shards beyond the others. */
  readonly lanes: number;
}

/** The shape of a cluster's journal, where every lane has log groups. */
export function shapeOfLanes(groups: number, lanes: number): JournalShape {
  return { groups, groupLanes: lanes, lanes };
}

/** The shape that the plan of a cluster asks for. */
export function shapeOfPlan(plan: Pick<JournalShape, 'groups' | 'split'> & { readonly lanes: { readonly length: number } }): JournalShape {
  const shape = shapeOfLanes(plan.groups, plan.lanes.length);
  return plan.split === undefined ? shape : { ...shape, split: plan.split };
}

/** The number of lanes as the lane of this log group counts them. A lane has the number of its first group. */
export function laneCountAt(group: GroupId, { groupLanes, split }: LaneLayout): number {
  return split !== undefined && group % split.from >= split.begun ? split.from : groupLanes;
}

export function laneOfGroup(group: GroupId, layout: LaneLayout): number {
  const onDisk = group % MEMORY_GROUPS_FROM;
  return onDisk % laneCountAt(onDisk, layout);
}

export function hasLane(lane: number, layout: LaneLayout): boolean {
  return lane < laneCountAt(lane, layout);
}

/** The numbers of the lanes that have log groups, in rising order. They have gaps during a split. */
export function laneNumbersOf(layout: LaneLayout): number[] {
  return Array.from({ length: layout.groupLanes }, (_, lane) => lane).filter((lane) => hasLane(lane, layout));
}

export function lanesOfPlan(plan: Parameters<typeof shapeOfPlan>[0]): number[] {
  return laneNumbersOf(shapeOfPlan(plan));
}

/** Layouts only ever advance, so of any two one is the later. */
export function isLaterLayout(left: LaneLayout, right: LaneLayout): boolean {
  const progressOf = ({ split, groupLanes }: LaneLayout): number => split?.begun ?? groupLanes;
  return left.groupLanes === right.groupLanes ? progressOf(left) > progressOf(right) : left.groupLanes > right.groupLanes;
}

/** The log group of a partition. Consecutive partitions, or blocks of them (base/stream-ids.ts), are in consecutive groups. */
export function groupOf(stream: StreamId, partition: number, { groups }: JournalShape): GroupId {
  const block = Math.floor(partition / blockLengthOf(stream));
  const group = ((Math.imul(stream, 0x9e37_79b1) + block) >>> 0) % groups;
  return stream >= MEMORY_STREAMS_FROM ? MEMORY_GROUPS_FROM + group : group;
}

export function shardOf(group: GroupId, layout: LaneLayout, shardCount: number): number {
  return laneOfGroup(group, layout) % shardCount;
}

export function isMemoryGroup(group: GroupId): boolean {
  return group >= MEMORY_GROUPS_FROM && group < FORMER_GROUPS_FROM;
}

/** The group on the disk whose lane, and so whose shard, is also that of a group of records. */
export function durableSiblingOf(group: GroupId): GroupId {
  return isMemoryGroup(group) ? group - MEMORY_GROUPS_FROM : group;
}

/** The group in memory that shares the lane of a group on the disk. */
export function memorySiblingOf(group: GroupId): GroupId {
  return group + MEMORY_GROUPS_FROM;
}

/** Lanes on the disk that a shard has, its own first. */
export function lanesOf(shard: number, { lanes }: JournalShape, shardCount: number): number[] {
  return Array.from({ length: Math.max(lanes, shardCount) }, (_, lane) => lane).filter((lane) => lane % shardCount === shard);
}

/** The groups of a lane on the disk. Lanes that were added for later shards have none. */
export function groupsOfLane(lane: number, shape: JournalShape): GroupId[] {
  return Array.from({ length: shape.groups }, (_, id) => id).filter((id) => laneOfGroup(id, shape) === lane);
}

/** Up to format 8 each lane had a group for the sessions of its shard. Only the migration opens it, but old segments keep its entries. */
export function formerGroupOfLane(lane: number): GroupId {
  return FORMER_GROUPS_FROM + lane;
}

export function isFormerLaneGroup(group: GroupId): boolean {
  return group >= FORMER_GROUPS_FROM;
}

/** Whether the entries that a segment has of this group belong to the lane. */
export function isInLane(group: GroupId, lane: number, laneCount: number): boolean {
  return isFormerLaneGroup(group) ? group === formerGroupOfLane(lane) : group % laneCount === lane;
}

/** Groups of a shard whose records are in memory. */
export function memoryGroupsOf(shard: number, shape: JournalShape, shardCount: number): GroupId[] {
  return Array.from({ length: shape.groups }, (_, id) => MEMORY_GROUPS_FROM + id).filter((id) => shardOf(id, shape, shardCount) === shard);
}

/** All groups with records: those on the disk, and then those in memory. */
export function recordGroupsOf({ groups }: JournalShape): GroupId[] {
  return Array.from({ length: 2 * groups }, (_, at) => (at < groups ? at : MEMORY_GROUPS_FROM + at - groups));
}

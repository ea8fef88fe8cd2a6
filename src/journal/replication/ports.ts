import type { Clock } from '../../base/clock.js';
import type { EventLoop } from '../../base/event-loop.js';
import type { Logger } from '../../base/logger.js';
import type { Random } from '../../base/random.js';
import type { LogIndex, Message, NodeId } from '../../raft/messages.js';
import type { SegmentId, SegmentStore, StoreError } from '../../storage/ports.js';
import type { LeaderStore } from './leader-store.js';
import type { ReplicaLimits } from './limits.js';
import type { NodeFault } from './node-faults.js';

/** What a copy that is being filled asks the leader for. */
export type FillRequest =
  /** A request of pruner.ts is no sign of a running fill, or the leader would not repeat its offer. */
  | { readonly kind: 'manifest'; readonly isForPruning?: boolean | undefined }
  | EntriesRequest
  | { readonly kind: 'footers'; readonly segment: SegmentId }
  /** The rows of the table from a key on. */
  | { readonly kind: 'rows'; readonly from: Uint8Array };

/** Asks for the entries of a segment from a group and index on. */
export interface EntriesRequest {
  readonly kind: 'entries';
  readonly segment: SegmentId;
  readonly group: number;
  readonly index: number;
  /** `Manifest.share`. The entries of other lanes are left out. */
  readonly share?: LaneShare | undefined;
  /** Only these entries are wanted, in ascending order. */
  readonly only?: readonly (readonly [group: number, index: number])[] | undefined;
}

/** The log groups whose number is `lane` modulo `lanes`. */
export type LaneShare = readonly [lane: number, lanes: number];

export interface Manifest {
  readonly kind: 'manifest';
  /** The encoded mark up to which the listed store has applied the Raft log. */
  readonly mark: Uint8Array;
  readonly commit: LogIndex;
  readonly segments: readonly (readonly [id: SegmentId, bytes: number, isSealed: boolean])[];
  /** The log groups that a copy needs. Segments from before a split have others too. */
  readonly share?: LaneShare | undefined;
}

export interface SplitPause {
  /** `SplitRow.from`. */
  readonly from: number;
  /** The entry that began the split. */
  readonly index: LogIndex;
}

export type FillAnswer = FillContent & {
  /** `SplitRow.to` of the leader's copy. */
  readonly lanes?: number;
  /** Set while the lane and its members have not changed since the start of that split. */
  readonly paused?: SplitPause | undefined;
  /** The lane is written faster than this copy is filled. */
  readonly isTooSlow?: boolean | undefined;
};

type FillContent =
  | Manifest
  /** See operation.ts. A part without items is the last. */
  | { readonly kind: 'part'; readonly part: Uint8Array }
  /** The segment has been removed. */
  | { readonly kind: 'gone' }
  /** The node does not lead, or cannot read now. */
  | { readonly kind: 'refused' };

/** The messages between the replicas of a lane that are not Raft messages. */
export type ReplicaNote =
  /** The sender no longer leads, so its followers need not wait for it. */
  | { readonly kind: 'resigned' }
  | {
      readonly kind: 'fill';
      readonly ticket: number;
      readonly request: FillRequest;
      readonly copiedBytes: number;
      readonly totalBytes: number;
    }
  | { readonly kind: 'filled'; readonly ticket: number; readonly answer: FillAnswer };

/** The way from one copy of a lane to the others. What is sent arrives in order, unless `LaneReplica.onUnreachable` follows. */
export interface ReplicaNetwork {
  send(to: NodeId, messages: readonly Message[]): void;
  tell(to: NodeId, note: ReplicaNote): void;
  isReachable(node: NodeId): boolean;
  /** The node is shutting down, and wants no lead. */
  isStopping(node: NodeId): boolean;
  /** The node cannot reach some node with lanes, and another one reaches both. */
  isPartlyCutOff(node: NodeId): boolean;
  /** The node has found its copy of this lane damaged, and waits for the repair. */
  isDamaged(node: NodeId): boolean;
  /** The worst fault of the node's disk or clock; null if it has none. */
  faultOf(node: NodeId): NodeFault | null;
  /** Whether every journal node has told its time. */
  knowsAllClocks(): boolean;
}

/** The free space of the nodes, as one copy of a lane sees it. */
export interface ReplicaDisks {
  /** `journal.free_space_min` of this node. */
  reserveBytes(): number;
  /** The free space of this node's disk. @param comingBytes the size of a write that may follow. */
  ownFreeBytes(comingBytes: number): number;
  /** The free space that a node has announced; infinite if it has not. */
  announcedFreeBytes(node: NodeId): number;
  /** A cautious estimate of another node's free space. It is below `reserveBytes` while that node uses its own reserve. */
  usableBytes(node: NodeId): number;
  /** The node has announced that its copy of this lane lacks the room for what the leader sends. */
  isOutOfRoom(node: NodeId): boolean;
  /** False if the lane's leader has announced that the node's copy is not in sync. */
  mayBeInSync(node: NodeId): boolean;
}

/** Keeps the fills of a node within `cluster.copy_rate`. */
export interface FillPace {
  /** Charges `bytes` to the rate limit, and calls back when it allows the next part. @param isTooSlow see `FillAnswer`. */
  wait(bytes: number, isTooSlow: boolean, resume: () => void): void;
  /** The fill has ended. */
  end(): void;
}

/** Where the copies of a lane should be, and which of them should lead. */
export interface Placement {
  readonly replicas: readonly NodeId[];
  readonly leader: NodeId;
}

/** One copy of a lane, as its leader sees it. */
export interface CopyStatus {
  readonly node: NodeId;
  readonly isVoter: boolean;
  readonly state: 'in-sync' | 'behind' | 'filling' | 'unreachable';
  readonly lagEntries: number;
  readonly copiedBytes: number;
  readonly totalBytes: number;
  /** Why the copy does not catch up. */
  readonly obstacle?: CopyObstacle | undefined;
}

/** `no-room`: its disk is too full. `too-slow`: the lane is written faster than the copy is filled. */
export type CopyObstacle = 'no-room' | 'too-slow';

/** The journal and the broker that serve a lane while this node leads it. */
export interface LaneServer {
  /** The lane will close soon. The server begins no work that waits for answers, such as deliveries to shared subscriptions. */
  beginDraining(): void;
  /** The answers to such work have all come. */
  readonly isDrained: boolean;
  /** The lead is about to move. Others are told to send nothing more, and what has come is finished. */
  beginClosing(): void;
  /** Nothing that was written waits for its commit. */
  readonly isQuiet: boolean;
  /** The lead has ended. This may be called within one of the server's own turns. */
  end(): void;
}

/** The number of lanes in the cluster. */
export interface LaneCounts {
  /** When the cluster formed. */
  readonly first: number;
  /** The number of lanes that this lane should assume. It rises when the lane's turn to split has come. */
  readonly planned: number;
  /** Whether this thread has seen a leader serve the lane. */
  hasServed(lane: number): boolean;
}

/** Makes the stores of a new lane beside the others. After a crash they are whole or absent. Rejects with a StoreError. */
export type StageLane = (lane: number, write: (store: SegmentStore, logStore: SegmentStore) => Promise<void>) => Promise<void>;

/** What a copy of a lane needs of its thread. */
export interface ReplicaHost {
  readonly self: NodeId;
  readonly lane: number;
  readonly network: ReplicaNetwork;
  readonly limits: ReplicaLimits;
  readonly clock: Clock;
  readonly loop: EventLoop;
  readonly random: Random;
  readonly log: Logger;
  placement(): Placement;
  laneCounts(): LaneCounts;
  readonly stage: StageLane;
  /** Whether the operator allows the leader to skip damaged entries when no other copy can take over. */
  acceptsLoss(): boolean;
  readonly disks: ReplicaDisks;
  readonly pace: FillPace;
  /**
   * Opens the journal on the store, and calls its `begin`. @throws StoreError.
   * @param onLateEnd is called if the opening goes on after the return, when it has ended: with its error, or with null.
   */
  serve(store: LeaderStore, onLateEnd: (error: unknown) => void): LaneServer;
  /** The copy has stopped, and must be closed. @param part the store that failed. */
  onFault(error: StoreError, part: 'log' | 'copy'): void;
}

import type { Clock } from '../../../base/clock.js';
import type { EventLoop } from '../../../base/event-loop.js';
import type { Logger } from '../../../base/logger.js';
import type { Random } from '../../../base/random.js';
import { laneCountAt, shapeOfPlan } from '../../../journal/placement.js';
import type { LeaderStore } from '../../../journal/replication/leader-store.js';
import type { ReplicaLimits } from '../../../journal/replication/limits.js';
import type { LaneServer, ReplicaHost } from '../../../journal/replication/ports.js';
import { DiskView } from './disk-view.js';
import { FillRates } from './fill-rates.js';
import type { LaneDisks } from './lane-disks.js';
import { type NetworkParts, networkOf } from './replica-network.js';

export interface ReplicaHostsParts extends NetworkParts {
  readonly thread: number;
  readonly disks: LaneDisks;
  readonly limits: ReplicaLimits;
  readonly clock: Clock;
  readonly loop: EventLoop;
  readonly random: Random;
  /** Bytes per second that the node may pull; 0 for no limit. */
  copyRate(): number;
  /** `journal.free_space_min`. */
  reserveBytes(): number;
  /** Whether `cluster.accept_data_loss` names the lane. */
  acceptsLoss(lane: number): boolean;
  serve(lane: number, store: LeaderStore, onLateEnd: (error: unknown) => void): LaneServer;
}

/** Gives the copies of one thread what they need of it. They share its view of the disks, and its part of the node's copy rate. */
export class ReplicaHosts {
  readonly fillRates: FillRates;
  readonly #parts: ReplicaHostsParts;
  readonly #diskView: DiskView;

  constructor(parts: ReplicaHostsParts) {
    const { directory, disks, plan } = parts;
    this.#parts = parts;
    this.#diskView = new DiskView({ ...parts, measureFreeBytes: () => disks.freeBytes() });
    this.fillRates = new FillRates({
      ...parts,
      otherFills: () => directory.threadsOf(plan().self).flatMap(([thread, { fills = [] }]) => (thread === parts.thread ? [] : fills)),
    });
  }

  of(lane: number, log: Logger, onFault: ReplicaHost['onFault']): ReplicaHost {
    const { limits, clock, loop, random, plan, serve, disks, directory, acceptsLoss } = this.#parts;
    return {
      self: plan().self,
      lane,
      network: networkOf(lane, this.#parts),
      limits,
      clock,
      loop,
      random,
      log,
      placement: () => plan().lanes[lane],
      laneCounts: () => ({
        first: plan().firstLanes,
        planned: laneCountAt(lane, shapeOfPlan(plan())),
        hasServed: (other) => directory.lastVotersOf(other) !== null,
      }),
      stage: disks.staged.stage,
      acceptsLoss: () => acceptsLoss(lane),
      disks: this.#diskView.of(lane),
      pace: this.fillRates.of(lane),
      serve: (store, onLateEnd) => serve(lane, store, onLateEnd),
      onFault,
    };
  }
}

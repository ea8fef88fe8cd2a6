import { basename } from 'node:path';
import { ArrivalClock } from '../../../../src/base/arrival-clock.js';
import type { Clock } from '../../../../src/base/clock.js';
import { BrokerError } from '../../../../src/base/errors.js';
import { hasMergedBatches } from '../../../../src/journal/log/entry.js';
import { mergeBlocks } from '../../../../src/journal/merging/merge-blocks.js';
import type { GroupId } from '../../../../src/journal/ports.js';
import type { ReplicaLimits } from '../../../../src/journal/replication/limits.js';
import { LINK_LIMITS_DEFAULT } from '../../../../src/runtime/core/links/outbound-link.js';
import type { LoopTime } from '../../../../src/runtime/core/threads/busy-meter.js';
import type { Thread, ThreadEvents } from '../../../../src/runtime/core/threads/worker.js';
import type { ShardHandOver, ShardNotice, ShardOrder } from '../../../../src/runtime/serving/shard/orders.js';
import type { ShardPlatform } from '../../../../src/runtime/serving/shard/platform.js';
import type { Shard, ShardPort } from '../../../../src/runtime/serving/shard/shard.js';
import { startShard } from '../../../../src/runtime/serving/shard/thread.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { StoreError } from '../../../../src/storage/ports.js';
import { SimulatedPort } from '../cluster/network.js';
import { UnreadableDisk } from '../damage/files.js';
import { HISTORY_SEGMENT_BYTES_MAX } from '../replays/draw-history.js';
import { Actor, Channel } from '../scheduler.js';
import type { TieredWorld } from '../store/tiered-world.js';
import type { Doorbells } from './doorbells.js';
import { STORE_BYTES } from './finite-disk.js';
import { type DiskState, freeBytesOf, LaneStore } from './lane-store.js';
import { SimulatedTransport } from './network.js';
import { stagedLanesOf } from './staged-lanes.js';

/** The usual time that a thread takes to load, and that a message takes between two threads. */
const LOAD_MS = 20;
const LOAD_PAUSE_MS = 10;
const MERGE_MS = 3;
const HISTORY_ROUND_MS = 100;
const MESSAGE_MS = 1;
const EAGER_PAUSES = { socketsMin: 1, writeMsMin: 2 };

/** A short run fills Raft logs, so that a copy which was away for a second has to be filled. */
const SMALL_LIMITS: ReplicaLimits = {
  logSegmentBytes: 32 * 1024,
  logSegmentsMax: 3,
  logSegmentsWhileFilling: 16,
  cacheBytes: 8 * 1024,
  applyBytes: 4096,
  applyDelayMs: 50,
  unappliedBytesMax: 16 * 1024,
  partBytes: 4096,
  lagEntriesMax: 20,
  balanceAfterMs: 700,
  // The wait elects the longest log after a restart, which would hide bugs that acknowledge too early.
  voteWaitMs: 0,
};

/** What a thread finds in its process and on its machine. */
export interface Surroundings {
  /** Empty for a broker by itself. */
  readonly name: string;
  readonly main: Actor;
  readonly clock: Clock;
  readonly logSegmentBytes?: number | undefined;
  readonly voteWaitMs?: number | undefined;
  readonly doorbells: Doorbells;
  readonly disk: DiskState;
  /** What is on the disk, by the name of a lane's directory. */
  readonly lanes: Map<string, MemoryDisk>;
  /** Null if the broker has no remote store. */
  readonly tiered: Pick<TieredWorld, 'bucket' | 'watch'> | null;
}

/** One life of a shard's thread: the product's shard on a simulated platform. */
export class ShardThread implements Thread<ShardOrder> {
  readonly actor: Actor;
  transport: SimulatedTransport | null = null;
  readonly #events: ThreadEvents<ShardNotice>;
  readonly #orders: Channel;
  readonly #notices: Channel;
  readonly #stores: LaneStore[] = [];
  readonly #linkLimits = { ...LINK_LIMITS_DEFAULT };
  #linkFaults = 0;
  #takeOrder: (order: ShardOrder) => void = () => {};
  #shard: Shard | null = null;

  constructor(handOver: ShardHandOver, events: ThreadEvents<ShardNotice>, surroundings: Surroundings) {
    const actor = new Actor(surroundings.main.scheduler, `${surroundings.name}shard ${handOver.shard}`);
    this.actor = actor;
    this.#events = events;
    this.#orders = new Channel('main', actor, MESSAGE_MS);
    this.#notices = new Channel(actor.name, surroundings.main, MESSAGE_MS);
    actor.pause(actor.around(LOAD_MS));
    this.#orders.send(() => void this.#start(handOver, surroundings));
  }

  post(order: ShardOrder): void {
    this.#orders.send(() => this.#takeOrder(order));
  }

  terminate(): void {
    this.#exit(1);
  }

  loopTime(): LoopTime {
    return { idle: 0, active: 0 };
  }

  /** @returns whether this shard led the group, and could end the lead now. */
  endLead(group: GroupId): boolean {
    return this.actor.isAlive && this.#shard?.endLead(group) === true;
  }

  fillLinks(forMs: number): void {
    this.#linkLimits.runBytesMax = 0;
    this.#linkFaults += 1;
    this.actor.after(forMs, () => {
      this.#linkFaults -= 1;
      if (this.#linkFaults === 0) this.#linkLimits.runBytesMax = LINK_LIMITS_DEFAULT.runBytesMax;
    });
  }

  async #start(handOver: ShardHandOver, surroundings: Surroundings): Promise<void> {
    const port: ShardPort = {
      post: (notice) => {
        // Only a traced run has lines of this level. They bypass the channel, whose random delays would make it a different run.
        if (notice.kind === 'log' && notice.level === 'info') this.#events.onNotice(notice);
        else this.#notices.send(() => this.#events.onNotice(notice));
      },
      onOrder: (take) => {
        this.#takeOrder = take;
      },
    };
    try {
      this.#shard = await startShard(handOver, port, this.#platform(handOver, surroundings), this.actor.scheduler.protocolsOf(this.actor));
    } catch (error) {
      // A lane that needs a new segment cannot open on a full disk.
      if (error instanceof BrokerError && error.code === 'RMQ-1018' && surroundings.disk.space !== 'free') this.#exit(1);
      else this.actor.fail(error);
    }
  }

  #platform(
    { settings }: ShardHandOver,
    {
      clock,
      doorbells,
      disk,
      lanes,
      tiered,
      logSegmentBytes = SMALL_LIMITS.logSegmentBytes,
      voteWaitMs = SMALL_LIMITS.voteWaitMs,
    }: Surroundings,
  ): ShardPlatform {
    const { actor } = this;
    const open = (name: string): LaneStore => {
      const content = lanes.get(name) ?? new MemoryDisk();
      if (content instanceof UnreadableDisk) throw new StoreError('corrupt', `${name} cannot be read`);
      if (!lanes.has(name) && disk.finite !== undefined && disk.finite.freeBytes < STORE_BYTES)
        throw new StoreError('disk-full', `no room for ${name}`);
      lanes.set(name, content);
      const store = new LaneStore(content, disk, actor);
      if (name.startsWith('lane-'))
        store.onStored = (entries) => {
          tiered?.watch.onStored(entries);
          actor.scheduler.mergedEntries += entries.filter(({ bytes }) => hasMergedBatches(bytes)).length;
        };
      this.#stores.push(store);
      return store;
    };
    const remove = (lane: number, part: 'log' | 'all'): void => {
      lanes.delete(`raft-${lane}`);
      if (part === 'all') lanes.delete(`lane-${lane}`);
    };
    return {
      clock,
      random: actor.scheduler.randomFor(`${actor.name} product`),
      loop: actor,
      waits: doorbells.waitsOf(actor),
      linkLimits: this.#linkLimits,
      // Where sessions sleep at once, a lane also pauses after each step of its loading.
      loadPauseMs: settings.mqtt.sleep_after === 0 ? LOAD_PAUSE_MS : undefined,
      // Every second thread gathers deliveries after any write to a subscriber.
      pauseRules: actor.scheduler.randomFor(`${actor.name} pauses`).below(2) === 0 ? EAGER_PAUSES : undefined,
      ...(settings.journal.segment_bytes <= HISTORY_SEGMENT_BYTES_MAX && { savedOffsetsMin: 1, compactionRoundMs: HISTORY_ROUND_MS }),
      garbage: { look: () => {} },
      chooseTimeSlice: () => {},
      // Every third thread never has time to spare.
      spareShare: actor.scheduler.randomFor(`${actor.name} peak`).below(3) === 0 ? () => 0 : () => 1,
      openArrivals: (anchor) => new ArrivalClock(anchor, actor.scheduler, 0),
      openStore: ({ directory }) => open(basename(directory)),
      openMerger: () => ({ merge: (task) => new Promise((resolve) => actor.after(MERGE_MS, () => resolve(mergeBlocks(task)))) }),
      remote: tiered?.bucket.remoteOf(actor),
      connectRemote: () => {},
      openTransport: (options) => {
        this.transport = new SimulatedTransport(options, actor);
        return this.transport;
      },
      openBareTransport: (options) => new SimulatedTransport(options, actor),
      replicaLimits: { ...SMALL_LIMITS, logSegmentBytes, voteWaitMs },
      openLaneDisks: () => ({
        freeBytes: () => freeBytesOf(disk),
        has: (lane) => lanes.has(`lane-${lane}`),
        openCopy: (lane) => open(`lane-${lane}`),
        openLog: (lane) => open(`raft-${lane}`),
        openLogVersion: (lane) => ({
          version: disk.logVersions?.get(lane) ?? 0,
          write: (version) => void disk.logVersions?.set(lane, version),
          close: () => {},
        }),
        remove: (lane, part) => {
          disk.logVersions?.delete(lane);
          remove(lane, part);
        },
        setAside: remove,
        staged: stagedLanesOf(lanes, open),
      }),
      openHubPort: (port) => SimulatedPort.openOn(actor, port),
      exit: () => this.#exit(0),
    };
  }

  #exit(code: number): void {
    if (!this.actor.isAlive) return;
    this.actor.isAlive = false;
    for (const store of this.#stores) store.abandon();
    this.transport?.abandon();
    this.#notices.send(() => this.#events.onExit(code));
  }
}

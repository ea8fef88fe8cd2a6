import type { MessagePort } from 'node:worker_threads';
import { ArrivalClock, type ClockAnchor } from '../../../base/arrival-clock.js';
import { type Clock, SystemClock } from '../../../base/clock.js';
import { type EventLoop, SYSTEM_LOOP } from '../../../base/event-loop.js';
import type { Logger } from '../../../base/logger.js';
import { type Random, SystemRandom } from '../../../base/random.js';
import type { PauseRules } from '../../../broker/topics/gather/write-pause.js';
import type { Merger } from '../../../journal/merging/ports.js';
import { REPLICA_LIMITS, type ReplicaLimits } from '../../../journal/replication/limits.js';
import { type CellWaits, systemWaits } from '../../../ring/cell-waits.js';
import type { Settings } from '../../../settings/schema.js';
import { checkStoreFiles } from '../../../storage/lmdb/directory-check.js';
import type { LmdbStoreOptions } from '../../../storage/lmdb/store-options.js';
import { scrubTable } from '../../../storage/lmdb/store-scrub.js';
import type { RemoteStorage } from '../../../storage/objects/ports.js';
import type { SegmentStore } from '../../../storage/ports.js';
import { NativeTransport } from '../../../transport/native/native-transport.js';
import { NodeTransport, type NodeTransportOptions } from '../../../transport/node/node-transport.js';
import type { Transport } from '../../../transport/ports.js';
import { pipedPortOf } from '../../cluster/hub/piped-port.js';
import type { HubPort } from '../../cluster/hub/ports.js';
import { type LaneDisks, openLaneDisks } from '../../cluster/member/lane-disks.js';
import { openInventoriedStore } from '../../core/data-directory/segment-inventory.js';
import { LINK_LIMITS_DEFAULT, type LinkLimits } from '../../core/links/outbound-link.js';
import { GarbageWatch } from '../../core/threads/garbage-watch.js';
import { SpareCpu } from '../../core/threads/spare-cpu.js';
import { chooseTimeSlice } from '../../core/threads/time-slice.js';
import { RemoteLink } from '../storage/remote-link.js';
import { MergePool } from './merge-pool.js';
import type { ShardHandOver } from './orders.js';

/** Everything that a shard takes from its thread and its machine. The simulator in test/simulation/broker has the other implementation. */
export interface ShardPlatform {
  readonly clock: Clock;
  readonly random: Random;
  readonly loop: EventLoop;
  readonly waits: CellWaits;
  readonly linkLimits: LinkLimits;
  /** Makes a lane pause for this time after each step of its loading. The simulator sets it, because its work takes no time. */
  readonly loadPauseMs?: number | undefined;
  /** See `BrokerParts.pauseRules`. */
  readonly pauseRules?: PauseRules | undefined;
  /** See `LastValuePacing.savedOffsetsMin`. */
  readonly savedOffsetsMin?: number | undefined;
  /** See `ShardJournalOptions.compactionRoundMs`. */
  readonly compactionRoundMs?: number | undefined;
  readonly garbage: Pick<GarbageWatch, 'look'>;
  readonly chooseTimeSlice: typeof chooseTimeSlice;
  /** See `SpareCpu.share`. */
  readonly spareShare: () => number;
  openArrivals(anchor: ClockAnchor): ArrivalClock;
  /** Opens the store of one lane of a single node. @throws StoreError. */
  openStore(options: LmdbStoreOptions): SegmentStore;
  /** Checks the files of a store in steps before it is opened. A platform without files lacks it. */
  readonly checkStoreFiles?: typeof checkStoreFiles;
  /** Checks the table of a store that another thread has open. A platform without files lacks it. */
  readonly scrubTable?: typeof scrubTable;
  /** The mergers of all journals of the thread share one pool. */
  openMerger(log: Logger): Merger;
  /** Serves all journals of the thread. Undefined on a node without `storage.remote.url`. */
  readonly remote: RemoteStorage | undefined;
  /** Gives `remote` its port to the storage thread, or null when that thread has died. */
  connectRemote(port: MessagePort | null): void;
  openTransport(options: NodeTransportOptions): Transport;
  /** A transport that never gets a connection. */
  openBareTransport(options: NodeTransportOptions): Transport;
  /** The next three are used only by a member of a cluster. */
  readonly replicaLimits: ReplicaLimits;
  openLaneDisks(settings: Settings, log: Logger): LaneDisks;
  openHubPort(port: MessagePort): HubPort;
  /** Ends the thread without an error. */
  exit(): void;
}

/** The platform of the calling thread. */
export function systemPlatform({ transportKind, peers, settings }: ShardHandOver): ShardPlatform {
  const remote = settings.storage.remote.url === '' ? undefined : new RemoteLink();
  const merges = new MergePool();
  const spareCpu = new SpareCpu();
  const spareShare = (): number => spareCpu.share();
  return {
    clock: new SystemClock(),
    random: new SystemRandom(),
    loop: SYSTEM_LOOP,
    waits: systemWaits(),
    linkLimits: LINK_LIMITS_DEFAULT,
    garbage: new GarbageWatch(peers.length),
    chooseTimeSlice,
    spareShare,
    openArrivals: (anchor) => new ArrivalClock(anchor),
    openStore: openInventoriedStore,
    checkStoreFiles,
    scrubTable,
    openMerger: (log) => merges.mergerFor(log, spareShare),
    remote,
    connectRemote: (port) => remote?.connect(port),
    openTransport: (options) => (transportKind === 'native' ? NativeTransport.open(options) : NodeTransport.open(options)),
    openBareTransport: (options) => NodeTransport.open(options),
    replicaLimits: REPLICA_LIMITS,
    openLaneDisks,
    openHubPort: (port) => pipedPortOf(port, settings.grpc.tls.cert !== ''),
    exit: () => process.exit(0),
  };
}

import type { ClockAnchor } from '../../base/arrival-clock.js';
import type { Clock } from '../../base/clock.js';
import type { EventLoop } from '../../base/event-loop.js';
import type { Logger } from '../../base/logger.js';
import type { Random } from '../../base/random.js';
import type { ShardId } from '../../broker/model.js';
import type { JournalShape } from '../../journal/placement.js';
import type { Settings } from '../../settings/schema.js';
import type { AuditTrail } from '../audit/audit-trail.js';
import { brokerIdOf } from '../data-directory/broker-id.js';
import { Topology } from '../links/topology.js';
import { type Propose, StreamCatalogue } from '../operators/stream-catalogue.js';
import { memoryMaxBytes } from '../shard/memory-budgets.js';
import type { ShardHandOver } from '../shard/orders.js';
import type { SpawnShard } from '../shard/spawn.js';
import { ShardCounters } from '../threads/shard-counters.js';
import type { ThreadCells } from '../threads/thread-cells.js';
import { changeForClient } from './client-changes.js';
import { HeldOrders } from './held-orders.js';
import type { MetadataLink } from './metadata-link.js';
import { QuotaMemory } from './quota-memory.js';
import { StreamChangeQueue } from './stream-change-queue.js';
import { Supervisor } from './supervisor.js';
import { TenantStreams } from './tenant-streams.js';
import { untilShards } from './until-shards.js';

/** Clients have this long to take their last messages before they are cut off. */
const DRAIN_MS_MAX = 5000;
/** A shard that was told to end and does not is ended. */
const END_MS_MAX = 3000;

/** What the shards need of the metadata thread. */
export type ShardMetadata = Pick<MetadataLink, 'catalogue' | 'propose' | 'wantFull' | 'ready'>;

export interface ShardSetOptions {
  readonly settings: () => Settings;
  readonly transportKind: ShardHandOver['transportKind'];
  readonly cells: ThreadCells;
  readonly shape: JournalShape;
  readonly metadata: ShardMetadata;
  readonly listeners: () => Pick<ShardHandOver, 'listeners' | 'listenerCells' | 'tls'>;
  readonly audit: Pick<AuditTrail, 'onChanged'>;
  readonly spawn: SpawnShard;
  /** Silence after which a serving shard counts as hung. */
  readonly silenceMsMax?: number;
  readonly clock: Clock;
  readonly clockAnchor: ClockAnchor;
  readonly random: Random;
  readonly loop: EventLoop;
  readonly log: Logger;
}

/**
 * The shards of a node as the main thread sees them: their start, replacement and end, and the streams that they serve. It opens no socket and
 * starts no thread by itself, so the simulator runs the same code.
 */
export class ShardSet {
  /** A shard died. Its rings and its shared memory are ready for its successor. */
  onShardDown: (shard: ShardId) => void = () => {};
  readonly topology: Topology;
  readonly counters: ShardCounters;
  readonly quotas: QuotaMemory;
  readonly supervisor: Supervisor;
  readonly catalogue: StreamCatalogue;
  readonly tenantStreams: TenantStreams;
  /** Changes of the catalogue on their way to the shards. */
  readonly catalogueOrders: HeldOrders;
  readonly #options: ShardSetOptions;
  /** All shards of the process agree on it. */
  readonly #hashSeed: number;

  constructor(options: ShardSetOptions) {
    const { settings, cells, metadata, audit, random, log } = options;
    const propose: Propose = (commands) => metadata.propose(commands);
    this.#options = options;
    this.#hashSeed = random.nextU32() >>> 1;
    this.topology = new Topology(cells.shardCount, memoryMaxBytes(settings()));
    this.counters = new ShardCounters(cells.shardCount);
    this.quotas = new QuotaMemory(cells.shardCount);
    const supervisor = new Supervisor({
      ...options,
      topology: this.topology,
      handOver: (shard, replacesDead) => this.#handOver(shard, replacesDead),
    });
    this.supervisor = supervisor;
    this.catalogue = new StreamCatalogue(metadata.catalogue, propose, () => settings().journal);
    this.tenantStreams = new TenantStreams(metadata.catalogue, propose, log);
    this.catalogueOrders = new HeldOrders((order) => supervisor.postToAll(order));
    const streamChanges = new StreamChangeQueue(this.catalogue, propose, audit);
    supervisor.onChangeStream = (change, done) => streamChanges.add(change, done);
    supervisor.onChangeCatalogue = (changes, done) => void changeForClient(propose, audit, changes).then(done);
    supervisor.onShardDown = (shard) => {
      this.quotas.onShardDown(shard);
      this.counters.onShardDown(shard);
      this.onShardDown(shard);
    };
  }

  /** The metadata thread sent the whole catalogue. */
  onFull(chunks: readonly Uint8Array[]): void {
    this.catalogueOrders.tell({ kind: 'catalogue', chunks });
  }

  /** The metadata thread sent a change of the catalogue. */
  onDelta(delta: Uint8Array): void {
    this.catalogueOrders.tell({ kind: 'catalogue-change', delta });
  }

  /** Shards load while the metadata service finds its cluster; they open their logs when they have the catalogue. Resolves when all serve. */
  async start(): Promise<void> {
    const { supervisor } = this;
    const { metadata, settings, loop } = this.#options;
    let failure: unknown = null;
    supervisor.onFatal = (error) => {
      failure = error;
      supervisor.onChange();
    };
    supervisor.start();
    await metadata.ready();
    await this.catalogue.takeSettings(settings().streams);
    void this.tenantStreams.look();
    this.catalogueOrders.release();
    await untilShards(supervisor, () => supervisor.areAllServing || failure !== null, Number.POSITIVE_INFINITY, loop);
    if (failure !== null) throw failure;
  }

  /** Every 100 ms. */
  tick(): void {
    this.quotas.tick();
    this.supervisor.tick();
  }

  /** Tells clients, waits until they are gone or 5 s have passed, and ends the shards. */
  async stop(): Promise<void> {
    const { supervisor } = this;
    const { loop, log } = this.#options;
    supervisor.drain();
    await untilShards(supervisor, () => supervisor.areAllDrained, DRAIN_MS_MAX, loop);
    supervisor.stop();
    if (await untilShards(supervisor, () => supervisor.areAllEnded, END_MS_MAX, loop)) return;
    log.warn('shard.slow-end', 'a shard did not end when told and is ended');
    supervisor.terminateAll();
    await untilShards(supervisor, () => supervisor.areAllEnded, END_MS_MAX, loop);
  }

  /** What a shard starts with, by what is in force now. */
  #handOver(shard: ShardId, replacesDead: boolean): ShardHandOver {
    const { settings, transportKind, cells, shape, metadata, listeners, clockAnchor } = this.#options;
    if (replacesDead) metadata.wantFull(); // It waits for the catalogue; the others have it.
    return {
      shard,
      settings: settings(),
      transportKind,
      peers: this.topology.peersOf(shard),
      fromMain: this.topology.fromMainTo(shard),
      cells: cells.memory,
      ...this.counters.handOver(shard),
      ...listeners(),
      replacesDead,
      hashSeed: this.#hashSeed,
      clockAnchor,
      brokerId: brokerIdOf(settings()),
      quotas: this.quotas.memory,
      shape,
    };
  }
}

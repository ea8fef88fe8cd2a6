import type { MessagePort } from 'node:worker_threads';
import type { ClockAnchor } from '../../base/arrival-clock.js';
import type { Clock } from '../../base/clock.js';
import { describeError } from '../../base/errors.js';
import type { EventLoop } from '../../base/event-loop.js';
import { LEVEL_MIN } from '../../base/features.js';
import type { Logger } from '../../base/logger.js';
import type { Random } from '../../base/random.js';
import type { ShardId } from '../../broker/core/model.js';
import { type JournalShape, shapeOfPlan } from '../../journal/placement.js';
import { levelOf } from '../../metadata/feature-level.js';
import type { Settings } from '../../settings/schema.js';
import type { ClusterPlan, Formation, NodeMode, Propose } from '../cluster/formation/ports.js';
import { hubPortOf } from '../cluster/hub/message-port.js';
import { MAIN_THREAD } from '../cluster/hub/packet.js';
import type { Hub, HubPort } from '../cluster/hub/ports.js';
import { MainView } from '../cluster/member/main-view.js';
import type { AuditTrail } from '../core/audit/audit-trail.js';
import { brokerIdOf } from '../core/data-directory/broker-id.js';
import { Topology } from '../core/links/topology.js';
import { ShardCounters } from '../core/threads/shard-counters.js';
import type { ThreadCells } from '../core/threads/thread-cells.js';
import type { CatalogueChanges } from '../operations/operators/catalogue-changes.js';
import { logRouting } from '../operations/operators/routing-warnings.js';
import { StreamCatalogue } from '../operations/operators/stream-catalogue.js';
import { memoryMaxBytes } from '../serving/shard/memory-budgets.js';
import type { ShardHandOver, ShardOrder } from '../serving/shard/orders.js';
import type { SpawnShard } from '../serving/shard/spawn.js';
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

/** A member's start waits so long for the leaders of all lanes, so that clients which come right after it are not refused. */
const LANES_MS_MAX = 8000;
const LOOK_MS = 10;
const ALONE: NodeMode = { kind: 'alone' };

/** What the shards need of the metadata thread. */
export type ShardMetadata = Pick<MetadataLink, 'catalogue' | 'propose' | 'wantFull' | 'ready'>;

export interface ClusterParts {
  readonly formation: Formation;
  readonly hub: Hub<MessagePort>;
  /** The simulator's ports are no message ports. */
  readonly openHubPort?: (port: MessagePort) => HubPort;
}

export interface ShardSetOptions {
  readonly settings: () => Settings;
  readonly transportKind: ShardHandOver['transportKind'];
  readonly cells: ThreadCells;
  readonly shape: JournalShape;
  readonly metadata: ShardMetadata;
  readonly listeners: () => Pick<ShardHandOver, 'listeners' | 'listenerCells' | 'placeCells' | 'tls'>;
  readonly audit: Pick<AuditTrail, 'onChanged'>;
  readonly spawn: SpawnShard;
  /** Without it the node is a broker by itself. */
  readonly membership?: ClusterParts;
  /** Notes in the data directory that shards may store what this feature level has from now on. */
  readonly markLevel?: (level: number) => void;
  /** Brings the changes that clients ask for into force. Without it they are only proposed. */
  readonly changes?: () => Pick<CatalogueChanges, 'change' | 'confirm'>;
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
  /** A shard has died, or has ended for a change of the mode. Its rings and its shared memory are ready for its successor. */
  onShardDown: (shard: ShardId, hasDied: boolean) => void = () => {};
  readonly topology: Topology;
  readonly cluster: MainView;
  /** The shape that the shards use. */
  shape: JournalShape;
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
  /** The mode that the shards have been told; null while they have not. */
  #mode: NodeMode | null = null;
  /** Changes of the mode, one after another. */
  #following: Promise<void> = Promise.resolve();
  #isStopping = false;
  #markedLevel = 0;

  constructor(options: ShardSetOptions) {
    const { settings, cells, metadata, audit, random, log } = options;
    const propose: Propose = (commands) => metadata.propose(commands);
    this.#options = options;
    this.#hashSeed = random.nextU32() >>> 1;
    this.shape = options.shape;
    this.cluster = new MainView(options.clock, options.loop, random);
    this.topology = new Topology(cells.shardCount, memoryMaxBytes(settings()));
    this.counters = new ShardCounters(cells.shardCount);
    this.quotas = new QuotaMemory(cells.shardCount);
    const supervisor = new Supervisor({
      ...options,
      topology: this.topology,
      spawn: (handOver, events) => {
        const thread = options.spawn(handOver, events);
        this.#tellMode(handOver.shard, (order, ports) => thread.post(order, ports));
        return thread;
      },
      handOver: (shard, replacesDead) => this.#handOver(shard, replacesDead),
    });
    this.supervisor = supervisor;
    this.catalogue = new StreamCatalogue(
      metadata.catalogue,
      propose,
      () => settings().journal,
      () => settings().storage.remote.url,
    );
    this.tenantStreams = new TenantStreams(metadata.catalogue, propose, log);
    this.catalogueOrders = new HeldOrders((order) => supervisor.postToAll(order));
    // Changes of streams are made one after another, so the wait for a silent shard must come after the queue and not within it.
    const streamChanges = new StreamChangeQueue(this.catalogue, propose, audit);
    const confirm = async (): Promise<void> => await options.changes?.().confirm();
    const change: Propose = (commands) => options.changes?.().change(commands) ?? propose(commands);
    supervisor.onChangeStream = (request, done) => streamChanges.add(request, (answer) => void confirm().then(() => done(answer)));
    supervisor.onChangeCatalogue = (changes, done) => void changeForClient(change, audit, changes).then(done);
    supervisor.onShardDown = (shard, hasDied) => {
      this.quotas.onShardDown(shard);
      this.counters.onShardDown(shard);
      this.onShardDown(shard, hasDied);
    };
  }

  /** The metadata thread sent the whole catalogue. */
  onFull(chunks: readonly Uint8Array[], isConfirmed: boolean): void {
    this.#followLevel();
    this.catalogueOrders.tell({ kind: 'catalogue', chunks, isConfirmed });
  }

  /** The metadata thread sent a change of the catalogue. */
  onDelta(delta: Uint8Array): void {
    this.#followLevel();
    this.catalogueOrders.tell({ kind: 'catalogue-change', delta });
  }

  /**
   * Shards load while the metadata service finds its cluster; they open their logs when they have the catalogue. Resolves when all serve, or at
   * once if the node has to wait for its cluster.
   * @param prepareCatalogue runs when the catalogue is there, before any client is served.
   */
  async start(prepareCatalogue?: () => Promise<void>): Promise<void> {
    const { supervisor } = this;
    const { metadata, settings, membership, clock, loop } = this.#options;
    let failure: unknown = null;
    supervisor.onFatal = (error) => {
      failure = error;
    };
    supervisor.start();
    await metadata.ready();
    const before = this.catalogue.all;
    await this.catalogue.takeSettings(settings().streams);
    // No topic moves in a catalogue that this start has created.
    const isNew = (metadata.catalogue.reader.get('cluster', {})?.createdAtMs ?? 0) >= performance.timeOrigin;
    logRouting(this.#options.log, isNew ? [] : before, this.catalogue.all);
    if (prepareCatalogue !== undefined) await prepareCatalogue();
    void this.tenantStreams.look();
    // The loaded shards wait while a new cluster forms. In the mode `waiting` they would end, and have to load again.
    const beganMs = clock.monotonicMs();
    let formingMs = 0;
    while (settings().metadata.peers.length > 1 && membership?.formation.mode.kind === 'waiting' && formingMs < LANES_MS_MAX) {
      await new Promise<void>((resolve) => loop.after(LOOK_MS, resolve));
      formingMs = clock.monotonicMs() - beganMs;
    }
    if (membership !== undefined) {
      membership.formation.onChange = () => this.#follow();
      membership.hub.onReplaced = (address) => this.#onHubReplaced(membership, address);
    }
    this.#follow();
    await this.#following;
    const untilMs = clock.monotonicMs() + LANES_MS_MAX - formingMs;
    const isForming = (): boolean => this.#mode?.kind === 'waiting' && settings().metadata.peers.length > 1;
    while (
      (isForming() || (this.#mode?.kind === 'member' && !this.cluster.isAvailable)) &&
      failure === null &&
      clock.monotonicMs() < untilMs
    ) {
      await new Promise<void>((resolve) => loop.after(LOOK_MS, resolve));
      await this.#following;
    }
    if (failure !== null) throw failure;
  }

  /** Every 100 ms. */
  tick(): void {
    this.quotas.tick();
    this.supervisor.tick();
    this.cluster.onTick();
    this.#publishClockCorrection();
  }

  #publishClockCorrection(): void {
    const { cells, log } = this.#options;
    const { correctionMs } = this.cluster.clock;
    if (correctionMs !== 0 && cells.clockCorrectionMs === 0)
      log.warn('cluster.clock-corrected', "this machine's clock is wrong, so the node uses the cluster's time; synchronise the clock", {
        correctionMs,
      });
    cells.clockCorrectionMs = correctionMs;
  }

  /** Tells clients, waits up to 5 s until they are gone, their sessions are saved and the leads have moved, and ends the shards. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    this.supervisor.onChange();
    await this.#following;
    await this.#endShards();
  }

  #markLevel(): void {
    const { metadata, markLevel } = this.#options;
    const level = Math.max(LEVEL_MIN, levelOf(metadata.catalogue.reader));
    if (level <= this.#markedLevel) return;
    markLevel?.(level);
    this.#markedLevel = level;
  }

  /** The shards hear of a higher feature level only after this. A failure is no reason to end: the level keeps older versions out too. */
  #followLevel(): void {
    // A node that waits keeps its format, so that its former version can still open the directory.
    if (this.#mode !== null && this.#options.membership?.formation.mode.kind !== 'waiting') this.#tryToMarkLevel();
  }

  #tryToMarkLevel(): void {
    try {
      this.#markLevel();
    } catch (error) {
      this.#options.log.warn('journal.format-not-noted', `the new format of the data directory was not noted: ${describeError(error)}`);
    }
  }

  #follow(): void {
    this.#following = this.#following.then(() => this.#takeMode()).catch((error: unknown) => this.supervisor.becomeFatal(error));
  }

  /** A shard is of one mode for life. For another mode all of them end, and clients connect again. */
  async #takeMode(): Promise<void> {
    const { membership, log } = this.#options;
    const mode = membership?.formation.mode ?? ALONE;
    const before = this.#mode;
    if (this.#isStopping || this.supervisor.isFatal) return;
    if (
      before?.kind === 'member' &&
      mode.kind === 'member' &&
      before.plan.clusterId === mode.plan.clusterId &&
      before.plan.self === mode.plan.self
    ) {
      this.#mode = mode;
      this.cluster.takePlan(mode.plan);
      this.shape = shapeOfPlan(mode.plan);
      membership?.hub.takePlan(mode.plan);
      this.supervisor.postToAll({ kind: 'plan', plan: mode.plan });
      return;
    }
    if (before?.kind === mode.kind && mode.kind !== 'member') return;
    if (before !== null)
      log.info('cluster.mode', 'the place of this node in its cluster has changed', { from: before.kind, to: mode.kind });
    if (before !== null || mode.kind === 'waiting') await this.#endShards();
    if (mode.kind === 'waiting') {
      this.#mode = mode;
      this.catalogueOrders.release();
    } else await this.#beginShards(mode, before === null);
  }

  /** @param areLoaded the threads are there, and wait for the catalogue. */
  async #beginShards(mode: NodeMode, areLoaded: boolean): Promise<void> {
    const { supervisor } = this;
    const { membership, metadata, cells, loop } = this.#options;
    if (membership !== undefined) this.shape = await membership.formation.prepare(mode);
    this.#markedLevel = 0;
    // A member starts on a full disk too. The level of its cluster keeps older versions out.
    if (mode.kind === 'member') this.#tryToMarkLevel();
    else this.#markLevel();
    if (membership !== undefined && mode.kind === 'member') {
      membership.formation.publishLinkAddress(await membership.hub.start(mode.plan));
      this.#openView(membership, mode.plan);
    }
    this.#mode = mode;
    if (areLoaded) {
      for (let shard = 0; shard < cells.shardCount; shard += 1)
        this.#tellMode(shard, (order, ports) => supervisor.post(shard, order, ports));
      this.catalogueOrders.release();
    } else {
      supervisor.startAgain();
      metadata.wantFull();
    }
    await untilShards(supervisor, () => supervisor.areAllServing || supervisor.isFatal || this.#isStopping, Number.POSITIVE_INFINITY, loop);
  }

  async #endShards(): Promise<void> {
    const { supervisor } = this;
    const { loop, log, membership } = this.#options;
    supervisor.drain();
    await untilShards(supervisor, () => supervisor.areAllDrained, DRAIN_MS_MAX, loop);
    supervisor.stop();
    if (!(await untilShards(supervisor, () => supervisor.areAllEnded, END_MS_MAX, loop))) {
      log.warn('shard.slow-end', 'a shard did not end when told and is ended');
      supervisor.terminateAll();
      await untilShards(supervisor, () => supervisor.areAllEnded, END_MS_MAX, loop);
    }
    if (this.cluster.plan === null) return;
    this.cluster.close();
    await membership?.hub.stop();
  }

  #tellMode(shard: ShardId, post: (order: ShardOrder, ports: readonly MessagePort[]) => void): void {
    const mode = this.#mode;
    const hub = this.#options.membership?.hub;
    if (mode === null || hub === undefined) return;
    const membership = mode.kind === 'member' ? { plan: mode.plan, port: hub.openPort(shard) } : null;
    post({ kind: 'mode', shape: this.shape, membership }, membership === null ? [] : [membership.port]);
  }

  #openView({ hub, openHubPort = hubPortOf }: ClusterParts, plan: ClusterPlan): void {
    this.cluster.open(plan, openHubPort(hub.openPort(MAIN_THREAD)));
  }

  #onHubReplaced(membership: ClusterParts, address: string): void {
    const { plan } = this.cluster;
    if (plan === null) return;
    membership.formation.publishLinkAddress(address);
    this.#openView(membership, plan);
    for (let shard = 0; shard < this.#options.cells.shardCount; shard += 1) {
      const port = membership.hub.openPort(shard);
      this.supervisor.post(shard, { kind: 'hub', port }, [port]);
    }
  }

  /** What a shard starts with, by what is in force now. */
  #handOver(shard: ShardId, replacesDead: boolean): ShardHandOver {
    const { settings, transportKind, cells, metadata, listeners, clockAnchor } = this.#options;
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
      shape: this.shape,
    };
  }
}

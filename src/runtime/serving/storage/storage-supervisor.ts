import { join } from 'node:path';
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import type { Clock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';
import type { Logger } from '../../../base/logger.js';
import type { ShardId } from '../../../broker/core/model.js';
import type { CheckpointStatus } from '../../../journal/checkpoints/ports.js';
import type { RemoteStorage } from '../../../storage/objects/ports.js';
import type { ProbeResult } from '../../../storage/objects/probe.js';
import { SupervisedThread, type SupervisionRules, type ThreadExit } from '../../core/threads/supervised-thread.js';
import { ThreadCells } from '../../core/threads/thread-cells.js';
import type { CatalogueCheckpoints } from './catalogue-checkpoints.js';
import type { ClaimRequest } from './claim-record.js';
import type { AskCatalogue } from './claims.js';
import type { StorageConfig, StorageNotice, StorageOrder } from './orders.js';
import { RemoteLink } from './remote-link.js';
import type { AskOtherNodes } from './sharing.js';
import type { SpawnStorage } from './spawn.js';
import { firstStatus, type StorageStatus } from './status.js';

/** The thread reports each second. It writes its cache synchronously, which can take seconds on a busy disk. */
const RULES: SupervisionRules = {
  servingSilenceMsMax: 30_000,
  startingSilenceMsMax: 60_000,
  restartMs: [100, 200, 400, 800, 1600],
  stableMs: 60_000,
};
const STOP_MS_MAX = 1500;
const CACHE_FOLDER = 'remote-cache';

/** The remote store of this node, as the main thread uses it. */
export interface NodeStorage {
  readonly remote: RemoteStorage;
  readonly status: StorageStatus;
  /** The checkpoints of the catalogue. */
  readonly checkpoints?: { readonly status: CheckpointStatus | undefined } | null;
  /** Whether the store has an object. It rejects with an ObjectError. */
  has(name: string): Promise<boolean>;
  /** Tests what the store really does. It rejects with an ObjectError if the engine cannot be opened or the thread is replaced. */
  probe(): Promise<readonly ProbeResult[]>;
}

export interface StorageSupervisorOptions {
  readonly config: StorageConfig;
  readonly dataPath: string;
  /** Memory of ThreadCells. */
  readonly cells: SharedArrayBuffer;
  readonly spawn: SpawnStorage;
  /** Null while the node's cluster is not settled. */
  readonly clusterId: () => string | null;
  readonly askOtherNodes: AskOtherNodes;
  readonly askCatalogue: AskCatalogue;
  readonly isServing: (shard: ShardId) => boolean;
  /** Gives a shard its port, or null when the storage thread has died. */
  readonly connectShard: (shard: ShardId, port: MessagePort | null) => void;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Main's end of the storage thread. It replaces a thread that dies or hangs. Neither the start nor the stop of the node waits for the store. */
export class StorageSupervisor implements NodeStorage {
  readonly remote: RemoteLink = new RemoteLink();
  status: StorageStatus;
  /** Set once, after the start. */
  checkpoints: CatalogueCheckpoints | null = null;
  readonly #options: StorageSupervisorOptions;
  readonly #shards: readonly ShardId[];
  readonly #thread: SupervisedThread<StorageOrder, StorageNotice>;
  #config: StorageConfig;
  #clusterId: string | null = null;

  constructor(options: StorageSupervisorOptions) {
    const { config, dataPath, cells, clock, log } = options;
    this.#options = options;
    this.#config = config;
    this.#shards = Array.from({ length: new ThreadCells(cells).shardCount }, (_, shard) => shard);
    this.status = firstStatus(config.store.url);
    this.#thread = new SupervisedThread({
      name: 'storage',
      what: 'the storage thread',
      rules: RULES,
      clock,
      log,
      spawn: (events) => {
        const handOver = { config: this.#config, cacheDirectory: join(dataPath, CACHE_FOLDER), clusterId: this.#clusterId, cells };
        const thread = options.spawn(handOver, events);
        this.remote.connect(openPort(thread));
        for (const shard of this.#shards) if (options.isServing(shard)) options.connectShard(shard, openPort(thread));
        return thread;
      },
      onNotice: (notice) => {
        this.#thread.becomeServing();
        if (notice.kind === 'status') this.status = notice.status;
        else if (notice.kind === 'ask-other-nodes') void this.#askOtherNodes(notice.name);
        else if (notice.kind === 'claim-request') void this.#askCatalogue(notice.id, notice.request);
      },
      onExit: (exit) => this.#onExit(exit),
    });
    this.#thread.start();
  }

  probe(): Promise<readonly ProbeResult[]> {
    return this.remote.probe();
  }

  has(name: string): Promise<boolean> {
    return this.remote.has(name);
  }

  takeConfig(config: StorageConfig): void {
    this.#config = config;
    this.#thread.post({ kind: 'config', config });
  }

  onShardServing(shard: ShardId): void {
    this.#followCluster();
    if (this.#thread.isRunning) this.#options.connectShard(shard, openPort(this.#thread));
  }

  /** Ends the thread as a bug would. For tests. */
  failThread(): void {
    this.#thread.terminate();
  }

  /** Call it about every 100 ms. */
  tick(): void {
    this.#followCluster();
    this.#thread.tick();
    if (this.#clusterId !== null) this.checkpoints?.tick();
  }

  stop(): Promise<void> {
    this.checkpoints = null;
    this.remote.close();
    return this.#thread.stop({ kind: 'stop' }, STOP_MS_MAX);
  }

  async #askOtherNodes(name: string): Promise<void> {
    const sightings = await this.#options.askOtherNodes(name);
    this.#thread.post({ kind: 'sightings', name, sightings });
  }

  async #askCatalogue(id: string, request: ClaimRequest): Promise<void> {
    const answer = await this.#options.askCatalogue(request);
    this.#thread.post({ kind: 'claim-answer', id, answer });
  }

  #followCluster(): void {
    const clusterId = this.#options.clusterId();
    if (clusterId === this.#clusterId) return;
    this.#clusterId = clusterId;
    this.#thread.post({ kind: 'cluster', clusterId });
  }

  #onExit({ isExpected, exitCode, lastWords }: ThreadExit): BrokerError | null {
    if (isExpected) return null;
    this.remote.connect(null);
    for (const shard of this.#shards) this.#options.connectShard(shard, null);
    const lastFault = { fault: 'unavailable', message: 'the storage thread is restarting', atMs: this.#options.clock.nowMs() } as const;
    this.status = { ...this.status, state: 'failing', lastFault };
    return new BrokerError('RMQ-1041', `(exit code ${exitCode})`, { cause: lastWords });
  }
}

/** @returns the caller's end of a new port to the thread. */
function openPort(thread: { post(order: StorageOrder, ports: readonly MessagePort[]): void }): MessagePort {
  const { port1, port2 } = new MessageChannel();
  thread.post({ kind: 'caller', port: port1 }, [port1]);
  return port2;
}

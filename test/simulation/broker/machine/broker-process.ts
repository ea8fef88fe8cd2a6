import type { Clock } from '../../../../src/base/clock.js';
import { describeError } from '../../../../src/base/errors.js';
import { LOG_LEVELS, type LogFields, type Logger, SILENT_LOGGER } from '../../../../src/base/logger.js';
import type { JournalShape } from '../../../../src/journal/placement.js';
import { ListenerCells } from '../../../../src/runtime/core/threads/listener-cells.js';
import { ThreadCells } from '../../../../src/runtime/core/threads/thread-cells.js';
import { type ClusterParts, ShardSet } from '../../../../src/runtime/main/shard-set.js';
import { type ListenerDefinition, listenersOf } from '../../../../src/settings/listeners.js';
import type { Settings } from '../../../../src/settings/schema.js';
import { Actor, EPOCH_MS, type Scheduler } from '../scheduler.js';
import { Doorbells } from './doorbells.js';
import { MetadataThread, type StoredCatalogue } from './metadata.js';
import type { Endpoint, Link } from './network.js';
import { ShardThread, type Surroundings } from './shard-thread.js';

const TICK_MS = 100;
/** Longer than in the product, so that a shard can lose its sessions by silence and live to act on them. */
const SILENCE_MS_MAX = 60_000;

export type Protocol = ListenerDefinition['protocol'];

export interface ProcessOptions extends Pick<Surroundings, 'disk' | 'lanes' | 'tiered' | 'logSegmentBytes' | 'voteWaitMs'> {
  readonly scheduler: Scheduler;
  readonly settings: Settings;
  readonly shape: JournalShape;
  readonly catalogue: StoredCatalogue;
  /** The machine's clock, if it can differ from the true time. */
  readonly clock?: Clock;
  /** The process starts with this encoded catalogue, which no leader has confirmed. */
  readonly staleCatalogue?: readonly Uint8Array[] | null;
  /** The next three are those of a node of a cluster. The name goes before those of its threads. */
  readonly name?: string;
  readonly hearsCatalogue?: () => boolean;
  readonly membershipOf?: (main: Actor) => ClusterParts;
  /** The broker logged a warning or an error. */
  readonly onComplaint: (event: string, text: string) => void;
  /** The process gave up. */
  readonly onFatal: (error: unknown) => void;
}

/** One life of the broker's process. The product's `ShardSet` starts, replaces and stops its shards. */
export class BrokerProcess {
  readonly shards: ShardSet;
  /** The latest thread of each shard. */
  readonly threads: ShardThread[] = [];
  phase: 'starting' | 'serving' | 'stopping' | 'ended' = 'starting';
  readonly main: Actor;
  readonly #listeners: readonly ListenerDefinition[];

  constructor(options: ProcessOptions) {
    const {
      scheduler,
      settings,
      shape,
      disk,
      lanes,
      tiered,
      name = '',
      membershipOf,
      clock = scheduler,
      logSegmentBytes,
      voteWaitMs,
    } = options;
    const main = new Actor(scheduler, `${name}main`);
    const surroundings: Surroundings = { name, main, clock, logSegmentBytes, voteWaitMs, doorbells: new Doorbells(), disk, lanes, tiered };
    const metadata = new MetadataThread(options.catalogue, main, options.hearsCatalogue, options.staleCatalogue);
    const cells = ThreadCells.create(settings.runtime.shards);
    cells.logLevel = LOG_LEVELS.indexOf(scheduler.trace === null ? 'warn' : 'info');
    this.main = main;
    this.#listeners = listenersOf(settings).filter(({ kind }) => kind === 'tcp');
    const listeners = {
      listeners: this.#listeners.map((definition) => ({ definition, port: definition.port, descriptor: definition.tag, engine: null })),
      listenerCells: ListenerCells.create(cells.shardCount).memory,
      tls: new Map(),
    };
    this.shards = new ShardSet({
      settings: () => settings,
      transportKind: 'node',
      cells,
      shape,
      metadata,
      listeners: () => listeners,
      audit: { onChanged: () => {} },
      spawn: (handOver, events) => {
        this.threads[handOver.shard] = new ShardThread(handOver, events, surroundings);
        return this.threads[handOver.shard];
      },
      ...(membershipOf === undefined ? {} : { membership: membershipOf(main) }),
      silenceMsMax: SILENCE_MS_MAX,
      clock,
      clockAnchor: { epochUs: (EPOCH_MS + clock.nowMs() - scheduler.nowMs()) * 1000, monotonicUs: 0 },
      random: main.random,
      loop: main,
      log: complaintsTo(options.onComplaint, (line) => scheduler.trace?.(`${name}log ${line}`)),
    });
    metadata.onFull = (chunks, isConfirmed) => this.shards.onFull(chunks, isConfirmed);
    metadata.onDelta = (delta) => this.shards.onDelta(delta);
    main.every(TICK_MS, () => this.shards.tick());
    this.shards.start().then(() => {
      this.phase = 'serving';
      this.shards.supervisor.onFatal = options.onFatal;
    }, options.onFatal);
  }

  /** Connects to the first shard that serves, from the wanted one on. @returns null if none does, or if the start is not over. */
  dial(protocol: Protocol, wantedShard: number, endpoint: Endpoint): Link | null {
    const tag = this.#listeners.find((listener) => listener.protocol === protocol)?.tag;
    if (tag === undefined || this.phase !== 'serving') return null;
    for (let tried = 0; tried < this.threads.length; tried += 1) {
      const shard = (wantedShard + tried) % this.threads.length;
      const { actor, transport } = this.threads[shard];
      if (!actor.isAlive || transport === null || !this.shards.supervisor.isServing(shard)) continue;
      actor.scheduler.trace?.(`${endpoint.client.name} connects to ${actor.name}`);
      return transport.dial(tag, endpoint);
    }
    return null;
  }

  /** As on SIGTERM. */
  async stop(): Promise<void> {
    this.phase = 'stopping';
    await this.shards.stop();
    this.kill();
  }

  /** As on SIGKILL, or a power cut: what was not flushed may be lost. */
  kill(): void {
    this.phase = 'ended';
    this.main.isAlive = false;
    for (const thread of this.threads) thread.terminate();
  }
}

function complaintsTo(take: ProcessOptions['onComplaint'], trace: (line: string) => void): Logger {
  const info = (event: string, _sentence: string, fields: LogFields = {}): void => trace(`${event} ${JSON.stringify(fields)}`);
  const complain = (event: string, sentence: string, fields: LogFields = {}): void => {
    const details = JSON.stringify(fields, (_key, value: unknown) => (value instanceof Error ? describeError(value) : value));
    take(event, `${sentence} ${details}`);
  };
  const logger: Logger = { ...SILENT_LOGGER, info, warn: complain, error: complain, fatal: complain, child: () => logger };
  return logger;
}

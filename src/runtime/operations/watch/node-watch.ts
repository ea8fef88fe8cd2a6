import type { NodeSample } from '../../../admin/ports.js';
import type { OverviewAnswer } from '../../../admin/questions/overview.js';
import type { Clock } from '../../../base/clock.js';
import type { Logger } from '../../../base/logger.js';
import { PRODUCT_VERSION } from '../../../base/version.js';
import type { ShardId } from '../../../broker/core/model.js';
import { namesNoNode } from '../../../broker/topics/observe/system-topics.js';
import type { ConnectorReport } from '../../../connectors/control/ports.js';
import type { TracePart, TraceSpec } from '../../../protocols/mqtt/trace/trace.js';
import type { Settings } from '../../../settings/schema.js';
import type { AlarmSettings } from '../../../settings/watch-schema.js';
import { COUNTS_COUNT } from '../../../telemetry/metrics/slots.js';
import { COUNTER, COUNTERS_COUNT } from '../../../transport/ports.js';
import { nameOfNode } from '../../cluster/member/node-calls.js';
import type { ClusterView } from '../../cluster/member/ports.js';
import { diskOf } from '../../core/data-directory/free-space.js';
import type { LoopTime } from '../../core/threads/busy-meter.js';
import { residentBytes } from '../../core/threads/resident-memory.js';
import type { ShardCounters } from '../../core/threads/shard-counters.js';
import type { ThreadCells } from '../../core/threads/thread-cells.js';
import type { CertificateTerm } from '../../core/tls/certificate-terms.js';
import type { DescriptorWatch } from '../../serving/listeners/descriptor-watch.js';
import type { ShardOrder, ShardStatus } from '../../serving/shard/orders.js';
import type { NodeStorage } from '../../serving/storage/storage-supervisor.js';
import type { TieringSummary } from '../../serving/storage/tiering-summary.js';
import { AlarmWatch, processFacts, type WatchedNode } from './alarm-watch.js';
import { type Alarm, type AlarmRules, Alarms, type PastAlarm } from './alarms.js';
import { ConnectorAlarms } from './connector-alarms.js';
import { DiskForecast, type DiskOutlook } from './disk-forecast.js';
import { Events } from './events.js';
import { LimitAlarms } from './limit-alarms.js';
import type { MemberWatch } from './member-watch.js';
import { NodeNumbers } from './node-numbers.js';
import { publishCounts } from './publish-counts.js';
import { StoreAlarms } from './store-alarms.js';
import { SystemTree } from './system-tree.js';
import type { NodeFigures } from './system-values.js';
import { Traces } from './traces.js';

const DISK_INTERVAL_MS = 1000;

/** The shards, as main knows them. */
export interface WatchedShards {
  isServing(shard: ShardId): boolean;
  /** Null: it has not said yet how it is. */
  statusOf(shard: ShardId): ShardStatus | null;
  post(shard: ShardId, order: ShardOrder): void;
  loopTimeOf(shard: ShardId): LoopTime;
}

/** What the watch looks at and tells. */
export interface WatchHost {
  /** Those in force. */
  readonly settings: () => Settings;
  readonly log: Logger;
  readonly clock: Clock;
  readonly counters: ShardCounters;
  readonly cells: ThreadCells;
  readonly shards: WatchedShards;
  readonly cluster: ClusterView;
  readonly descriptors: DescriptorWatch;
  /** Authentication sources, by their names in the settings. */
  sources(): Readonly<Record<string, { readonly isDown: boolean }>>;
  /** That listeners show. */
  certificates(): readonly CertificateTerm[];
  /** The sinks and sources that run on this node. */
  connectorReports?(): readonly ConnectorReport[];
  /** Why stored secrets cannot be decrypted or encrypted; null if they can. */
  encryptionFault?(): string | null;
  /** Counts the connectors and bridges that wait for `node resume`. */
  pausedByRestore?(): number;
  /** Absent or null without `storage.remote.url`. */
  readonly storage?: Pick<NodeStorage, 'status' | 'checkpoints'> | null;
}

/** What the node knows and says of itself: numbers under `$SYS`, and alarms. On the main thread; `tick` is called every 100 ms or so. */
export class NodeWatch {
  readonly alarms: Alarms;
  readonly traces: Traces;
  readonly events: Events;
  readonly numbers: NodeNumbers;
  /** The disk of the data directory, measured once a second; null if it cannot be measured. */
  disk: DiskOutlook | null = null;
  readonly #forecast = new DiskForecast();
  #diskMeasuredMs = 0;
  /** Null until the node has become a member of a cluster and that code is loaded. */
  #member: MemberWatch | null = null;
  #memberLoading: Promise<MemberWatch> | null = null;
  readonly #host: WatchHost;
  readonly #tree: SystemTree;
  readonly #alarmWatch: AlarmWatch;
  readonly #storeAlarms: StoreAlarms;
  readonly #connectorAlarms: ConnectorAlarms;
  readonly #limitAlarms: LimitAlarms;
  readonly #startedMs: number;
  readonly #counts = new Float64Array(COUNTS_COUNT);
  readonly #transport = new Float64Array(COUNTERS_COUNT);

  constructor(host: WatchHost) {
    const { log } = host;
    const settings = host.settings();
    this.#host = host;
    this.#startedMs = host.clock.monotonicMs();
    this.numbers = new NodeNumbers(host.counters, host.clock, (shard) => host.shards.loopTimeOf(shard));
    this.#tree = new SystemTree({ figures: () => this.#figures(), tell: (values) => this.#tell(values, true) }, settings.mqtt.sys_interval);
    this.traces = new Traces(settings.data_path, log, () => this.#tellTraces());
    this.alarms = new Alarms({ ...alarmRules(settings.alarms), log, tell: (change, alarm) => this.#tellAlarm(change, alarm) });
    const numbers = (): object => ({ atMs: host.clock.nowMs(), totals: this.numbers.totals, rates: this.numbers.rates });
    const nodeName = (): string | null => (host.cluster.plan === null ? null : nameOfNode(host.cluster.plan, host.cluster.plan.self));
    this.events = new Events({ clock: host.clock, numbers, nodeName, tellShards: (wants) => this.#order({ kind: 'listen', wants }) });
    const alarmSettings = (): AlarmSettings => this.#host.settings().alarms;
    const facts = processFacts(settings.data_path, () => this.disk);
    this.#alarmWatch = new AlarmWatch(this.alarms, alarmSettings, facts, () => this.#watched());
    this.#storeAlarms = new StoreAlarms(this.alarms);
    this.#connectorAlarms = new ConnectorAlarms(this.alarms);
    this.#limitAlarms = new LimitAlarms(this.alarms);
    this.#measureDisk(this.#startedMs);
  }

  /** The settings in force are others. */
  onSettings(): void {
    const { clock } = this.#host;
    const settings = this.#host.settings();
    this.#tree.intervalMs = settings.mqtt.sys_interval;
    this.#tree.tellSoon();
    this.alarms.takeRules(alarmRules(settings.alarms));
    if (!settings.alarms.enabled) this.alarms.endAll(clock.nowMs());
  }

  tick(): void {
    const { clock } = this.#host;
    const monotonicMs = clock.monotonicMs();
    this.numbers.tick(() => this.connectorReports());
    if (monotonicMs - this.#diskMeasuredMs >= DISK_INTERVAL_MS) {
      this.#measureDisk(monotonicMs);
      this.#lookAtStore();
      this.#lookAtDamage();
      this.#lookAtLimits();
      const { alarms } = this.#host.settings();
      if (alarms.enabled) this.#connectorAlarms.look(this.connectorReports(), alarms, clock.nowMs());
    }
    this.#tree.tick(monotonicMs);
    this.#alarmWatch.tick(clock.nowMs(), monotonicMs);
    this.traces.tick(clock.nowMs());
    this.events.tick();
    this.#member?.tick();
    if (this.#memberLoading === null && this.#host.cluster.plan !== null)
      this.asMember().catch((error: unknown) =>
        this.#host.log.error('cluster.watch-failed', 'cannot load the alarms and metrics of the cluster', { error }),
      );
  }

  /** Loads the part that watches the cluster, at the first call. */
  asMember(): Promise<MemberWatch> {
    this.#memberLoading ??= import('./member-watch.js').then(({ MemberWatch }) => {
      const { cluster, clock, settings } = this.#host;
      const { alarms, traces, events } = this;
      const areAlarmsEnabled = (): boolean => settings().alarms.enabled;
      this.#member = new MemberWatch({ cluster, clock, alarms, traces, events, areAlarmsEnabled, onSpecs: () => this.#tellTraces() });
      return this.#member;
    });
    return this.#memberLoading;
  }

  /** Returns the metrics of lanes and links; none outside a cluster. */
  clusterSamples(): NodeSample[] {
    return this.#member?.metrics.samples() ?? [];
  }

  connectorReports(): readonly ConnectorReport[] {
    return this.#host.connectorReports?.() ?? [];
  }

  /** What the shards have last said about tiering. */
  tieringSummaries(): TieringSummary[] {
    const { counters, shards } = this.#host;
    return counters.metrics.flatMap((_, shard) => (shards.isServing(shard) ? (shards.statusOf(shard)?.tiering ?? []) : []));
  }

  /** A shard that came new knows nothing yet, and its first client may ask. */
  onShardServing(shard: ShardId): void {
    this.#tree.tellSoon();
    this.#tree.tick(this.#host.clock.monotonicMs());
    const specs = this.#traceSpecs();
    if (specs.length > 0) this.#host.shards.post(shard, { kind: 'traces', specs });
    const { wants } = this.events;
    if (wants.clients || wants.taps.length > 0) this.#host.shards.post(shard, { kind: 'listen', wants });
  }

  onTraced(parts: readonly TracePart[]): void {
    this.traces.take(parts, this.#host.clock.nowMs());
    this.#member?.watchers.onTraced(parts);
  }

  close(): void {
    this.traces.close();
  }

  /** Nobody is asked. */
  overview(): OverviewAnswer {
    const { clock, shards, counters } = this.#host;
    const rows = counters.metrics.map((_, shard) => ({
      shard,
      isServing: shards.isServing(shard),
      busy: this.numbers.busyOf(shard),
      connections: this.numbers.connectionsOf(shard),
      outputBytes: counters.transports[shard][COUNTER.outputBytes],
    }));
    return {
      node: { name: this.#host.settings().node.id, version: PRODUCT_VERSION, startedAtMs: Math.round(performance.timeOrigin) },
      nowMs: clock.nowMs(),
      totals: this.numbers.totals,
      rates: this.numbers.rates,
      disk: this.disk,
      alarms: this.alarms.active.length,
      shards: rows,
      silent: rows.flatMap(({ shard, isServing }) => (isServing ? [] : [shard])),
    };
  }

  onShardDown(shard: ShardId): void {
    const { settings, clock } = this.#host;
    if (settings().alarms.enabled)
      this.alarms.happened('shard-restarted', `shard ${shard}`, `shard ${shard} was restarted; the log has the cause`, clock.nowMs());
  }

  /** The traces of this node, and those that other nodes have asked it for. */
  #traceSpecs(): readonly TraceSpec[] {
    return [...this.traces.specs, ...(this.#member?.watchers.specs ?? [])];
  }

  #tellTraces(): void {
    this.#order({ kind: 'traces', specs: this.#traceSpecs() });
  }

  #measureDisk(monotonicMs: number): void {
    const { data_path: dataPath, journal } = this.#host.settings();
    const space = diskOf(dataPath);
    this.disk = space === null ? null : this.#forecast.observe(space, journal.free_space_min, monotonicMs);
    this.#diskMeasuredMs = monotonicMs;
  }

  #lookAtDamage(): void {
    const { settings, counters, shards, clock } = this.#host;
    if (!settings().alarms.enabled) return;
    for (const shard of counters.metrics.keys())
      for (const { subject, why } of shards.statusOf(shard)?.damage ?? [])
        this.alarms.happened('journal-damaged', subject, `damaged data was found (${subject}): ${why}`, clock.nowMs());
  }

  #lookAtLimits(): void {
    const { settings, counters, shards, clock } = this.#host;
    const { enabled, limit_high: highPercent } = settings().alarms;
    const reports = counters.metrics.flatMap((_, shard) => shards.statusOf(shard)?.limits ?? []);
    if (enabled) this.#limitAlarms.look(reports, highPercent, clock.nowMs());
  }

  #lookAtStore(): void {
    const { settings, storage, clock } = this.#host;
    if (!settings().alarms.enabled) return;
    const summaries = this.tieringSummaries();
    this.#storeAlarms.look(storage?.status ?? null, summaries, settings().storage.remote, clock.nowMs());
    if (storage) this.#storeAlarms.lookAtCheckpoints(storage.checkpoints?.status, summaries, clock.nowMs());
  }

  #figures(): NodeFigures {
    const { counters, settings, clock } = this.#host;
    sumInto(
      this.#counts,
      counters.metrics.map(({ counts }) => counts),
    );
    sumInto(this.#transport, counters.transports);
    return {
      node: settings().node.id,
      version: PRODUCT_VERSION,
      uptimeMs: clock.monotonicMs() - this.#startedMs,
      nowMs: clock.nowMs(),
      connections: this.#host.cells.connections,
      memoryBytes: residentBytes(),
      memoryBytesMax: process.resourceUsage().maxRSS * 1024,
      counts: this.#counts,
      transport: this.#transport,
    };
  }

  #watched(): WatchedNode {
    const { settings, counters, cells } = this.#host;
    return {
      publishes: publishCounts(this.#figures().counts),
      connections: this.#host.cells.connections,
      connectionsMax: settings().mqtt.connections_max,
      isShortOfDescriptors: this.#host.descriptors.isShort,
      shards: counters.metrics.map((_, shard) => {
        const status = this.#host.shards.statusOf(shard);
        return {
          isShedding: (status?.shedLevel ?? 0) > 0,
          shedsForMemory: cells.shedsForMemory(shard),
          memoryShortages: cells.memoryShortagesOf(shard),
          isJournalFull: status?.isJournalFull ?? false,
        };
      }),
      encryptionFault: this.#host.encryptionFault?.() ?? null,
      pausedByRestore: this.#host.pausedByRestore?.() ?? 0,
      certificates: this.#host.certificates(),
      sources: Object.entries(this.#host.sources()).map(([name, { isDown }]) => ({ name, isDown })),
    };
  }

  #tellAlarm(change: 'activate' | 'deactivate', alarm: Alarm | PastAlarm): void {
    const { node } = this.#host.settings();
    const { name, subject, message, activatedAtMs } = alarm;
    this.events.onAlarm({ deactivatedAtMs: null, ...alarm });
    const ended = 'deactivatedAtMs' in alarm ? { deactivated_at: alarm.deactivatedAtMs } : {};
    const text = JSON.stringify({ name, subject, message, activated_at: activatedAtMs, ...ended });
    this.#tell([{ topic: `$SYS/brokers/${node.id}/alarms/${change}`, text }], false);
  }

  /** To all shards. */
  #order(order: ShardOrder): void {
    for (const shard of this.#host.counters.metrics.keys()) this.#host.shards.post(shard, order);
  }

  /** One shard publishes: the others get it from there if they have subscribers. */
  #tell(messages: readonly { readonly topic: string; readonly text: string }[], areCurrent: boolean): void {
    const forEachFront = this.#host.cluster.plan === null ? [] : messages.filter(({ topic }) => namesNoNode(topic));
    let arePublished = true;
    for (const shard of this.#host.counters.metrics.keys()) {
      if (!this.#host.shards.isServing(shard)) continue;
      if (areCurrent || arePublished) this.#host.shards.post(shard, { kind: 'server-messages', messages, areCurrent, arePublished });
      if (!arePublished && forEachFront.length > 0)
        this.#host.shards.post(shard, { kind: 'server-messages', messages: forEachFront, areCurrent: false, arePublished: true });
      arePublished = false;
    }
  }
}

function alarmRules({ hold: holdMs, event_stays: eventStaysMs, history_max: historyMax }: AlarmSettings): AlarmRules {
  return { holdMs, eventStaysMs, historyMax };
}

function sumInto(sums: Float64Array, parts: readonly Float64Array[]): void {
  sums.fill(0);
  for (const part of parts) for (const [index, value] of part.entries()) sums[index] += value;
}

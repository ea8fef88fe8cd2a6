import type { DropRow, NodeRates, NodeTotals, ProtocolTraffic, Traffic } from '../../../admin/questions/overview.js';
import { RATE_SERIES, type RatesAnswer } from '../../../admin/questions/rates.js';
import type { Clock } from '../../../base/clock.js';
import { PROTOCOL_NAMES } from '../../../base/protocols.js';
import type { ConnectorReport } from '../../../connectors/control/ports.js';
import { PROTOCOL_SLOTS } from '../../../telemetry/metrics/protocol-slots.js';
import { COUNT, LISTENERS_MAX } from '../../../telemetry/metrics/slots.js';
import { BusyMeter, type LoopTime } from '../../core/threads/busy-meter.js';
import { residentBytes } from '../../core/threads/resident-memory.js';
import type { ShardCounters } from '../../core/threads/shard-counters.js';
import { ConnectorRates } from './connector-rates.js';
import { DropRates } from './drop-rates.js';
import { RateHistory } from './rate-history.js';
import { type Sampler, SubjectHistory } from './subject-history.js';

const SECOND_MS = 1000;
const CLUSTER_BYTES_PER_MESSAGE = 256;
const NOTHING: NodeRates = { messagesIn: 0, messagesOut: 0, bytesIn: 0, bytesOut: 0, drops: 0 };

type Counters = Pick<ShardCounters, 'metrics' | 'transports'>;

/**
 * What the node does, in numbers: from the counters that `/metrics` shows, over all protocols and shards. No shard is asked. On the main thread;
 * `tick` is called every 100 ms or so.
 */
export class NodeNumbers {
  /** Per second, as of the last one. */
  rates: NodeRates = NOTHING;
  byProtocol: readonly ProtocolTraffic[] = PROTOCOL_NAMES.map((protocol) => ({ protocol, ...trafficOf(() => 0) }));
  /** An estimate of the messages that shards got from the cluster. A node without clients can be busy with them. */
  clusterMessagesPerSecond = 0;
  readonly connectors: ConnectorRates = new ConnectorRates();
  #clusterBytes = 0;
  readonly #counters: Counters;
  readonly #clock: Clock;
  readonly #loopTimeOf: (shard: number) => LoopTime;
  readonly #history: RateHistory = new RateHistory([
    ...RATE_SERIES,
    ...Object.keys(seriesOf([...this.byProtocol, { protocol: 'connector', ...this.connectors.rates }])),
  ]);
  readonly #subjects = new Map<string, SubjectHistory>();
  readonly #drops: DropRates;
  readonly #meters: readonly BusyMeter[];
  #busy: readonly number[];
  #sums: readonly ProtocolTraffic[];
  #cpuMs: number = cpuMs();
  #lookedAtMs: number;

  constructor(counters: Counters, clock: Clock, loopTimeOf: (shard: number) => LoopTime) {
    this.#counters = counters;
    this.#clock = clock;
    this.#loopTimeOf = loopTimeOf;
    this.#meters = counters.metrics.map(() => new BusyMeter());
    this.#busy = this.#meters.map(() => 0);
    this.#sums = sumsOf(counters);
    this.#drops = new DropRates(counters);
    this.#lookedAtMs = clock.monotonicMs();
  }

  /** How it is now. */
  get totals(): NodeTotals {
    const { metrics } = this.#counters;
    return {
      connections: sumOf(metrics, COUNT.connections, LISTENERS_MAX),
      sessions: sumOf(metrics, COUNT.sessions),
      subscriptions: sumOf(metrics, COUNT.subscriptions),
      retained: sumOf(metrics, COUNT.retained),
    };
  }

  /** The second of the monotonic clock at which the history ends. */
  get lastSecond(): number {
    return Math.floor(this.#lookedAtMs / SECOND_MS);
  }

  get dropReasons(): DropRow[] {
    return this.#drops.rows;
  }

  connectionsOf(shard: number): number {
    return sumOf([this.#counters.metrics[shard]], COUNT.connections, LISTENERS_MAX);
  }

  /** Which part of the last second the loop of a shard was busy, from 0 to 1. */
  busyOf(shard: number): number {
    return this.#busy[shard] ?? 0;
  }

  /** The node's history, for at most 24 hours. */
  lastSeconds(seconds: number, stepSecondsMin = 1): RatesAnswer {
    return this.#history.read(seconds, this.#clock.nowMs() - this.#clock.monotonicMs(), { stepSecondsMin });
  }

  /** Returns the history of one kind of subject. The first call for a kind creates it, with that sampler. */
  historyOf(kind: string, sampler: Sampler): SubjectHistory {
    const history = this.#subjects.get(kind) ?? new SubjectHistory(sampler, this.#clock);
    this.#subjects.set(kind, history);
    return history;
  }

  tick(connectorReports: () => readonly ConnectorReport[] = () => []): void {
    for (const history of this.#subjects.values()) void history.tick();
    const nowMs = this.#clock.monotonicMs();
    const elapsedMs = nowMs - this.#lookedAtMs;
    if (elapsedMs < SECOND_MS) return;
    const sums = sumsOf(this.#counters);
    const usedMs = cpuMs();
    this.connectors.measure(connectorReports(), elapsedMs);
    this.#drops.measure(elapsedMs, this.#clock.nowMs());
    this.byProtocol = sums.map((sum, at) => ({
      protocol: sum.protocol,
      ...trafficOf((name) => ((sum[name] - this.#sums[at][name]) * SECOND_MS) / elapsedMs),
    }));
    this.rates = { ...trafficOf((name) => this.byProtocol.reduce((sum, rates) => sum + rates[name], 0)), drops: this.#drops.rate };
    this.#busy = this.#meters.map((meter, shard) => meter.ratio(this.#loopTimeOf(shard)));
    this.#history.note(Math.floor(nowMs / SECOND_MS), {
      ...this.rates,
      ...seriesOf([...this.byProtocol, { protocol: 'connector', ...this.connectors.rates }]),
      connections: this.totals.connections,
      memoryBytes: residentBytes(),
      cpu: (usedMs - this.#cpuMs) / elapsedMs,
    });
    const clusterBytes = sumOf(this.#counters.metrics, COUNT.clusterBytesReceived);
    this.clusterMessagesPerSecond = ((clusterBytes - this.#clusterBytes) * SECOND_MS) / elapsedMs / CLUSTER_BYTES_PER_MESSAGE;
    this.#clusterBytes = clusterBytes;
    this.#sums = sums;
    this.#cpuMs = usedMs;
    this.#lookedAtMs = nowMs;
  }
}

function trafficOf(figureOf: (name: keyof Traffic) => number): Traffic {
  return {
    messagesIn: figureOf('messagesIn'),
    messagesOut: figureOf('messagesOut'),
    bytesIn: figureOf('bytesIn'),
    bytesOut: figureOf('bytesOut'),
  };
}

/** The traffic of each protocol since the node started. */
function sumsOf({ metrics }: Counters): ProtocolTraffic[] {
  return PROTOCOL_NAMES.map((protocol) => {
    const slots = PROTOCOL_SLOTS[protocol];
    const lengths = { messagesIn: slots.qosLevels, messagesOut: slots.qosLevels, bytesIn: 1, bytesOut: 1 };
    return { protocol, ...trafficOf((name) => sumOf(metrics, slots[name], lengths[name])) };
  });
}

/** Names each figure as its series, such as `kafka.messagesIn`. */
function seriesOf(protocols: readonly Pick<ProtocolTraffic, 'protocol' | 'messagesIn' | 'messagesOut'>[]): Record<string, number> {
  return Object.fromEntries(
    protocols.flatMap(({ protocol, ...traffic }) => Object.entries(traffic).map(([name, value]) => [`${protocol}.${name}`, value])),
  );
}

/** Of a row of slots, over all shards. */
function sumOf(shards: ShardCounters['metrics'], first: number, length = 1): number {
  let sum = 0;
  for (const { counts } of shards) for (let slot = first; slot < first + length; slot += 1) sum += counts[slot];
  return sum;
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

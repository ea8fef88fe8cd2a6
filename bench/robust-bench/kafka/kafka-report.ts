import Table from 'cli-table3';
import colors from 'picocolors';
import { type GeneratorVerdict, judgeGenerator } from '../generator-limit.js';
import { type LatencySummary, summarizeLatency } from '../latency-cells.js';
import { describeMachine } from '../machine.js';
import { formatNumber } from '../report.js';
import type { KafkaPlan } from './kafka-plan.js';
import type { KafkaTally } from './kafka-tally.js';

/** What one load measured. Rates are those of the measured time; latencies are microseconds. */
export interface KafkaOutcome extends GeneratorVerdict {
  readonly connections: number;
  readonly requestsPerSecond: number;
  readonly producedPerSecond: number;
  readonly producedMibPerSecond: number;
  readonly consumedPerSecond: number;
  readonly consumedMibPerSecond: number;
  readonly acknowledge: LatencySummary | null;
  readonly deliver: LatencySummary | null;
  readonly generatorCores: number;
  /** Null without --pid. */
  readonly brokerCores: number | null;
  readonly brokerCpuUsPerRecord: number | null;
  readonly sent: number;
  readonly acknowledged: number;
  readonly received: number;
  readonly faults: readonly string[];
}

/** Processor seconds over the measured time. */
export interface CpuUse {
  readonly own: number;
  readonly broker: number | null;
  /** The share of that time in which the generator's thread had work. */
  readonly busyShare: number;
}

/** @param stored records that the log has more than before; null: nobody produced. */
export function outcomeOf(plan: KafkaPlan, tally: KafkaTally, connections: number, cpu: CpuUse, stored: number | null): KafkaOutcome {
  const seconds = plan.durationMs / 1000;
  const mib = (records: number): number => (records * plan.size) / seconds / 2 ** 20;
  const records = Math.max(tally.windowAcknowledged, tally.windowReceived);
  return {
    connections,
    requestsPerSecond: tally.windowRequests / seconds,
    producedPerSecond: tally.windowAcknowledged / seconds,
    producedMibPerSecond: mib(tally.windowAcknowledged),
    consumedPerSecond: tally.windowReceived / seconds,
    consumedMibPerSecond: mib(tally.windowReceived),
    acknowledge: plan.producers > 0 && plan.acks !== 0 ? summarizeLatency([tally.acknowledge]) : null,
    deliver: plan.producers > 0 && plan.consumers > 0 ? summarizeLatency([tally.deliver]) : null,
    generatorCores: cpu.own / seconds,
    ...judgeGenerator([cpu.busyShare], plan.rate, records / seconds),
    brokerCores: cpu.broker === null ? null : cpu.broker / seconds,
    brokerCpuUsPerRecord: cpu.broker === null || records === 0 ? null : (cpu.broker * 1e6) / records,
    ...{ sent: tally.sent, acknowledged: tally.acknowledged, received: tally.received + tally.foreign },
    faults: faultsOf(plan, tally, stored),
  };
}

/** What was not as it has to be. With --acks 0 records may be lost. */
function faultsOf({ producers, consumers, acks }: KafkaPlan, tally: KafkaTally, stored: number | null): string[] {
  const faults: string[] = [];
  const note = (count: number, words: string): void => {
    if (count > 0) faults.push(`${count} ${words}`);
  };
  if (producers > 0 && tally.sent === 0) faults.push('no record was sent');
  if (producers === 0 && tally.foreign === 0) faults.push('no record arrived');
  note(tally.dropped, 'connections were ended by the broker');
  note(tally.refused, `records were refused (Kafka's error ${tally.firstError})`);
  note(tally.disordered, 'records came out of order, twice, or after a gap');
  if (acks === 0) return faults;
  note(tally.sent - tally.acknowledged - tally.refused, 'records were not acknowledged');
  note(tally.acknowledged - (stored ?? tally.acknowledged), 'acknowledged records are not in the log');
  if (consumers > 0) note(tally.acknowledged - tally.received, 'acknowledged records did not arrive');
  return faults;
}

/** Rows stand close together: a report fits on a screen. */
export const NO_LINES = { mid: '', 'left-mid': '', 'mid-mid': '', 'right-mid': '' } as const;

/** For people. */
export function formatOutcome(plan: KafkaPlan, outcome: KafkaOutcome): string {
  const table = new Table({ chars: NO_LINES, style: { head: [], border: [] }, colAligns: ['left', 'right'] });
  const add = (label: string, value: number | null): void => {
    if (value !== null) table.push([label, formatNumber(value)]);
  };
  const addLatency = (label: string, latency: LatencySummary | null): void => {
    for (const [name, key] of [
      ['p50', 'p50'],
      ['p99', 'p99'],
      ['p99.9', 'p999'],
    ] as const)
      if (latency !== null) add(`${label} ${name} (ms)`, latency[key] / 1000);
  };
  if (plan.producers > 0) {
    add('requests (/s)', outcome.requestsPerSecond);
    add('produced (records/s)', outcome.producedPerSecond);
    add('produced (MiB/s)', outcome.producedMibPerSecond);
    addLatency('acknowledged', outcome.acknowledge);
  }
  if (plan.consumers > 0) {
    add('consumed (records/s)', outcome.consumedPerSecond);
    add('consumed (MiB/s)', outcome.consumedMibPerSecond);
    addLatency('delivered', outcome.deliver);
  }
  add('broker CPU (cores)', outcome.brokerCores);
  add('broker CPU per record (us)', outcome.brokerCpuUsPerRecord);
  add('generator CPU (cores)', outcome.generatorCores);
  add('busiest generator thread (%)', outcome.generatorBusyShare * 100);
  const { cpu, cores, kernel, node } = describeMachine();
  return [
    colors.bold(headline(plan, outcome)),
    table.toString(),
    `${cpu}, ${cores} cores, Linux ${kernel}, Node ${node}`,
    ...outcome.faults.map((fault) => colors.red(fault)),
    ...(outcome.generatorLimit === null ? [] : [colors.yellow(outcome.generatorLimit)]),
  ].join('\n');
}

export function headline({ producers, consumers, batch, size, acks, rate, durationMs }: KafkaPlan, { connections }: KafkaOutcome): string {
  const who = [...(producers > 0 ? [`${producers} producers`] : []), ...(consumers > 0 ? [`${consumers} consumers`] : [])].join(', ');
  const records = producers === 0 ? '' : `, ${batch} x ${size} B a request, acks ${acks === -1 ? 'all' : acks}`;
  const pace = producers === 0 ? '' : rate === 0 ? ', as fast as it goes' : `, ${formatNumber(rate)} records/s`;
  return `kafka: ${who} on ${connections} connections${records}${pace}, ${durationMs / 1000} s`;
}

/** For programs, with keys as in the settings. The plan is in it. */
export function jsonOf(plan: object, outcome: object): string {
  const snake = (value: unknown): unknown => {
    if (Array.isArray(value) || typeof value !== 'object' || value === null) return value;
    return Object.fromEntries(
      Object.entries(value).map(([key, inner]) => [key.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`), snake(inner)]),
    );
  };
  return JSON.stringify(snake({ machine: describeMachine(), plan, outcome }), null, 2);
}

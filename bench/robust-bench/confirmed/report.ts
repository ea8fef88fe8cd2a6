import Table from 'cli-table3';
import colors from 'picocolors';
import { type GeneratorVerdict, judgeGenerator } from '../generator-limit.js';
import { type CpuUse, NO_LINES } from '../kafka/kafka-report.js';
import { type LatencySummary, summarizeLatency } from '../latency-cells.js';
import { describeMachine } from '../machine.js';
import { formatNumber } from '../report.js';
import type { ConfirmedPlan, LoadTally } from './plan.js';

/** What one load measured. Rates are those of the measured time, and latencies are microseconds. */
export interface ConfirmedOutcome extends GeneratorVerdict {
  readonly confirmedPerSecond: number;
  readonly consumedPerSecond: number;
  readonly confirm: LatencySummary | null;
  readonly deliver: LatencySummary | null;
  readonly generatorCores: number;
  /** These are null without --pid. A message that is both published and consumed counts once. */
  readonly brokerCores: number | null;
  readonly brokerCpuUsPerMessage: number | null;
  readonly brokerKibPerIdleConnection: number | null;
  readonly sent: number;
  readonly confirmed: number;
  readonly received: number;
  readonly faults: readonly string[];
}

/** @param failures why connections have ended. */
export function outcomeOf(
  plan: ConfirmedPlan,
  tally: LoadTally,
  cpu: CpuUse,
  idleKib: number | null,
  failures: readonly string[],
): ConfirmedOutcome {
  const seconds = plan.durationMs / 1000;
  const messages = Math.max(tally.windowConfirmed, tally.windowReceived);
  const counts = [
    [failures.length, `connections ended: ${failures[0]}`],
    [tally.nacked, 'messages were refused'],
    [tally.sent - tally.confirmed - tally.nacked, 'messages were not confirmed'],
    [plan.consumers > 0 ? tally.confirmed - tally.received : 0, 'confirmed messages did not arrive'],
    [tally.disordered, 'messages came twice or out of order'],
  ] as const;
  const faults = counts.filter(([count]) => count > 0).map(([count, text]) => `${count} ${text}`);
  if (plan.producers === 0 && plan.consumers > 0 && tally.foreign === 0) faults.push('no message arrived');
  return {
    confirmedPerSecond: tally.windowConfirmed / seconds,
    consumedPerSecond: tally.windowReceived / seconds,
    confirm: plan.producers > 0 ? summarizeLatency([tally.confirm]) : null,
    deliver: plan.producers > 0 && plan.consumers > 0 ? summarizeLatency([tally.deliver]) : null,
    generatorCores: cpu.own / seconds,
    ...judgeGenerator([cpu.busyShare], plan.rate, tally.windowSent / seconds),
    brokerCores: cpu.broker === null ? null : cpu.broker / seconds,
    brokerCpuUsPerMessage: cpu.broker === null || messages === 0 ? null : (cpu.broker * 1e6) / messages,
    brokerKibPerIdleConnection: idleKib,
    sent: tally.sent,
    confirmed: tally.confirmed,
    received: tally.received + tally.foreign,
    faults,
  };
}

export function formatOutcome(protocol: string, queues: string, plan: ConfirmedPlan, outcome: ConfirmedOutcome): string {
  const table = new Table({ chars: NO_LINES, style: { head: [], border: [] }, colAligns: ['left', 'right'] });
  const add = (label: string, value: number | null): void => {
    if (value !== null) table.push([label, formatNumber(value)]);
  };
  const addLatency = (label: string, latency: LatencySummary | null): void => {
    if (latency === null) return;
    add(`${label} p50 (ms)`, latency.p50 / 1000);
    add(`${label} p99 (ms)`, latency.p99 / 1000);
    add(`${label} p99.9 (ms)`, latency.p999 / 1000);
  };
  if (plan.producers > 0) add('confirmed (messages/s)', outcome.confirmedPerSecond);
  addLatency('confirmed', outcome.confirm);
  if (plan.consumers > 0) add('consumed (messages/s)', outcome.consumedPerSecond);
  addLatency('delivered', outcome.deliver);
  add('broker CPU (cores)', outcome.brokerCores);
  add('broker CPU per message (us)', outcome.brokerCpuUsPerMessage);
  add('broker memory per idle connection (KiB)', outcome.brokerKibPerIdleConnection);
  add('generator CPU (cores)', outcome.generatorCores);
  add('busiest generator thread (%)', outcome.generatorBusyShare * 100);
  const { cpu, cores, kernel, node } = describeMachine();
  const { producers, consumers, size, rate, durationMs } = plan;
  const pace = rate === 0 ? 'as fast as it goes' : `${formatNumber(rate)} messages/s`;
  const lines = [
    colors.bold(`${protocol}: ${producers} producers, ${consumers} consumers, ${queues}, ${size} B, ${pace}, ${durationMs / 1000} s`),
    table.toString(),
    `${cpu}, ${cores} cores, Linux ${kernel}, Node ${node}`,
    ...outcome.faults.map((fault) => colors.red(fault)),
  ];
  if (outcome.generatorLimit !== null) lines.push(colors.yellow(outcome.generatorLimit));
  return lines.join('\n');
}

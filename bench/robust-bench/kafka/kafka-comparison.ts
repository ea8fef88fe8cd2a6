import Table from 'cli-table3';
import colors from 'picocolors';
import { caveatOfRatio, limitOfRounds } from '../generator-limit.js';
import { describeMachine } from '../machine.js';
import { medianOfValues } from '../metrics.js';
import { formatNumber, ratioOf, withSnakeKeys } from '../report.js';
import type { KafkaPlan } from './kafka-plan.js';
import { headline, type KafkaOutcome, NO_LINES } from './kafka-report.js';

/* The report of several rounds of one Kafka load, on one broker or on two in turn. */

export interface KafkaSeries {
  /** The plans of two brokers differ only in their address and process. */
  readonly plan: KafkaPlan;
  readonly rounds: readonly KafkaOutcome[];
}

interface Row {
  readonly key: string;
  readonly label: string;
  readonly isRate?: true;
  readonly read: (outcome: KafkaOutcome, plan: KafkaPlan) => number | null;
}

const ROWS: readonly Row[] = [
  {
    key: 'produced_per_second',
    label: 'produced (records/s)',
    isRate: true,
    read: (o, plan) => (plan.producers > 0 ? o.producedPerSecond : null),
  },
  {
    key: 'produced_mib_per_second',
    label: 'produced (MiB/s)',
    isRate: true,
    read: (o, plan) => (plan.producers > 0 ? o.producedMibPerSecond : null),
  },
  { key: 'acknowledge_p99_us', label: 'acknowledged p99 (us)', read: (o) => o.acknowledge?.p99 ?? null },
  {
    key: 'consumed_per_second',
    label: 'consumed (records/s)',
    isRate: true,
    read: (o, plan) => (plan.consumers > 0 ? o.consumedPerSecond : null),
  },
  {
    key: 'consumed_mib_per_second',
    label: 'consumed (MiB/s)',
    isRate: true,
    read: (o, plan) => (plan.consumers > 0 ? o.consumedMibPerSecond : null),
  },
  { key: 'deliver_p99_us', label: 'delivered p99 (us)', read: (o) => o.deliver?.p99 ?? null },
  { key: 'broker_cores', label: 'broker CPU (cores)', read: (o) => o.brokerCores },
  { key: 'broker_cpu_us_per_record', label: 'broker CPU per record (us)', read: (o) => o.brokerCpuUsPerRecord },
  { key: 'generator_busy_percent', label: 'busiest generator thread (%)', read: (o) => o.generatorBusyShare * 100 },
];

export function formatKafkaSeries(series: readonly KafkaSeries[]): string {
  const [{ plan, rounds }] = series;
  const isComparison = series.length > 1;
  const caveat = caveatOf(series);
  const head = ['', ...series.map(nameOf), ...(isComparison ? ['ratio'] : [])];
  const colAligns = head.map((_, column) => (column === 0 ? 'left' : 'right'));
  const table = new Table({ head, chars: NO_LINES, style: { head: [], border: [] }, colAligns });
  for (const row of ROWS) {
    const medians = series.map((each) => medianOf(row, each));
    if (medians.every((median) => median === null)) continue;
    const ratio = isComparison ? ratioOf(medians[0], medians[1]) : null;
    const ratioText = ratio === null ? '' : `${ratio.toFixed(2)}x${row.isRate && caveat !== null ? '*' : ''}`;
    table.push([row.label, ...medians.map(formatNumber), ...(isComparison ? [ratioText] : [])]);
  }
  const { cpu, cores, kernel, node } = describeMachine();
  const lines = [colors.bold(headline(plan, rounds[0])), table.toString()];
  if (rounds.length > 1)
    lines.push(`Medians of ${rounds.length} rounds${isComparison ? ', brokers in turn; ratio = first / second' : ''}.`);
  if (caveat !== null) lines.push(colors.yellow(`* ${caveat}`));
  lines.push(`${cpu}, ${cores} cores, Linux ${kernel}, Node ${node}`);
  for (const each of series) {
    const limit = limitOfRounds(each.rounds);
    for (const { faults } of each.rounds) lines.push(...faults.map((fault) => colors.red(`${nameOf(each)}: ${fault}`)));
    if (limit !== null) lines.push(colors.yellow(`${nameOf(each)}: ${limit}`));
  }
  return lines.join('\n');
}

/** The report has the same outline as that of the MQTT scenarios. */
export function formatKafkaSeriesJson(series: readonly KafkaSeries[]): string {
  const byKey = (read: (row: Row) => number | null): Record<string, number | null> =>
    Object.fromEntries(ROWS.map((row) => [row.key, read(row)]));
  const brokers = series.map((each) => ({
    host: each.plan.host,
    port: each.plan.port,
    median: byKey((row) => medianOf(row, each)),
    faults: each.rounds.flatMap(({ faults }) => faults),
    generatorLimit: limitOfRounds(each.rounds),
    rounds: each.rounds,
  }));
  const ratios =
    series.length < 2
      ? {}
      : { ratios: byKey((row) => ratioOf(medianOf(row, series[0]), medianOf(row, series[1]))), ratioCaveat: caveatOf(series) };
  return JSON.stringify(withSnakeKeys({ machine: describeMachine(), plan: series[0].plan, brokers, ...ratios }), null, 2);
}

function medianOf(row: Row, { plan, rounds }: KafkaSeries): number | null {
  return medianOfValues(rounds.map((outcome) => row.read(outcome, plan)));
}

function caveatOf(series: readonly KafkaSeries[]): string | null {
  return series.length < 2 ? null : caveatOfRatio(limitOfRounds(series[0].rounds) !== null, limitOfRounds(series[1].rounds) !== null);
}

function nameOf({ plan }: KafkaSeries): string {
  return `${plan.host}:${plan.port}`;
}

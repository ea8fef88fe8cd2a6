import Table from 'cli-table3';
import colors from 'picocolors';
import { caveatOfRatio, limitOfRounds } from './generator-limit.js';
import { faultsOf, type LoadOutcome } from './load-outcome.js';
import { type LoadPlan, sourcesOf, type Target } from './load-plan.js';
import { describeMachine } from './machine.js';
import { type Metric, medianOf, metricsOf } from './metrics.js';
import { TALLY, type Tally, totalOf } from './tally.js';

/** All rounds of one load on one broker. */
export interface Series {
  readonly target: Target;
  /** Present when shard counts are compared. */
  readonly shards?: number;
  readonly rounds: readonly LoadOutcome[];
}

/** Sending later than this is seen in the latencies. */
const LAG_US_MAX = 1_000;

/** A comparison of shard counts also shows these metrics relative to the first count. */
const GROWTH_METRICS: readonly string[] = ['received_per_second', 'broker_cpu_us_per_message'];

/** Rows stand close together: a report fits on a screen. */
const NO_LINES = { mid: '', 'left-mid': '', 'mid-mid': '', 'right-mid': '' } as const;

/** For people: one row per metric, one column per broker. */
export function formatTable(plan: LoadPlan, series: readonly Series[]): string {
  const [ours] = series;
  const other = ours.shards === undefined ? series.at(1) : undefined;
  const head = ['', ...series.map(nameOf), ...(other === undefined ? [] : ['ratio'])];
  const table = new Table({
    head,
    chars: NO_LINES,
    style: { head: [], border: [] },
    colAligns: head.map((_, column) => (column === 0 ? 'left' : 'right')),
  });
  for (const metric of metricsOf(plan)) {
    const medians = series.map((each) => medianOf(metric, each.rounds));
    if (medians.every((median) => median === null)) continue;
    const label = metric.unit === '' ? metric.label : `${metric.label} (${metric.unit})`;
    const ratio = other === undefined ? [] : [formatRatio(metric, medians[0], medians[1], caveatOf(ours, other))];
    table.push([label, ...medians.map(formatNumber), ...ratio]);
    if (ours.shards !== undefined && series.length > 1 && GROWTH_METRICS.includes(metric.key))
      table.push([
        `  relative to ${nameOf(ours)}`,
        ...medians.map((median, at) => formatRatio(metric, median, medians[0], at === 0 ? null : caveatOf(series[at], ours))),
      ]);
  }
  const lines = [headline(plan), table.toString()];
  if (ours.rounds.length > 1)
    lines.push(`Medians of ${ours.rounds.length} rounds${other === undefined ? '' : ', brokers in turn; ratio = first / second'}.`);
  const caveat = other === undefined ? null : caveatOf(ours, other);
  if (caveat !== null) lines.push(colors.yellow(`* ${caveat}`));
  else if (series.slice(1).some((each) => caveatOf(each, ours) !== null))
    lines.push(colors.yellow('* The load generator was the limit on one side or both, so the ratio says little.'));
  const machine = describeMachine();
  lines.push(`${machine.cpu}, ${machine.cores} cores, Linux ${machine.kernel}, Node ${machine.node}`);
  if (series.some(({ shards }) => shards !== undefined && shards + plan.threads > machine.cores))
    lines.push(colors.yellow('Shards and generator threads outnumber the cores, so the rates do not show how the broker scales.'));
  for (const each of series) lines.push(...verdictLines(plan, each));
  return lines.join('\n');
}

/** For programs: everything that was measured, every round. */
export function formatJson(plan: LoadPlan, series: readonly Series[]): string {
  const metrics = metricsOf(plan);
  const medians = (each: Series): Record<string, number | null> =>
    Object.fromEntries(metrics.map((metric) => [metric.key, medianOf(metric, each.rounds)]));
  const ratios =
    series.length < 2 || series[0].shards !== undefined
      ? {}
      : {
          ratios: Object.fromEntries(
            metrics.map((metric) => [metric.key, ratioOf(medianOf(metric, series[0].rounds), medianOf(metric, series[1].rounds))]),
          ),
          ratioCaveat: caveatOf(series[0], series[1]),
        };
  // Credentials of a broker have no business in a file of results.
  const { username: _username, password: _password, ...shown } = plan;
  const report = {
    machine: describeMachine(),
    plan: shown,
    brokers: series.map((each) => ({
      ...each.target,
      shards: each.shards,
      median: medians(each),
      faults: each.rounds.flatMap((round) => faultsOf(round, plan)),
      generatorLimit: limitOfRounds(each.rounds),
      rounds: each.rounds,
    })),
    ...ratios,
  };
  return JSON.stringify(withSnakeKeys(report), null, 2);
}

/** Keys as in the settings and the metrics: `received_per_second`. */
export function withSnakeKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withSnakeKeys);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [key.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`), withSnakeKeys(inner)]),
  );
}

/** One line of the live view. */
export function formatSecond(second: number, phase: string, tallies: readonly Tally[], before: readonly number[]): string {
  const rate = (counter: number): string => formatNumber(totalOf(tallies, counter) - (before[counter] ?? 0));
  const waiting = totalOf(tallies, TALLY.sent) - totalOf(tallies, TALLY.acked);
  const parts = [
    `${String(second).padStart(4)} s`,
    phase.padEnd(10),
    `connections ${formatNumber(totalOf(tallies, TALLY.ready))}`,
    `sent ${rate(TALLY.sent)}/s`,
    totalOf(tallies, TALLY.acked) === 0 ? '' : `acknowledged ${rate(TALLY.acked)}/s, waiting ${formatNumber(waiting)}`,
    `received ${formatNumber(totalOf(tallies, TALLY.received) + totalOf(tallies, TALLY.foreign) - (before[TALLY.received] ?? 0) - (before[TALLY.foreign] ?? 0))}/s`,
  ];
  return parts.filter((part) => part !== '').join('  ');
}

function nameOf({ target, shards }: Series): string {
  if (shards === undefined) return `${target.host}:${target.port}`;
  return shards === 1 ? '1 shard' : `${shards} shards`;
}

function headline(plan: LoadPlan): string {
  const { fleet } = plan;
  const name = fleet === undefined ? plan.scenario : `${plan.scenario} ${fleet.load}`;
  const clients = [
    plan.publishers > 0 ? `${plan.publishers} publishers` : '',
    plan.subscribers > 0 ? `${plan.subscribers} subscribers` : '',
    plan.idle > 0 ? `${plan.idle} idle` : '',
    fleet === undefined ? '' : `${formatNumber(sourcesOf(plan))} topics`,
    fleet?.isShared ? 'shared' : '',
    fleet?.isPersistent ? 'persistent' : '',
    fleet?.isRetained ? 'retained' : '',
  ].filter((part) => part !== '');
  const pace = plan.publishers === 0 ? '' : plan.rate === 0 ? ', as fast as it goes' : `, ${formatNumber(plan.rate)} messages/s`;
  const messages = plan.publishers + plan.subscribers === 0 ? '' : `, QoS ${plan.qos}, ${plan.size} B${pace}`;
  return colors.bold(`${name}: ${clients.join(', ')}${messages}, ${plan.durationMs / 1_000} s`);
}

function verdictLines(plan: LoadPlan, series: Series): string[] {
  const name = nameOf(series);
  const faults = series.rounds.flatMap((round) => faultsOf(round, plan));
  const lines = faults.map((fault) => colors.red(`${name}: ${fault}`));
  for (const { fleet } of series.rounds) {
    if (fleet?.cleanupFailure) lines.push(colors.yellow(`${name}: sessions or retained messages may remain: ${fleet.cleanupFailure}`));
  }
  const limit = limitOfRounds(series.rounds);
  if (limit !== null) {
    lines.push(colors.yellow(`${name}: ${limit} Try --threads.`));
  } else if (plan.rate > 0 && series.rounds.some((round) => round.lag.p99 > LAG_US_MAX)) {
    lines.push(colors.yellow(`${name}: messages left late; part of the latency is the generator's. Try --threads, or a quieter machine.`));
  }
  return lines;
}

function caveatOf(first: Series, second: Series): string | null {
  return caveatOfRatio(limitOfRounds(first.rounds) !== null, limitOfRounds(second.rounds) !== null);
}

export function ratioOf(ours: number | null, other: number | null): number | null {
  return ours === null || other === null || other === 0 ? null : ours / other;
}

function formatRatio(metric: Metric, ours: number | null, other: number | null, caveat: string | null): string {
  const ratio = ratioOf(ours, other);
  if (ratio === null) return '';
  const text = `${ratio.toFixed(2)}x`;
  if (caveat !== null && metric.better === 'more') return colors.yellow(`${text}*`);
  if (metric.better === 'neither' || ratio === 1) return text;
  return ratio > 1 === (metric.better === 'more') ? colors.green(text) : colors.red(text);
}

export function formatNumber(value: number | null): string {
  if (value === null) return '';
  const digits = Math.abs(value) >= 100 || Number.isInteger(value) ? 0 : Math.abs(value) >= 1 ? 1 : 3;
  return value.toLocaleString('en-US', { maximumFractionDigits: digits, minimumFractionDigits: digits });
}

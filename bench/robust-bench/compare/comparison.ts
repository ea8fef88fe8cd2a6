import { caveatOfRatio, limitOfRounds } from '../generator-limit.js';
import { faultsOf, type LoadOutcome } from '../load-outcome.js';
import type { LoadPlan } from '../load-plan.js';
import type { Machine } from '../machine.js';
import { medianOfValues } from '../metrics.js';
import { ratioOf } from '../report.js';

/* The results of `robust-bench compare`. With its keys in snake case, a Comparison is the JSON report. */

export interface Comparison {
  /** The day in UTC, such as 2027-01-31. */
  readonly date: string;
  readonly machine: Machine;
  readonly rounds: number;
  readonly durationMs: number;
  readonly peer: ComparedBroker;
  readonly ours: readonly ComparedBroker[];
  readonly rows: readonly ComparisonRow[];
  readonly skipped: readonly SkippedLoad[];
}

export interface ComparedBroker {
  readonly name: string;
  /** Null for a broker that was already running. */
  readonly shards: number | null;
  readonly warmupMs: number;
}

export interface SkippedLoad {
  readonly load: string;
  readonly reason: string;
}

export interface ComparisonRow {
  readonly load: string;
  /** The load has a fixed rate, so it compares CPU time and latency, and the ratio of its rates should be 1. */
  readonly isPaced: boolean;
  readonly peer: Result;
  /** In the order of `Comparison.ours`. */
  readonly ours: readonly RatedResult[];
}

/** The runs of one load on one broker. */
export interface Runs {
  readonly rounds: LoadOutcome[];
  /** Why a run could not take place, or null. The broker then has no figures for this load. */
  failure: string | null;
}

/** The medians of the runs; null where they were not measured. */
export interface Result extends Readonly<Runs> {
  readonly receivedPerSecond: number | null;
  readonly brokerCpuUsPerMessage: number | null;
  readonly latencyP99Us: number | null;
  readonly generatorLimit: string | null;
  readonly faults: readonly string[];
}

export interface RatedResult extends Result {
  /** The received rate, divided by the peer's. */
  readonly ratio: number | null;
  readonly ratioCaveat: string | null;
}

/** The signs after a ratio, and what they mean. */
export const MARKS = {
  '*': 'The load generator was the limit for both brokers, so the ratio says little.',
  '↓': 'The load generator was the limit for the peer, so the true ratio may be lower.',
  '↑': 'The load generator was the limit for RobustMQ, so the true ratio may be higher.',
  '!': 'One of the brokers lost, repeated or reordered messages, or had another fault.',
} as const;
export type Mark = keyof typeof MARKS;

export function rowOf(load: string, plan: LoadPlan, peerRuns: Runs, ourRuns: readonly Runs[]): ComparisonRow {
  const peer = resultOf(plan, peerRuns);
  const ours = ourRuns.map((runs): RatedResult => {
    const result = resultOf(plan, runs);
    const ratio = ratioOf(result.receivedPerSecond, peer.receivedPerSecond);
    return {
      ratio,
      ratioCaveat: ratio === null ? null : caveatOfRatio(result.generatorLimit !== null, peer.generatorLimit !== null),
      ...result,
    };
  });
  return { load, isPaced: plan.rate > 0, peer, ours };
}

function resultOf(plan: LoadPlan, { rounds, failure }: Runs): Result {
  const complete = failure === null ? rounds : [];
  const median = (read: (outcome: LoadOutcome) => number | null): number | null => medianOfValues(complete.map(read));
  const leftovers = rounds.flatMap(({ fleet }) =>
    fleet?.cleanupFailure ? `sessions or retained messages may remain: ${fleet.cleanupFailure}` : [],
  );
  return {
    receivedPerSecond: median((outcome) => outcome.receivedPerSecond),
    brokerCpuUsPerMessage: median((outcome) => outcome.broker?.cpuUsPerMessage ?? null),
    latencyP99Us: median((outcome) => outcome.deliver.p99),
    generatorLimit: limitOfRounds(complete),
    faults: [...rounds.flatMap((outcome) => faultsOf(outcome, plan)), ...leftovers],
    failure,
    rounds,
  };
}

export function marksOf(ours: RatedResult, peer: Result): Mark[] {
  if (ours.ratio === null) return [];
  const faulty: Mark[] = ours.faults.length + peer.faults.length > 0 ? ['!'] : [];
  if (ours.generatorLimit !== null) return [peer.generatorLimit === null ? '↑' : '*', ...faulty];
  return peer.generatorLimit === null ? faulty : ['↓', ...faulty];
}

/** Returns the ratio with its marks, such as "0.75 ↓". */
export function ratioTextOf(ours: RatedResult, peer: Result): string {
  return ours.ratio === null ? 'no result' : [ours.ratio.toFixed(2), ...marksOf(ours, peer)].join(' ');
}

/** Explains each mark that the rows have. */
export function legendOf(rows: readonly ComparisonRow[]): string[] {
  const used = new Set<string>(rows.flatMap(({ ours, peer }) => ours.flatMap((result) => marksOf(result, peer))));
  return Object.entries(MARKS).flatMap(([mark, meaning]) => (used.has(mark) ? `${mark} ${meaning}` : []));
}

/** Names a broker in few words: those that were started differ only in their shards. */
export function labelOf({ name, shards }: ComparedBroker): string {
  if (shards === null) return name;
  return shards === 1 ? '1 shard' : `${shards} shards`;
}

/** Says what was compared, how, where and when, in one line each. */
export function captionOf({ ours, peer, rounds, durationMs, machine, date }: Comparison): string[] {
  const shards = ours[0].shards === null ? '' : ` with ${ours.map(labelOf).join(' and ')}`;
  const method = rounds === 1 ? 'One round' : `Medians of ${rounds} rounds`;
  return [
    `${ours[0].name}${shards}, compared with ${peer.name}.`,
    `${method} of ${durationMs / 1_000} s, measured by robust-bench compare on ${date}.`,
    `${machine.cpu}, ${machine.cores} cores, Linux ${machine.kernel}, Node ${machine.node}.`,
  ];
}

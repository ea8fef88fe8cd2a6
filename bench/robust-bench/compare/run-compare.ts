import { writeFileSync } from 'node:fs';
import { endpointOver, trustingLoopback } from '../flags.js';
import type { Scheme } from '../fleet-loads.js';
import type { LoadOutcome } from '../load-outcome.js';
import type { LoadPlan } from '../load-plan.js';
import { describeMachine } from '../machine.js';
import { formatNumber } from '../report.js';
import { LoadFailure, runLoad } from '../run-load.js';
import type { Screen } from '../run-series.js';
import { withTemporaryBroker } from '../temporary-broker.js';
import { drawChart } from './chart.js';
import { type ComparedBroker, type Comparison, type ComparisonRow, labelOf, type Runs, rowOf, type SkippedLoad } from './comparison.js';
import { formatComparison, formatComparisonJson, formatComparisonMarkdown } from './comparison-report.js';
import { faultOfListener, LISTENER_LABELS, type Listeners } from './listeners.js';

export interface ComparedLoad {
  readonly name: string;
  readonly scheme: Scheme;
  readonly plan: LoadPlan;
}

/** A broker that already runs, or a RobustMQ that is started afresh for each run. */
export type Contender = { readonly name: string; readonly warmupMs: number } & (
  | { readonly kind: 'running'; readonly listeners: Listeners; readonly pid: number }
  | { readonly kind: 'started'; readonly shards: number }
);

export interface CompareRequest {
  /** At least one load. */
  readonly loads: readonly ComparedLoad[];
  readonly peer: Contender;
  readonly ours: readonly Contender[];
  readonly rounds: number;
  /** How clients connect to the running brokers. */
  readonly access: { readonly ca: string | undefined; readonly isInsecure: boolean; readonly username: string; readonly password: string };
  readonly output: 'table' | 'json';
  /** The paths of the files to write. */
  readonly files: Readonly<Record<'json' | 'markdown' | 'svg', string | undefined>>;
}

/**
 * Runs each load on all brokers in turn, so that a change in the machine's speed hits them alike.
 * @returns false if a run failed or RobustMQ had a fault; skipped loads do not count. @throws LoadFailure if no load can run.
 */
export async function runCompare(request: CompareRequest, screen: Screen, signal: AbortSignal): Promise<boolean> {
  const skipped = await skippedLoadsOf(request);
  if (skipped.length === request.loads.length) throw new LoadFailure({ kind: 'unreachable', reason: skipped[0].reason });
  for (const { load, reason } of skipped) screen.live?.(`skipping ${load}: ${reason}`);
  const rows: ComparisonRow[] = [];
  for (const load of request.loads) {
    if (!skipped.some((each) => each.load === load.name)) rows.push(await measureLoad(request, load, screen, signal));
  }
  const comparison: Comparison = {
    date: new Date().toISOString().slice(0, 10),
    machine: describeMachine(),
    rounds: request.rounds,
    durationMs: request.loads[0].plan.durationMs,
    peer: brokerOf(request.peer),
    ours: request.ours.map(brokerOf),
    rows,
    skipped,
  };
  screen.out(request.output === 'json' ? formatComparisonJson(comparison) : formatComparison(comparison));
  const { json, markdown, svg } = request.files;
  if (json !== undefined) writeFileSync(json, `${formatComparisonJson(comparison)}\n`);
  if (markdown !== undefined) writeFileSync(markdown, `${formatComparisonMarkdown(comparison)}\n`);
  if (svg !== undefined) writeFileSync(svg, `${drawChart(comparison)}\n`);
  return rows.every(
    ({ peer, ours }) => peer.failure === null && ours.every(({ failure, faults }) => failure === null && faults.length === 0),
  );
}

async function skippedLoadsOf({ loads, peer, ours }: CompareRequest): Promise<SkippedLoad[]> {
  const reasons = new Map<Scheme, string>();
  for (const scheme of new Set(loads.map((load) => load.scheme))) {
    for (const contender of [peer, ...ours]) {
      if (contender.kind === 'started' || reasons.has(scheme)) continue;
      const fault = await faultOfListener(contender.listeners, scheme);
      if (fault !== null) reasons.set(scheme, `${contender.name} has no ${LISTENER_LABELS[scheme]} listener (${fault})`);
    }
  }
  return loads.flatMap(({ name, scheme }) => {
    const reason = reasons.get(scheme);
    return reason === undefined ? [] : [{ load: name, reason }];
  });
}

/** A broker that refuses one load fails only that load, so that the other results are kept. */
async function measureLoad(request: CompareRequest, load: ComparedLoad, { live }: Screen, signal: AbortSignal): Promise<ComparisonRow> {
  const contenders = [request.peer, ...request.ours];
  const runs: Runs[] = contenders.map(() => ({ rounds: [], failure: null }));
  for (let round = 1; round <= request.rounds; round++) {
    for (const [at, contender] of contenders.entries()) {
      if (runs[at].failure !== null) continue;
      const heading = `${load.name}, round ${round} of ${request.rounds}, ${labelOf(brokerOf(contender))}`;
      try {
        const outcome = await runOnce(request, load, contender, signal);
        runs[at].rounds.push(outcome);
        live?.(`${heading}: ${formatNumber(outcome.receivedPerSecond)} messages/s`);
      } catch (error) {
        if (!(error instanceof LoadFailure)) throw error;
        runs[at].failure = error.message;
        live?.(`${heading}: ${error.message}`);
      }
    }
  }
  return rowOf(load.name, load.plan, runs[0], runs.slice(1));
}

function runOnce({ access }: CompareRequest, load: ComparedLoad, contender: Contender, signal: AbortSignal): Promise<LoadOutcome> {
  const { scheme } = load;
  const plan = { ...load.plan, warmupMs: contender.warmupMs };
  const onSecond = (): void => undefined;
  if (contender.kind === 'started')
    return withTemporaryBroker(contender.shards, scheme, signal, (target, stopped) => runLoad(plan, target, onSecond, stopped));
  const { host, ports } = contender.listeners;
  const endpoint = trustingLoopback(endpointOver(scheme, host, ports[scheme] ?? 0), access.ca, access.isInsecure);
  return runLoad({ ...plan, username: access.username, password: access.password }, { ...endpoint, pid: contender.pid }, onSecond, signal);
}

function brokerOf(contender: Contender): ComparedBroker {
  return { name: contender.name, shards: contender.kind === 'started' ? contender.shards : null, warmupMs: contender.warmupMs };
}

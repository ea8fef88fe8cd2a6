import { BrokerProcess } from '../broker-process.js';
import { busyShareOf, type GeneratorVerdict, judgeGenerator } from '../generator-limit.js';
import { LATENCY_BYTES, LATENCY_US_MAX, LatencyCells, type LatencySummary, summarizeLatency } from '../latency-cells.js';
import type { Screen } from '../run-series.js';
import { SleeperFleet } from './sleeper-fleet.js';
import type { Phase, SleepersPlan } from './sleepers-plan.js';

const UNITS: Readonly<Record<Phase, string>> = {
  create: 'devices',
  hold: 'devices',
  retain: 'states',
  send: 'commands',
  wake: 'devices',
  remove: 'devices',
};

export interface SleepersRequest {
  readonly plan: SleepersPlan;
  /** The broker's process, if its memory is to be reported. */
  readonly pid: number | null;
  readonly output: 'table' | 'json';
}

interface PhaseOutcome extends GeneratorVerdict {
  readonly phase: Phase;
  /** The devices, states or commands that were completed. */
  readonly count: number;
  readonly seconds: number;
  readonly perSecond: number;
  readonly latencyUs: LatencySummary;
  /** The broker's anonymous resident memory before and after the phase; null without its process. */
  readonly memory: { readonly beforeKib: number; readonly afterKib: number } | null;
}

export interface SleepersOutcome {
  readonly phases: readonly PhaseOutcome[];
  /** Null if no devices were woken, so that nothing was checked. */
  readonly faults: SleeperFleet['faults'] | null;
}

/** Runs the phases and prints the report. @returns whether every woken device got exactly its commands. @throws LoadFailure. */
export async function runSleepers({ plan, pid, output }: SleepersRequest, screen: Screen, signal: AbortSignal): Promise<boolean> {
  const fleet = new SleeperFleet(plan);
  const broker = pid === null ? null : new BrokerProcess(pid);
  const stop = (): void => fleet.stop();
  const phases: PhaseOutcome[] = [];
  signal.addEventListener('abort', stop);
  try {
    for (const phase of plan.phases) {
      phases.push(await runPhase(fleet, phase, broker, screen));
      await fleet.release();
      signal.throwIfAborted();
    }
  } finally {
    signal.removeEventListener('abort', stop);
    stop();
  }
  const outcome: SleepersOutcome = { phases, faults: plan.phases.includes('wake') ? fleet.faults : null };
  screen.out(output === 'json' ? JSON.stringify(outcome, null, 2) : tableOf(outcome));
  return Object.values(fleet.faults).every((count) => count === 0);
}

async function runPhase(fleet: SleeperFleet, phase: Phase, broker: BrokerProcess | null, { live }: Screen): Promise<PhaseOutcome> {
  const latencies = new LatencyCells(new SharedArrayBuffer(LATENCY_BYTES), 0);
  const beforeKib = broker?.anonymousKib() ?? 0;
  const startMs = performance.now();
  const threadBefore = performance.eventLoopUtilization();
  let count = 0;
  const timer = setInterval(() => live?.(`${phase}: ${count} ${UNITS[phase]}`), 1000);
  try {
    await fleet[phase]((beganMs) => {
      count += 1;
      latencies.record(Math.min(LATENCY_US_MAX, Math.round((performance.now() - beganMs) * 1000)), 1);
    });
  } finally {
    clearInterval(timer);
  }
  const seconds = (performance.now() - startMs) / 1000;
  const memory = broker === null ? null : { beforeKib, afterKib: broker.anonymousKib() };
  const generator = judgeGenerator([busyShareOf(threadBefore, performance.eventLoopUtilization())], 0, count / seconds);
  return { phase, count, seconds, perSecond: count / seconds, latencyUs: summarizeLatency([latencies]), memory, ...generator };
}

function tableOf({ phases, faults }: SleepersOutcome): string {
  const rows = phases.map(({ phase, count, seconds, perSecond, latencyUs: { p50, p99, max } }) => [
    `${phase} (${UNITS[phase]})`,
    String(count),
    seconds.toFixed(1),
    perSecond.toFixed(0),
    ...[p50, p99, max].map((us) => (us / 1000).toFixed(1)),
  ]);
  const lines = [['phase', 'count', 'seconds', 'per second', 'p50 ms', 'p99 ms', 'max ms'], ...rows].map(
    ([name, ...cells]) => name.padEnd(17) + cells.map((cell) => cell.padStart(12)).join(''),
  );
  for (const { phase, count, memory } of phases) {
    if (memory === null) continue;
    const { beforeKib, afterKib } = memory;
    const span = `from ${(beforeKib / 1024).toFixed(0)} to ${(afterKib / 1024).toFixed(0)} MiB`;
    const each = count === 0 ? '' : `, ${((afterKib - beforeKib) / count).toFixed(2)} KiB for each of ${count} ${UNITS[phase]}`;
    lines.push(`broker memory in ${phase}: ${span}${each}`);
  }
  for (const { phase, generatorLimit } of phases) if (generatorLimit !== null) lines.push(`${phase}: ${generatorLimit}`);
  if (faults === null) return lines.join('\n');
  const { missing, duplicated, outOfOrder, unexpected, lostSessions } = faults;
  const commands = `${missing} missing, ${duplicated} duplicated, ${outOfOrder} out of order, ${unexpected} unexpected`;
  return `${lines.join('\n')}\ncommands: ${commands}; sessions: ${lostSessions} lost`;
}

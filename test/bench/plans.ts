import type { LatencySummary } from '../../bench/robust-bench/latency-cells.js';
import type { LoadOutcome } from '../../bench/robust-bench/load-outcome.js';
import { type LoadPlan, planOfScenario } from '../../bench/robust-bench/load-plan.js';

/** A small plan to vary: one pair of clients. */
export function planWith(changes: Partial<LoadPlan>): LoadPlan {
  const small: Partial<LoadPlan> = {
    publishers: 1,
    subscribers: 1,
    topics: 1,
    size: 64,
    window: 8,
    warmupMs: 0,
    durationMs: 1_000,
    connectTimeoutMs: 1_000,
  };
  return planOfScenario('p2p', { ...small, ...changes });
}

const NO_LATENCY: LatencySummary = { count: 0, p50: 0, p90: 0, p99: 0, p999: 0, max: 0 };

/** A sound outcome to vary. */
export function outcomeWith(changes: Partial<LoadOutcome>): LoadOutcome {
  return {
    connected: 2,
    connectFailed: 0,
    dropped: 0,
    connectSeconds: 1,
    connectsPerSecond: 2,
    sentPerSecond: 100,
    ackedPerSecond: 100,
    receivedPerSecond: 100,
    receivedMibPerSecond: 1,
    sent: 100,
    acked: 100,
    refused: 0,
    unsent: 0,
    expected: 100,
    received: 100,
    lost: 0,
    duplicates: 0,
    reordered: 0,
    foreign: 0,
    downgraded: 0,
    connect: NO_LATENCY,
    deliver: NO_LATENCY,
    acknowledge: NO_LATENCY,
    lag: NO_LATENCY,
    generatorCores: 0.5,
    generatorBusyShare: 0.5,
    generatorLimit: null,
    broker: null,
    ...changes,
  };
}

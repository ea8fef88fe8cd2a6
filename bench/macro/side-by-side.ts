import { parseArgs } from 'node:util';
import { BrokerUnderTest } from '../robust-bench/broker-under-test.js';
import { faultsOf, type LoadOutcome } from '../robust-bench/load-outcome.js';
import type { LoadPlan } from '../robust-bench/load-plan.js';
import { medianOf, metricsOf } from '../robust-bench/metrics.js';
import { runLoad } from '../robust-bench/run-load.js';
import { type Broker, parsePeer, printRow } from './peer-table.js';
import { MACRO_SCENARIOS } from './scenarios.js';

/*
  Our broker and other MQTT brokers under the same loads, in turn. Start the others on 127.0.0.1 first. One unmeasured round warms all up.

    node dist/bench/macro/side-by-side.js [--only fleet-q1,pairs-q1] [--rounds 3] [--seconds 3] NAME=PORT:PID...
*/

const KEYS = ['received_per_second', 'latency_p50_us', 'latency_p99_us', 'broker_cpu_us_per_message', 'connects_per_second'];

/** Returns the outcomes of each broker's measured rounds. */
async function runInTurn(plan: LoadPlan, brokers: readonly Broker[], rounds: number): Promise<LoadOutcome[][]> {
  const outcomes = brokers.map((): LoadOutcome[] => []);
  for (let round = 0; round <= rounds; round += 1)
    for (const [at, { target }] of brokers.entries()) {
      const outcome = await runLoad(plan, target, () => undefined, new AbortController().signal);
      if (round > 0) outcomes[at].push(outcome);
    }
  return outcomes;
}

const { values, positionals } = parseArgs({
  options: {
    only: { type: 'string', default: MACRO_SCENARIOS.map(({ name }) => name).join(',') },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '3' },
  },
  allowPositionals: true,
});
const peers = positionals.map(parsePeer);
const scenarios = values.only.split(',').map((name) => {
  const scenario = MACRO_SCENARIOS.find((known) => known.name === name);
  if (scenario === undefined) throw new Error(`there is no load "${name}"; there are ${MACRO_SCENARIOS.map((it) => it.name).join(', ')}`);
  return { name, plan: { ...scenario.plan, durationMs: Number(values.seconds) * 1000 } };
});

printRow(['Load', 'Broker', 'Messages/s', 'p50 us', 'p99 us', 'CPU us', 'Connects/s', 'Faults']);
printRow(['---', '---', ...KEYS.map(() => '---:'), '---']);
const ours = await BrokerUnderTest.start();
try {
  const brokers = [{ name: 'RobustMQ', target: ours.target }, ...peers];
  for (const { name, plan } of scenarios)
    for (const [at, outcomes] of (await runInTurn(plan, brokers, Number(values.rounds))).entries()) {
      const medians = new Map(metricsOf(plan).map((metric) => [metric.key, medianOf(metric, outcomes)]));
      const faults = outcomes.flatMap((outcome) => faultsOf(outcome, plan));
      printRow([name, brokers[at].name, ...KEYS.map((key) => medians.get(key) ?? ''), faults.join(', ')]);
      if (at === 0 && faults.length > 0) process.exitCode = 1;
    }
} finally {
  await ours.stop();
}

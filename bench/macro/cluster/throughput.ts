import { parseArgs } from 'node:util';
import { BrokerUnderTest } from '../../robust-bench/broker-under-test.js';
import { faultsOf } from '../../robust-bench/load-outcome.js';
import { type LoadPlan, planOfScenario, type Target } from '../../robust-bench/load-plan.js';
import { runLoad } from '../../robust-bench/run-load.js';
import { LocalCluster } from './local-cluster.js';

/*
  The QoS 1 throughput of three nodes on this machine beside that of one node, and the elections that the load causes.
  Publishers connect to the first node of the cluster, and subscribers to the second.

    node dist/bench/macro/cluster/throughput.js [--loads fanin,pairs,fleet] [--warmup 10] [--seconds 5] [--set setting=value]...
*/

const { values } = parseArgs({
  options: {
    loads: { type: 'string', default: 'fanin,pairs,fleet' },
    warmup: { type: 'string', default: '10' },
    seconds: { type: 'string', default: '5' },
    set: { type: 'string', multiple: true, default: [] },
  },
});
const timing = { qos: 1, warmupMs: Number(values.warmup) * 1000, durationMs: Number(values.seconds) * 1000 } as const;
const PLANS: ReadonlyMap<string, LoadPlan> = new Map([
  ['fanin', planOfScenario('fanin', timing)],
  ['pairs', planOfScenario('p2p', timing)],
  ['fleet', planOfScenario('fanin', { ...timing, publishers: 1000, window: 1 })],
]);
const names = values.loads.split(',');
const plans = names.map((name) => {
  const plan = PLANS.get(name);
  if (plan === undefined) throw new Error(`there is no load "${name}"; there are ${[...PLANS.keys()].join(', ')}`);
  return plan;
});

/** @returns the messages delivered each second, for each plan. @throws Error if a message is lost. */
async function ratesOf(target: Target): Promise<number[]> {
  const rates: number[] = [];
  for (const plan of plans) {
    const outcome = await runLoad(plan, target, () => undefined, new AbortController().signal);
    const faults = faultsOf(outcome, plan);
    if (faults.length > 0) throw new Error(faults.join(', '));
    rates.push(outcome.receivedPerSecond);
  }
  return rates;
}

const broker = await BrokerUnderTest.start(...values.set);
const alone = await ratesOf(broker.target).finally(() => broker.stop());
await LocalCluster.use(values.set, async (cluster) => {
  const terms = await cluster.terms();
  const [publishersTo, subscribersTo] = [0, 1].map((node) => ({ host: '127.0.0.1', port: cluster.portOf(node) }));
  const together = await ratesOf({ ...publishersTo, subscribersTo, pid: 0 });
  const rows = names.map((name, at) => [name, alone[at].toFixed(0), together[at].toFixed(0), (together[at] / alone[at]).toFixed(2)]);
  for (const cells of [['Load', 'One node', 'Three nodes', 'Ratio'], ['---', '---:', '---:', '---:'], ...rows])
    process.stdout.write(`| ${cells.join(' | ')} |\n`);
  process.stdout.write(`elections: ${(await cluster.terms()) - terms}\n`);
});

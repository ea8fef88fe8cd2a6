import { parseArgs } from 'node:util';
import { BrokerProcess } from '../../robust-bench/broker-process.js';
import { BrokerUnderTest } from '../../robust-bench/broker-under-test.js';
import { measureCosts } from './costs.js';
import { GROWTH_LOADS } from './loads.js';

/*
  How the cost of a message grows with the number of shards. Each number of shards gets a fresh broker, which takes the loads one after another.

    node dist/bench/macro/growth/run.js [--shards 1,2,4,8,15] [--loads pairs-20,kafka-1] [--warmup 10] [--seconds 3] [--set setting=value]...
*/

const { values } = parseArgs({
  options: {
    shards: { type: 'string', default: '1,2,4,8,15' },
    loads: { type: 'string', default: GROWTH_LOADS.map(({ name }) => name).join(',') },
    warmup: { type: 'string', default: '10' },
    seconds: { type: 'string', default: '3' },
    set: { type: 'string', multiple: true, default: [] },
  },
});
const loads = values.loads.split(',').map((name) => {
  const load = GROWTH_LOADS.find((known) => known.name === name);
  if (load === undefined) throw new Error(`there is no load "${name}"; there are ${GROWTH_LOADS.map((known) => known.name).join(', ')}`);
  return load;
});

function printRow(cells: readonly (string | number)[]): void {
  const texts = cells.map((cell) => cell.toLocaleString('en-US', { maximumSignificantDigits: 3 }));
  process.stdout.write(`| ${texts.join(' | ')} |\n`);
}

printRow(['Load', 'Shards', 'Messages/s', 'CPU us', 'Ratio', 'Flushes', 'Wake-ups', 'Ring records', 'Idle MiB', 'Faults']);
printRow(['---', ...Array<string>(8).fill('---:'), '---']);
/** The CPU of each load with the first number of shards. */
const firstCpuUs = new Map<string, number>();
for (const shards of values.shards.split(',').map(Number)) {
  const broker = await BrokerUnderTest.start(`runtime.shards=${shards}`, ...values.set);
  try {
    const idleMib = new BrokerProcess(broker.target.pid).residentKib() / 1024;
    for (const load of loads) {
      const costs = await measureCosts(broker, load, Number(values.warmup) * 1000, Number(values.seconds) * 1000);
      const { messagesPerSecond, cpuUs, flushes, wakeUps, ringRecords, faults } = costs;
      const baseUs = firstCpuUs.get(load.name) ?? cpuUs;
      firstCpuUs.set(load.name, baseUs);
      printRow([load.name, shards, messagesPerSecond, cpuUs, cpuUs / baseUs, flushes, wakeUps, ringRecords, idleMib, faults.join(', ')]);
      if (faults.length > 0) process.exitCode = 1;
    }
  } finally {
    await broker.stop();
  }
}

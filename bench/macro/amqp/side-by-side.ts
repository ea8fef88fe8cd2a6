import { parseArgs } from 'node:util';
import { BrokerProcess } from '../../robust-bench/broker-process.js';
import { median } from '../journal/bench-journal.js';
import { parsePeer, printRow } from '../peer-table.js';
import { type Figures, measureQueue } from './loads.js';

/*
  AMQP brokers under the same loads, in turn. Start them on 127.0.0.1 first. One unmeasured round warms all up.

    node dist/bench/macro/amqp/side-by-side.js [--rounds 3] [--messages 100000] NAME=PORT:PID...
*/

const { values, positionals } = parseArgs({
  options: { rounds: { type: 'string', default: '3' }, messages: { type: 'string', default: '100000' } },
  allowPositionals: true,
});
const brokers = positionals.map(parsePeer);
const [rounds, messages] = [Number(values.rounds), Number(values.messages)];
if (brokers.length === 0) throw new Error('name at least one broker as NAME=PORT:PID');
if (![rounds, messages].every((count) => Number.isInteger(count) && count > 0))
  throw new Error('--rounds and --messages must be positive integers');

printRow(['Load', ...brokers.map(({ name }) => name)]);
printRow(['---', ...brokers.map(() => '---:')]);
for (const type of ['classic', 'quorum'] as const) {
  const measured = brokers.map((): Figures[] => []);
  for (let round = 0; round <= rounds; round += 1)
    for (const [at, { target }] of brokers.entries()) {
      const figures = await measureQueue({ port: target.port, process: new BrokerProcess(target.pid) }, type, messages);
      if (round > 0) measured[at].push(figures);
    }
  for (const row of Object.keys(measured[0][0])) printRow([row, ...measured.map((all) => median(all.map((figures) => figures[row])))]);
}

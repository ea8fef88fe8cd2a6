import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BrokerUnderTest } from '../../robust-bench/broker-under-test.js';
import { type Account, AS_CLIENTS_DO, comeBack } from './fleet.js';

/*
  Measures how clients with a password each get in again after a restart, if the broker refuses logins as busy instead of holding them:

      node dist/bench/macro/auth/after-restart.js <folder> [clients] [rounds] [setting=value]...

  Users are made in the first run and stay in the folder: that takes much longer than the rest. Ends with 1 if somebody was dropped without an answer, waited
  for one for more than 10 s, or was not in within 40 s.
*/

const ANSWERED_MS_MAX = 10_000;
const ALL_IN_MS_MAX = 40_000;
const MADE_AT_ONCE = 8;
const MS_PER_TICK = 10;

async function makeUsers(broker: BrokerUnderTest, accounts: readonly Account[]): Promise<void> {
  const headers = { authorization: `Bearer ${broker.token}`, 'content-type': 'application/json' };
  const left = [...accounts];
  const makeSome = async (): Promise<void> => {
    for (let account = left.pop(); account !== undefined; account = left.pop()) {
      const body = JSON.stringify({ password: account.password });
      const made = await fetch(`${broker.httpUrl}/api/v1/mqtt/users/${account.username}`, { method: 'PUT', headers, body });
      if (!made.ok) throw new Error(`${account.username}: ${made.status} ${await made.text()}`);
    }
  };
  await Promise.all(Array.from({ length: MADE_AT_ONCE }, makeSome));
}

/** Milliseconds of processor time that a process has used. */
function processorMs(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ');
  return (Number(fields[11]) + Number(fields[12])) * MS_PER_TICK;
}

const seconds = (ms: number | undefined): string => `${((ms ?? 0) / 1000).toFixed(1)} s`;

async function main(folder: string, count: number, rounds: number, assignments: readonly string[]): Promise<void> {
  const accounts = Array.from({ length: count }, (_, i) => ({ username: `device-${i}`, password: `secret of ${i}` }));
  const start = (): Promise<BrokerUnderTest> => BrokerUnderTest.start(`data_path=${folder}`, 'auth.mqtt_wait_max=0', ...assignments);
  const made = join(folder, 'users-made');
  if (!existsSync(made) || Number(readFileSync(made, 'utf8')) < count) {
    mkdirSync(folder, { recursive: true });
    const maker = await start();
    await makeUsers(maker, accounts);
    await maker.stop();
    writeFileSync(made, String(count));
  }
  for (let round = 0; round < rounds; round += 1) {
    const broker = await start();
    const over = new AbortController();
    const before = processorMs(broker.target.pid);
    const { admittedMs, answeredMs, busy, dropped } = await comeBack(broker.target.port, accounts, AS_CLIENTS_DO, over.signal);
    const each = (processorMs(broker.target.pid) - before) / count;
    over.abort();
    await broker.stop();
    const [half, all, slowest] = [admittedMs[count >> 1], admittedMs.at(-1), answeredMs.at(-1)];
    if (dropped > 0 || (all ?? 0) > ALL_IN_MS_MAX || (slowest ?? 0) > ANSWERED_MS_MAX) process.exitCode = 1;
    process.stdout.write(
      `${count} clients: half in after ${seconds(half)}, all after ${seconds(all)}; slowest answer ${seconds(slowest)}, ` +
        `${busy} times busy, ${dropped} dropped; ${each.toFixed(1)} ms of processor each\n`,
    );
  }
}

const [folder, count = '1000', rounds = '3', ...assignments] = process.argv.slice(2);
if (folder === undefined) throw new Error('a folder for the data is needed');
await main(folder, Number(count), Number(rounds), assignments);

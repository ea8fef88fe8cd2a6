import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { BrokerUnderTest } from '../../robust-bench/broker-under-test.js';
import { planOfScenario } from '../../robust-bench/load-plan.js';
import { runLoad } from '../../robust-bench/run-load.js';
import { PlainClient, publishAll } from '../journal/plain-client.js';
import { launchChromium, Tab } from './open-pages.js';

/*
  The dashboard of a broker with 5,000 connections and 20,000 messages a second: how soon each page shows in Chromium, what it loads, its longest task, and
  how soon lists answer. With --minutes also the heap of an overview that stays open, after 5 minutes and at the end.

    node dist/bench/macro/dashboard/at-scale.js [--sessions 100000] [--retained 1000000] [--groups 1000] [--minutes 60]
*/

const LOAD = planOfScenario('p2p', { publishers: 200, subscribers: 200, topics: 200, idle: 4600, rate: 20_000, durationMs: 86_400_000 });
const LISTS = [
  'clients?sort=messagesInRate',
  'consumers?sort=lag',
  'streams?sort=bytes&activity=true',
  'mqtt/clients',
  'mqtt/clients?sort=messagesInRate',
  'mqtt/sessions',
  'mqtt/sessions?sort=queued',
  'mqtt/sessions?sort=behindMs',
  'mqtt/subscriptions',
  'mqtt/topics',
  'mqtt/retained',
  'overview',
];
const ASKS = 100;
const CONNECTING = 200;
const HEAP_FIRST_MINUTES = 5;

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Sessions that are away, each with a subscription of its own, and retained messages. */
async function fill({ target: { port } }: BrokerUnderTest, sessions: number, retained: number): Promise<void> {
  let next = 0;
  const leaveSessions = async (): Promise<void> => {
    for (let number = next++; number < sessions; number = next++) {
      const client = await PlainClient.connect(port, { clientId: `meter-${number}`, clean: false });
      await client.subscribe(`orders/${number}`, 1);
      client.socket.resetAndDestroy(); // So that its port is free at once.
    }
  };
  await Promise.all(Array.from({ length: CONNECTING }, leaveSessions));
  const publisher = await PlainClient.connect(port, { clientId: 'keeper', clean: true });
  await publishAll(publisher, retained, (number) => `state/${number % 1000}/${number}`, 32, 1000, true);
  await publisher.disconnect();
}

/** Consumer groups without members, each with offsets in all partitions of one stream, and lag in one of them. */
async function addGroups({ httpUrl, token }: BrokerUnderTest, groups: number): Promise<void> {
  if (groups === 0) return;
  const call = async (method: string, path: string, body: object): Promise<void> => {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    const answer = await fetch(`${httpUrl}/api/v1/${path}`, { method, headers, body: JSON.stringify(body) });
    const text = await answer.text();
    if (!answer.ok) throw new Error(`${path}: ${answer.status} ${text}`);
  };
  await call('POST', 'streams', { name: 'invoices', partitions: 16 });
  await call('POST', 'streams/invoices/records', { payload: 'unread' });
  for (let group = 0; group < groups; group += 1)
    await call('PUT', `groups/reader-${group}/offsets`, { topic: 'invoices', to: 'earliest' });
}

async function measureLists({ httpUrl, token }: BrokerUnderTest): Promise<void> {
  for (const list of LISTS) {
    const times: number[] = [];
    for (let ask = 0; ask < ASKS; ask += 1) {
      const beganMs = performance.now();
      const answer = await fetch(`${httpUrl}/api/v1/${list}`, { headers: { authorization: `Bearer ${token}` } });
      const text = await answer.text();
      if (!answer.ok) throw new Error(`${list}: ${answer.status} ${text}`);
      times.push(performance.now() - beganMs);
    }
    times.sort((a, b) => a - b);
    say(`${list.padEnd(32)} p50 ${times[ASKS / 2].toFixed(0)} ms, p99 ${times[ASKS * 0.99 - 1].toFixed(0)} ms`);
  }
}

async function measurePages(broker: BrokerUnderTest, minutes: number): Promise<void> {
  const browser = await launchChromium();
  try {
    const tab = await Tab.open(browser, broker);
    for (const place of await tab.places()) {
      const { tookMs, bytes, longestTaskMs } = await tab.show(place);
      say(`${place.padEnd(32)} ${tookMs.toFixed(0)} ms, ${(bytes / 1000).toFixed(0)} kB, longest task ${longestTaskMs} ms`);
    }
    if (minutes <= HEAP_FIRST_MINUTES) return;
    await tab.show('#/overview');
    await sleep(HEAP_FIRST_MINUTES * 60_000);
    const first = await tab.heapBytes();
    await sleep((minutes - HEAP_FIRST_MINUTES) * 60_000);
    const last = await tab.heapBytes();
    say(`heap ${first} bytes after ${HEAP_FIRST_MINUTES} minutes, ${last} after ${minutes}: ${(last / first).toFixed(2)} times`);
  } finally {
    await browser.close();
  }
}

const count = { type: 'string', default: '0' } as const;
const { values } = parseArgs({ options: { sessions: count, retained: count, groups: count, minutes: count } });
const broker = await BrokerUnderTest.start();
const end = new AbortController();
try {
  await fill(broker, Number(values.sessions), Number(values.retained));
  await addGroups(broker, Number(values.groups));
  let onFlowing = (): void => {};
  const flowing = new Promise<void>((resolve) => {
    onFlowing = resolve;
  });
  const load = runLoad(LOAD, broker.target, (_second, _tallies, phase) => phase === 'measuring' && onFlowing(), end.signal);
  const measure = async (): Promise<void> => {
    await flowing;
    await measureLists(broker);
    await measurePages(broker, Number(values.minutes));
  };
  await Promise.race([load, measure()]);
} finally {
  end.abort();
  await broker.stop();
}

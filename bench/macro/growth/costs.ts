import { setTimeout as delay } from 'node:timers/promises';
import { BrokerProcess } from '../../robust-bench/broker-process.js';
import type { BrokerUnderTest } from '../../robust-bench/broker-under-test.js';
import type { GrowthLoad } from './loads.js';

/** The load goes on for so much longer than it is measured, because its beginning is noticed late. */
const SPARE_MS = 700;
const POLL_MS = 100;

/** What the broker spent on one published message. */
export interface Costs {
  readonly messagesPerSecond: number;
  readonly cpuUs: number;
  readonly flushes: number;
  readonly wakeUps: number;
  readonly ringRecords: number;
  readonly faults: readonly string[];
}

interface Reading {
  readonly atMs: number;
  readonly cpuSeconds: number;
  readonly messages: number;
  readonly flushes: number;
  readonly wakeUps: number;
  readonly ringRecords: number;
}

/** @param warmupMs each shard compiles its own code, so a broker with many of them needs long to reach its speed. */
export async function measureCosts(broker: BrokerUnderTest, load: GrowthLoad, warmupMs: number, durationMs: number): Promise<Costs> {
  const before = await read(broker);
  let isOver = false;
  const running = load.run(broker, warmupMs + durationMs + SPARE_MS).finally(() => {
    isOver = true;
  });
  const measuring = async (): Promise<readonly [Reading, Reading]> => {
    while (!isOver && (await read(broker)).messages === before.messages) await delay(POLL_MS);
    await delay(warmupMs);
    const first = await read(broker);
    await delay(durationMs);
    return [first, await read(broker)];
  };
  const [faults, [first, last]] = await Promise.all([running, measuring()]);
  const messages = last.messages - first.messages;
  return {
    messagesPerSecond: (messages * 1000) / (last.atMs - first.atMs),
    cpuUs: ((last.cpuSeconds - first.cpuSeconds) * 1e6) / messages,
    flushes: (last.flushes - first.flushes) / messages,
    wakeUps: (last.wakeUps - first.wakeUps) / messages,
    ringRecords: (last.ringRecords - first.ringRecords) / messages,
    faults,
  };
}

async function read({ httpUrl, target }: BrokerUnderTest): Promise<Reading> {
  const page = await (await fetch(`${httpUrl}/metrics`)).text();
  return {
    atMs: performance.now(),
    cpuSeconds: new BrokerProcess(target.pid).cpuSeconds(),
    messages: sumOf(page, 'robustmq_messages_received_total'),
    flushes: sumOf(page, 'robustmq_wal_fsync_seconds_count'),
    wakeUps: sumOf(page, 'robustmq_link_wakeups_total'),
    ringRecords: sumOf(page, 'robustmq_link_records_total'),
  };
}

function sumOf(page: string, name: string): number {
  const samples = [...page.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'gm'))];
  if (samples.length === 0) throw new Error(`/metrics has no ${name}`);
  return samples.reduce((sum, [, value]) => sum + Number(value), 0);
}

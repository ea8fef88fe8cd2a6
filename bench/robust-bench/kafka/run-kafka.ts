import { setTimeout as delay } from 'node:timers/promises';
import { NativeTransport } from '../../../src/transport/native/native-transport.js';
import { NodeTransport } from '../../../src/transport/node/node-transport.js';
import { BrokerProcess } from '../broker-process.js';
import { busyShareOf, type ThreadTime } from '../generator-limit.js';
import { nativeFault } from '../open-transport.js';
import type { Screen } from '../run-series.js';
import { BenchTopic } from './bench-topic.js';
import { FRAME_BYTES_MAX } from './kafka-clients.js';
import { formatKafkaSeries, formatKafkaSeriesJson } from './kafka-comparison.js';
import { KafkaLoad } from './kafka-load.js';
import type { KafkaPlan } from './kafka-plan.js';
import { formatOutcome, jsonOf, type KafkaOutcome, outcomeOf } from './kafka-report.js';

/** A closed connection still has its number. */
const CONNECTIONS_SPARE = 64;
/** What was sent without acknowledgement is stored a moment later. */
const STORED_LOOKS = 20;
const STORED_LOOK_MS = 100;

export interface KafkaRequest {
  readonly plan: KafkaPlan;
  /** A second broker that gets the same load in turn, or null. */
  readonly against: Pick<KafkaPlan, 'host' | 'port' | 'pid'> | null;
  readonly rounds: number;
  readonly output: 'table' | 'json';
}

/** @returns whether every round on the first broker was sound. */
export async function runKafka({ plan, against, rounds, output }: KafkaRequest, screen: Screen, signal: AbortSignal): Promise<boolean> {
  if (against === null && rounds === 1) {
    const outcome = await measureKafka(plan, screen, signal);
    screen.out(output === 'json' ? jsonOf(plan, outcome) : formatOutcome(plan, outcome));
    return outcome.faults.length === 0;
  }
  const plans = against === null ? [plan] : [plan, { ...plan, ...against }];
  const series = plans.map((each) => ({ plan: each, rounds: [] as KafkaOutcome[] }));
  for (let round = 1; round <= rounds; round++) {
    for (const each of series) {
      signal.throwIfAborted();
      screen.live?.(`round ${round} of ${rounds}: ${each.plan.host}:${each.plan.port}`);
      each.rounds.push(await measureKafka(each.plan, screen, signal));
    }
  }
  screen.out(output === 'json' ? formatKafkaSeriesJson(series) : formatKafkaSeries(series));
  return series[0].rounds.every(({ faults }) => faults.length === 0);
}

export async function measureKafka(plan: KafkaPlan, screen: Pick<Screen, 'live'>, signal: AbortSignal): Promise<KafkaOutcome> {
  const run = Math.floor(Math.random() * 2 ** 31);
  const topic = await BenchTopic.open(plan, run);
  const connectionsMax = plan.producers + topic.partitions.length + CONNECTIONS_SPARE;
  const options = { connectionsMax, topicsMax: 4096, frameBytesMax: FRAME_BYTES_MAX };
  const transport = nativeFault() === null ? NativeTransport.open(options) : NodeTransport.open(options);
  let timer: NodeJS.Timeout | undefined;
  try {
    const load = new KafkaLoad(plan, transport, topic, run);
    const before = await topic.offsets('latest');
    await load.connect(plan.producers === 0 ? await topic.offsets('earliest') : before);
    timer = liveLines(load, screen);
    const broker = plan.pid === 0 ? null : new BrokerProcess(plan.pid);
    const readings: { readonly own: number; readonly broker: number; readonly thread: ThreadTime }[] = [];
    await load.run(() => {
      const { user, system } = process.cpuUsage();
      readings.push({ own: (user + system) / 1e6, broker: broker?.cpuSeconds() ?? 0, thread: load.threadTime() });
    }, signal);
    const [from, to] = readings;
    const cpu = {
      own: to.own - from.own,
      broker: broker === null ? null : to.broker - from.broker,
      busyShare: busyShareOf(from.thread, to.thread),
    };
    const stored = plan.producers === 0 ? null : await storedSince(topic, before, load.tally.acknowledged);
    return outcomeOf(plan, load.tally, load.connections, cpu, stored);
  } finally {
    clearInterval(timer);
    transport.close();
    await topic.close();
  }
}

async function storedSince(topic: BenchTopic, before: readonly number[], expected: number): Promise<number> {
  for (let look = 0; ; look += 1) {
    const now = await topic.offsets('latest');
    const stored = now.reduce((sum, offset, partition) => sum + offset - (before[partition] ?? 0), 0);
    if (stored >= expected || look === STORED_LOOKS) return stored;
    await delay(STORED_LOOK_MS);
  }
}

function liveLines({ tally }: KafkaLoad, { live }: Pick<Screen, 'live'>): NodeJS.Timeout | undefined {
  if (live === null) return undefined;
  let [second, acknowledged, received] = [0, 0, 0];
  return setInterval(() => {
    second += 1;
    const arrived = tally.received + tally.foreign;
    live(`${String(second).padStart(4)} s  produced ${tally.acknowledged - acknowledged}/s  consumed ${arrived - received}/s`);
    acknowledged = tally.acknowledged;
    received = arrived;
  }, 1000);
}

import { setTimeout as delay } from 'node:timers/promises';
import { type ChannelModel, connect } from 'amqplib';
import type { BrokerProcess } from '../../robust-bench/broker-process.js';

/* Loads by amqplib, a client that is not ours: persistent messages of 1 KiB, 500 unconfirmed, and a prefetch count of 200. */

const BODY = Buffer.alloc(1024, 'm');
const PERSISTENT = { persistent: true };
const UNCONFIRMED_MAX = 500;
const PREFETCH = 200;
const PACED_PER_SECOND = 5000;

export interface Target {
  readonly port: number;
  readonly process: BrokerProcess;
}

/** Results by the name of their row. */
export type Figures = Record<string, number>;

async function publish(connection: ChannelModel, queue: string, count: number): Promise<void> {
  const channel = await connection.createConfirmChannel();
  await new Promise<void>((resolve, reject) => {
    let sent = 0;
    let confirmed = 0;
    const fill = (): void => {
      for (; sent < count && sent - confirmed < UNCONFIRMED_MAX; sent += 1) channel.sendToQueue(queue, BODY, PERSISTENT, onConfirm);
    };
    const onConfirm = (error: unknown): void => {
      confirmed += 1;
      if (error) reject(error);
      else if (confirmed === count) resolve();
      else fill();
    };
    fill();
  });
  await channel.close();
}

/** @returns the 99th percentile of the milliseconds from a publish to its confirm. */
async function publishPaced(connection: ChannelModel, queue: string, count: number): Promise<number> {
  const channel = await connection.createConfirmChannel();
  const latencies: number[] = [];
  const beganMs = performance.now();
  for (let sent = 0; sent < count; await delay(1)) {
    const nowMs = performance.now();
    for (const due = Math.min(count, ((nowMs - beganMs) * PACED_PER_SECOND) / 1000); sent < due; sent += 1)
      channel.sendToQueue(queue, BODY, PERSISTENT, () => latencies.push(performance.now() - nowMs));
  }
  await channel.waitForConfirms();
  await channel.close();
  return latencies.sort((left, right) => left - right)[Math.floor(0.99 * count)];
}

/** Acknowledges each message by itself, as most applications do. */
async function consume(connection: ChannelModel, queue: string, count: number): Promise<void> {
  const channel = await connection.createChannel();
  await channel.prefetch(PREFETCH);
  let left = count;
  await new Promise<void>((resolve, reject) => {
    const started = channel.consume(queue, (message) => {
      if (message === null) return reject(new Error('the broker cancelled the consumer'));
      channel.ack(message);
      left -= 1;
      if (left === 0) resolve();
    });
    started.catch(reject);
  });
  await channel.close();
}

/** Fills a queue, empties it, does both at once, and then does both at a fixed rate. */
export async function measureQueue(target: Target, type: 'classic' | 'quorum', count: number): Promise<Figures> {
  const open = (): Promise<ChannelModel> => connect(`amqp://127.0.0.1:${target.port}`);
  const [producer, consumer] = [await open(), await open()];
  const queue = `side-by-side-${process.pid}`;
  const figures: Figures = {};
  const measure = async (name: string, load: () => Promise<unknown>): Promise<void> => {
    const brokerBefore = target.process.cpuSeconds();
    const clientBefore = performance.eventLoopUtilization();
    await load();
    const { active, idle, utilization } = performance.eventLoopUtilization(clientBefore);
    figures[`${type}, ${name}: messages/s`] = (count * 1000) / (active + idle);
    figures[`${type}, ${name}: broker CPU, us a message`] = ((target.process.cpuSeconds() - brokerBefore) * 1e6) / count;
    figures[`${type}, ${name}: client busy, %`] = 100 * utilization;
  };
  const channel = await producer.createChannel();
  await channel.assertQueue(queue, { arguments: { 'x-queue-type': type } });
  try {
    await measure('publish', () => publish(producer, queue, count));
    await measure('consume', () => consume(consumer, queue, count));
    await measure('both', () => Promise.all([publish(producer, queue, count), consume(consumer, queue, count)]));
    const paced = Math.ceil(count / 5);
    const [p99] = await Promise.all([publishPaced(producer, queue, paced), consume(consumer, queue, paced)]);
    figures[`${type}, both at ${PACED_PER_SECOND}/s: confirm p99, ms`] = p99;
    return figures;
  } finally {
    await channel.deleteQueue(queue);
    await Promise.all([producer.close(), consumer.close()]);
  }
}

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import mqtt, { type MqttClient } from 'mqtt';
import { read, said } from '../clients/run-ctl.js';
import type { BrokerProcess } from '../harness/broker-process.js';
import { eventually } from '../resilience/deadline.js';

export const WAIT_MS = 120_000;
/** Small segments and short times, and no disk cache, so that every read of an evicted record needs the store. */
export const TIERING: readonly string[] = [
  ...['kafka.tcp.enabled=true', 'kafka.tcp.port=0', 'journal.segment_bytes=1MiB'],
  ...['object_bytes=1MiB', 'upload_interval=1s', 'cache_bytes=0', 'delete_grace=1s', 'orphan_grace=2s'].map((it) => `storage.remote.${it}`),
];
const TOPIC = 'history/one';
const PAYLOAD_BYTES = 4000;

export const payloadOf = (number: number): string => String(number).padEnd(PAYLOAD_BYTES, String(number % 10 === 0 ? '.' : '-'));
export const numbersBelow = (end: number): number[] => Array.from({ length: end }, (_, number) => number);

/** Creates the stream `history`, which evicts whatever it can. */
export async function createHistory(broker: BrokerProcess): Promise<void> {
  const limits = ['--retention-time', '0', '--local-retention-bytes', '1B'];
  await said(broker, 'stream', 'create', 'history', '--filters', 'history/#', '--partitions', '1', '--tier', 'behind', ...limits);
}

/** Publishes numbered messages, and waits for their acknowledgements. */
export async function publish(broker: BrokerProcess, from: number, to: number, payload = payloadOf): Promise<void> {
  const client = await mqtt.connectAsync(broker.url, { reconnectPeriod: 0 });
  for (let first = from; first < to; first += 20) {
    const some = numbersBelow(Math.min(20, to - first));
    await Promise.all(some.map((more) => client.publishAsync(TOPIC, payload(first + more), { qos: 1 })));
  }
  await client.endAsync();
}

/** Connects a persistent session. @returns the numbers of its messages, as they come; -1 stands for a wrong payload. */
export async function listen(context: TestContext, broker: BrokerProcess, clientId: string): Promise<[MqttClient, number[]]> {
  const client = mqtt.connect(broker.url, { clientId, clean: false, reconnectPeriod: 0 });
  context.after(() => client.end(true));
  const numbers: number[] = [];
  client.on('message', (_topic, payload) => numbers.push(numberOf(payload.toString())));
  await new Promise((resolve, reject) => client.once('connect', resolve).on('error', reject));
  return [client, numbers];
}

/** Reads `history` to its end with kcat. @param offset as for kcat's -o. */
export function fetchAll(broker: BrokerProcess, offset = 'beginning', timeoutMs: number = WAIT_MS): Promise<number[]> {
  return fetchFrom(`127.0.0.1:${broker.portOf('kafka.tcp')}`, offset, timeoutMs);
}

/** As `fetchAll`, for any payloads. */
export function fetchLines(broker: BrokerProcess): Promise<string[]> {
  return linesFrom(`127.0.0.1:${broker.portOf('kafka.tcp')}`, 'beginning', WAIT_MS);
}

/** As `fetchAll`, from the Kafka listener at an address. */
export async function fetchFrom(address: string, offset = 'beginning', timeoutMs: number = WAIT_MS): Promise<number[]> {
  return (await linesFrom(address, offset, timeoutMs)).map(numberOf);
}

async function linesFrom(address: string, offset: string, timeoutMs: number): Promise<string[]> {
  const args = ['-C', '-b', address, '-t', 'history', '-o', offset, '-e', '-q'];
  const child = spawn('kcat', args, { timeout: timeoutMs, killSignal: 'SIGKILL' });
  const [out, errors, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
  assert.deepEqual([code, errors], [0, '']);
  return out.split('\n').slice(0, -1);
}

export async function statusOf(broker: BrokerProcess): Promise<{ localBytes: number; lagBytes: number; objects: number }> {
  return await read(broker, 'storage', 'status');
}

/** Waits until only the active segment has records. */
export async function untilEvicted(broker: BrokerProcess): Promise<void> {
  const isEvicted = async (): Promise<boolean> => {
    await said(broker, 'storage', 'evict');
    const { localBytes, lagBytes } = await statusOf(broker);
    return lagBytes === 0 && localBytes < 1.2 * 2 ** 20;
  };
  await eventually('the records are uploaded and evicted', isEvicted, WAIT_MS);
}

function numberOf(payload: string): number {
  const number = Number.parseInt(payload, 10);
  return payload === payloadOf(number) ? number : -1;
}

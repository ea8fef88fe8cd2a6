import type { TestContext } from 'node:test';
import { BrokerProcess } from '../harness/broker-process.js';
import { FaultyProxy } from '../storage/objects/faulty-proxy.js';
import { startS3 } from '../storage/objects/servers.js';
import { createHistory, TIERING } from './tiered-broker.js';

/** Starts a broker with the stream `history`, whose S3 store is behind a proxy that can fail. */
export async function startBehindProxy(context: TestContext, ...more: string[]): Promise<[BrokerProcess, FaultyProxy]> {
  const s3 = await startS3();
  const proxy = await FaultyProxy.start(s3.endpoint);
  const remote = [`url=${s3.url}`, `endpoint=${proxy.endpoint}`, `region=${s3.region}`, `access_key_id=${s3.accessKeyId}`];
  const settings = [...remote, `secret_access_key=${s3.secretAccessKey}`, 'cache_bytes=64MiB'].map(
    (setting) => `storage.remote.${setting}`,
  );
  const broker = new BrokerProcess({ settings: [...TIERING, ...settings, ...more] });
  context.after(async () => {
    await broker.dispose();
    await proxy.stop();
    await s3.stop();
  });
  await broker.start();
  await createHistory(broker);
  return [broker, proxy];
}

export function isAlarmed({ log }: BrokerProcess): boolean {
  return log.findLast((line) => Reflect.get(line, 'alarm') === 'store-failing')?.event === 'alarm.activated';
}

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { said } from '../../clients/run-ctl.js';
import type { BrokerOptions } from '../../harness/broker-process.js';
import { BrokerProcess, brokerFolder } from '../../harness/broker-process.js';
import { runServer } from '../restore-runs.js';

export const ALL_PROTOCOLS: readonly string[] = [
  ...['kafka.tcp', 'amqp.tcp', 'rocketmq.broker'].flatMap((listener) => [`${listener}.enabled=true`, `${listener}.port=0`]),
  'journal.segment_bytes=1MiB',
];

export function backupFolder(context: TestContext): string {
  return brokerFolder(context, 'backup');
}

/** Restores a backup into a new directory, verifies its files, and runs a broker on it. */
export async function withRestored(location: string, options: BrokerOptions, use: (broker: BrokerProcess) => Promise<void>): Promise<void> {
  const broker = new BrokerProcess(options);
  try {
    const { code, err } = await runServer([...(options.settings ?? []), `data_path=${broker.dataPath}`], 'restore', location);
    assert.equal(code, 0, err);
    assert.match(await said(broker, 'journal', 'verify'), /^OK/);
    await broker.start();
    await use(broker);
    assert.deepEqual(broker.alarms(), []);
  } finally {
    await broker.dispose();
  }
}

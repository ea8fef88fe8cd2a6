import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { said } from '../../clients/run-ctl.js';
import type { BrokerOptions } from '../../harness/broker-process.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { runServer } from '../restore-runs.js';
import { TEST_DISK } from '../run-options.js';

export const ALL_PROTOCOLS: readonly string[] = [
  ...['kafka.tcp', 'amqp.tcp', 'rocketmq.broker'].flatMap((listener) => [`${listener}.enabled=true`, `${listener}.port=0`]),
  'journal.segment_bytes=1MiB',
];

export function backupFolder(context: TestContext): string {
  const folder = mkdtempSync(join(TEST_DISK, 'robustmq-backup-'));
  context.after(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
  return folder;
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

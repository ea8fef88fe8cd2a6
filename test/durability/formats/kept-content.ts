import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { connect, connectAsync } from 'mqtt';
import { ctlAt } from '../../harness/cluster-node.js';
import { eventually } from '../../resilience/deadline.js';

/* What the archives have since format 20: a command that was kept when its segment went, in a stream that gets it by its priority. */

export const KEPT_SETTINGS: readonly string[] = ['journal.segment_bytes=1MiB'];
const SESSION = { clientId: 'kept-device', clean: false, reconnectPeriod: 0 };
const TOPIC = 'kept/commands';

export async function fillKept(url: string, dataPath: string): Promise<void> {
  await ctlAt(dataPath, 'stream', 'create', 'all-kept', '--filters', 'kept/#', '--partitions', '1');
  await ctlAt(
    dataPath,
    'stream',
    'create',
    'kept',
    '--filters',
    'kept/+',
    '--partitions',
    '1',
    '--retention-bytes',
    '1KiB',
    '--priority',
    '1',
  );
  const device = await connectAsync(url, SESSION);
  await device.subscribeAsync(TOPIC, { qos: 1 });
  await device.endAsync();
  const sender = await connectAsync(url);
  const fillSegments = async (): Promise<void> => {
    for (let count = 0; count < 25; count += 1) await sender.publishAsync('kept/meter', Buffer.alloc(100_000), { qos: 1 });
  };
  const segments = (): string[] => readdirSync(join(dataPath, 'journal', 'lane-0')).filter((name) => /^segment-.*\.mdb$/.test(name));
  await fillSegments();
  await sender.publishAsync(TOPIC, 'stored', { qos: 1 });
  const newest = segments().sort().at(-1) ?? '';
  await fillSegments();
  await sender.endAsync();
  await eventually('the segment of the command is removed', () => !segments().includes(newest), 60_000);
}

export async function expectKept(url: string, dataPath: string): Promise<void> {
  assert.match(await ctlAt(dataPath, 'stream', 'show', 'kept'), /Priority +1\n/);
  const device = connect(url, SESSION);
  const payload = await new Promise<Buffer>((resolve) => device.once('message', (_topic, bytes) => resolve(bytes)));
  await device.endAsync();
  assert.equal(String(payload), 'stored');
}

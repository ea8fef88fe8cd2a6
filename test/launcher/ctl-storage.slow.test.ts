import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { read, run, said } from '../clients/run-ctl.js';
import { BrokerProcess } from '../harness/broker-process.js';

const store = mkdtempSync(join(tmpdir(), 'robustmq-store-'));
after(() => rmSync(store, { recursive: true, force: true }));

test('robust-ctl storage: it uploads a stream, shows it, and names an object that is damaged or missing', async (context) => {
  const broker = await BrokerProcess.start(context, 'runtime.shards=3', `storage.remote.url=file://${store}`);
  await said(broker, 'stream', 'create', 'events', '--tier', 'behind', '--partitions', '3');
  for (const partition of ['0', '1', '2']) await said(broker, 'stream', 'produce', 'events', 'hello', '--partition', partition);
  assert.match(await said(broker, 'storage', 'upload', 'events'), /^uploaded/);

  const status = await read(broker, 'storage', 'status');
  assert.deepEqual([status.streams[0].name, status.lagBytes, status.remoteBytes > 0], ['events', 0, true]);
  assert.match(await said(broker, 'storage', 'status'), /^events +behind /m);
  assert.match(await said(broker, 'storage', 'evict', '--dry-run'), /^would evict /);
  assert.match(await said(broker, 'storage', 'gc'), /^deleted 0 expired objects and 0 orphans/);
  assert.match(await said(broker, 'storage', 'verify'), new RegExp(`^OK: ${status.objects} intact`));

  const names = readdirSync(store, { recursive: true, encoding: 'utf8' });
  const name = names.find((path) => path.startsWith('parts/') && statSync(join(store, path)).isFile()) ?? assert.fail('no object');
  const expectProblem = async (fault: string): Promise<void> => {
    const { code, out } = await run(broker, 'storage', 'verify', 'events');
    assert.equal(code, 1);
    assert.match(out, new RegExp(`^${name} +${fault} `, 'm'));
  };
  const bytes = readFileSync(join(store, name));
  bytes[0] ^= 1;
  writeFileSync(join(store, name), bytes);
  await expectProblem('damaged');
  rmSync(join(store, name));
  await expectProblem('missing');
});

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { SCHEMA_REGISTER } from '../../../src/admin/questions/schemas.js';
import { SECRET_SET } from '../../../src/admin/questions/secrets.js';
import { NodeClient } from '../../../src/launcher/ctl/node-client.js';
import { read, said } from '../../clients/run-ctl.js';
import { eventually } from '../../resilience/deadline.js';
import { Receiver } from '../../runtime/operations/operators/connectors/receiver.js';

/* What the archives have since format 14: a paused sink with a position and a dead letter, its rule, the rule's schema, and a secret. */

const SECRET = 'a stored secret';
const SCHEMA = '{"type":"record","name":"Reading","fields":[{"name":"n","type":"int"}]}';
const SQL = `SELECT map_get('n', schema_decode('reading', payload)) AS n FROM "readings"`;

function untilCounted(dataPath: string, rows: number): Promise<void> {
  return eventually(`the sink has ${rows} rows and a dead letter`, async () => {
    const { counts, deadLettersWaiting } = await read({ dataPath }, 'sink', 'show', 'copy');
    return counts.rows === rows && deadLettersWaiting === 1;
  });
}

export async function fillConnectors(dataPath: string): Promise<void> {
  const node = new NodeClient(dataPath);
  await node.put(SECRET_SET, { tenant: 'default', name: 'key', value: SECRET, url: '', isConfined: false });
  await node.put(SCHEMA_REGISTER, { tenant: 'default', subject: 'reading', type: 'avro', schema: SCHEMA, references: [] });
  for (const name of ['readings', 'copies']) await said(node, 'stream', 'create', name, '--partitions', '1');
  await said(node, 'rule', 'create', 'decode', '--sql', SQL);
  await said(node, 'sink', 'create', 'copy', '--to', 'stream:copies', '--rule', 'decode');
  // In Avro the bytes of "B" and "D" are the numbers 33 and 34.
  for (const payload of ['B', 'not Avro']) await said(node, 'mqtt', 'publish', 'readings', payload);
  await untilCounted(dataPath, 1);
  await said(node, 'sink', 'pause', 'copy');
  await said(node, 'mqtt', 'publish', 'readings', 'D');
}

export async function expectConnectors(context: TestContext, dataPath: string, format: number): Promise<void> {
  const node = { dataPath };
  await untilCounted(dataPath, 1);
  assert.match(await said(node, 'sink', 'dead-letters', 'copy'), /readings:0@1 .*not Avro/);
  const { upgradeAdvice } = await read(node, 'sink', 'show', 'copy');
  assert.equal(upgradeAdvice?.command, format === 14 ? 'robust-ctl sink test copy' : undefined);
  await said(node, 'sink', 'resume', 'copy');
  await untilCounted(dataPath, 2);
  await said(node, 'sink', 'update', 'copy', '--option', 'batch_rows=10');
  assert.equal((await read(node, 'sink', 'show', 'copy')).upgradeAdvice, undefined);
  const receiver = await Receiver.start(context);
  const flags = ['--stream', 'copies', '--from', 'earliest', '--option', 'envelope=false', '--secret', 'header.X-Key=key'];
  await said(node, 'sink', 'create', 'hook', '--to', receiver.url, ...flags);
  assert.deepEqual([await receiver.until(2), receiver.last.headers['x-key']], [[{ n: 33 }, { n: 34 }], SECRET]);
}

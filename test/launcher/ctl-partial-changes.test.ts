import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { read, said } from '../clients/run-ctl.js';
import { BrokerProcess } from '../harness/broker-process.js';

test('robust-ctl: commands that change a tenant or an operator change only what they name', async (context) => {
  const broker = await BrokerProcess.start(context, 'runtime.shards=3');
  const tenantOf = async (name: string): Promise<object> => {
    const { quotas, comment } = (await read(broker, 'tenant', 'list')).items.find((row: { name: string }) => row.name === name);
    return { ...Object.fromEntries(Object.entries(quotas).filter(([, value]) => value !== 0)), comment };
  };
  const set = (...args: string[]): Promise<string> => said(broker, 'tenant', 'set', ...args);
  await set('qq', '--streams', '1');
  await set('q', '--connections', '10', '--comment', 'on trial');
  await set('q', '--storage', '1GiB');
  assert.deepEqual(await tenantOf('q'), { connections: 10, storageBytes: 2 ** 30, comment: 'on trial' });
  await Promise.all([set('q', '--sessions', '5'), set('q', '--connections', 'none'), set('q', '--storage', '0')]);
  assert.deepEqual(await tenantOf('q'), { sessions: 5, comment: 'on trial' });
  await set('default', '--retained', '7');
  assert.deepEqual(await tenantOf('default'), { retained: 7, comment: '' });

  const passwordFile = join(broker.dataPath, 'ann.password');
  writeFileSync(passwordFile, 'correct horse battery');
  await said(broker, 'operator', 'add', 'ann', '--role', 'viewer', '--tenant', 'q', '--password-file', passwordFile);
  const afterRole = async (...args: string[]): Promise<unknown[]> => {
    await said(broker, 'operator', 'role', 'ann', ...args);
    const [{ role, tenant }] = (await read(broker, 'operator', 'list')).items;
    return [role, tenant];
  };
  assert.deepEqual(await afterRole('admin'), ['admin', 'q']);
  assert.deepEqual(await afterRole('viewer', '--all-tenants'), ['viewer', null]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BrokerError } from '../../src/base/errors.js';
import { SILENT_LOGGER } from '../../src/base/logger.js';
import { secretKeyIn } from '../../src/base/secret-keys.js';
import type { Command } from '../../src/metadata/catalogue/commands.js';
import { createBootstrapAccounts } from '../../src/runtime/main/bootstrap-accounts.js';
import { countUnchangedAccounts } from '../../src/runtime/serving/metadata/bootstrap-marks.js';
import { BOOTSTRAP_SCHEMA } from '../../src/settings/bootstrap-schema.js';
import { eventually } from '../resilience/deadline.js';
import { OneCatalogue } from './one-catalogue.js';

const ADMIN = { tenant: 'default', name: 'admin' };
const DELETE_ADMIN: Command = { kind: 'delete-user', key: ADMIN, expected: null };
const PUT_ADMIN: Command = {
  kind: 'put-user',
  value: { ...ADMIN, passwordHash: '', scram: [], isSuperuser: false, comment: 'by hand' },
  expected: null,
};

function start(cluster: Pick<OneCatalogue, 'copy' | 'apply'>, settings: object = { password: 'first' }): Promise<void> {
  const metadata = { catalogue: cluster.copy, propose: async (commands: readonly Command[]) => cluster.apply(commands) };
  return createBootstrapAccounts(BOOTSTRAP_SCHEMA.parse(settings), metadata, SILENT_LOGGER, () => true);
}

test('bootstrap: nodes that start together create each account once, with the rights that it was given', async () => {
  const cluster = new OneCatalogue();
  const { reader } = cluster.copy;
  const shop = { name: 'ü/'.repeat(64), password: '€'.repeat(250), secret_key: true };
  const settings = { password: 'first', operator_password: 'long enough', users: [shop] };
  await Promise.all([start(cluster, settings), start(cluster, settings)]);
  const users = reader.list('user', { limit: 10 }).map(({ name, isSuperuser, scram }) => [name, isSuperuser, secretKeyIn(scram)]);
  assert.deepEqual(users, [
    ['admin', true, null],
    [shop.name, false, Buffer.from(shop.password)],
  ]);
  assert.equal(reader.get('operator', { name: 'admin' })?.role, 'admin');
  assert.deepEqual([countUnchangedAccounts(reader, 'user'), countUnchangedAccounts(reader, 'operator')], [2, 1]);
});

test('bootstrap: an account that existed, was changed or was deleted stays so', async () => {
  for (const existedBefore of [true, false]) {
    const cluster = new OneCatalogue();
    const { reader } = cluster.copy;
    if (!existedBefore) await start(cluster);
    cluster.apply([PUT_ADMIN]);
    await start(cluster);
    assert.equal(reader.get('user', ADMIN)?.comment, 'by hand');
    assert.equal(countUnchangedAccounts(reader, 'user'), 0);
    cluster.apply([DELETE_ADMIN]);
    await start(cluster);
    assert.equal(reader.count('user'), 0);
    await start({ copy: new OneCatalogue().copy, apply: (commands) => cluster.apply(commands) });
    assert.equal(reader.count('user'), 0, 'also if the node has a stale catalogue');
  }
});

test('bootstrap: without a leader the node starts, and the account follows', async () => {
  const cluster = new OneCatalogue();
  let hasLeader = false;
  const apply: OneCatalogue['apply'] = (commands) => {
    if (!hasLeader) throw new BrokerError('RMQ-1029', '');
    return cluster.apply(commands);
  };
  await start({ copy: cluster.copy, apply });
  hasLeader = true;
  await eventually('the user exists', () => cluster.copy.reader.count('user') === 1);
});

test('bootstrap: a password that SASL forbids is refused, and can be corrected', async () => {
  const cluster = new OneCatalogue();
  await assert.rejects(start(cluster, { password: 'a\ue000' }), /bootstrap user "admin": .*SASLprep/);
  await start(cluster);
  assert.equal(cluster.copy.reader.count('user'), 1);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { SignJWT } from 'jose';
import type { Origin } from '../../../../src/auth/ports.js';
import { RecordingLogger } from '../../../../src/base/logger.js';
import { chooseTenant } from '../../../../src/broker/topics/tenants/tenant-choice.js';
import type { Command } from '../../../../src/metadata/catalogue/commands.js';
import { NO_QUOTAS } from '../../../../src/metadata/catalogue/resources.js';
import { BrokerShards } from '../../../../src/runtime/operations/operators/broker-shards.js';
import { CatalogueChanges } from '../../../../src/runtime/operations/operators/catalogue-changes.js';
import { SETTINGS_SCHEMA } from '../../../../src/settings/schema.js';
import { generatedToken, idOf, openClient } from '../../../metadata/grpc/public-client.js';
import { eventually } from '../../../resilience/deadline.js';
import { OneCatalogue } from '../../one-catalogue.js';
import { open, settingsFor, TRANSPORTS, withNode } from '../../running-node.js';

const putTenant = (name: string): Command => ({ kind: 'put-tenant', value: { name, quotas: NO_QUOTAS, comment: '' }, expected: 0 });

/** Two shards, the authentication thread and another node, each of which confirms when the test says so. */
function changesWithHeldThreads() {
  const catalogue = new OneCatalogue();
  const entries: (readonly Command[])[] = [];
  const waits: { who: string; confirm: (isDone: boolean) => void }[] = [];
  const hold = (who: string): Promise<boolean> => new Promise((confirm) => waits.push({ who, confirm }));
  const log = new RecordingLogger();
  const changes = new CatalogueChanges({
    reader: catalogue.copy.reader,
    propose: async (commands) => {
      entries.push(commands);
      return catalogue.apply(commands);
    },
    shards: new BrokerShards(2, () => ({ groups: 2, groupLanes: 2, lanes: 2 }), null),
    others: { catchUp: () => hold('node').then(() => []) },
    enquiries: { ordersDone: (shard) => hold(`shard ${shard}`) },
    authCaughtUp: () => hold('auth'),
    log,
  });
  return { changes, entries, waits, log };
}

test('catalogue changes: a tenant and its stream share one entry, and the caller gets only the outcomes of its own commands', async () => {
  const { changes, entries, waits } = changesWithHeldThreads();
  const outcomes = changes.change([putTenant('plant'), putTenant('default'), putTenant('depot')]);
  await nextTurn();
  for (const { confirm } of waits) confirm(true);
  assert.deepEqual(
    (await outcomes).map(({ isOk }) => isOk),
    [true, false, true],
  );
  assert.deepEqual(
    entries.map((entry) => entry.map(({ kind }) => kind)),
    [['put-tenant', 'create-stream', 'put-tenant', 'put-tenant', 'create-stream']],
  );
});

for (const last of ['shard 0', 'shard 1', 'auth', 'node'])
  test(`catalogue changes: a change is not confirmed before ${last} has it`, async () => {
    const { changes, waits } = changesWithHeldThreads();
    let isConfirmed = false;
    const change = changes.change([putTenant('plant')]).then(() => {
      isConfirmed = true;
    });
    await nextTurn();
    for (const { who, confirm } of waits) if (who !== last) confirm(true);
    await nextTurn();
    assert.equal(isConfirmed, false);
    waits.find(({ who }) => who === last)?.confirm(true);
    await change;
    assert.deepEqual(changes.silent, []);
  });

test('catalogue changes: changes of one revision share a wait, and a silent shard is named', async () => {
  const { changes, waits, log } = changesWithHeldThreads();
  const both = Promise.all([changes.change([putTenant('plant')]), changes.change([putTenant('depot')])]);
  await nextTurn();
  assert.equal(waits.length, 4);
  for (const { who, confirm } of waits) confirm(who !== 'shard 1');
  await both;
  assert.deepEqual(changes.silent, [1]);
  assert.deepEqual(
    log.records.map(({ sentence }) => sentence),
    ['shard 1 did not confirm a change of the catalogue'],
  );
});

test('catalogue changes: the client of a tenant that has no stream is refused, and does not land in the default tenant', () => {
  const directory = {
    tenants: { facts: new Map([['default', { number: 1, limits: null }]]) },
    access: { authenticator: { hasTenant: (name: string) => ['default', 'plant'].includes(name), hasUser: () => false } },
  };
  const choose = (clientId: string, username: string | null) =>
    chooseTenant(directory, { clientId, username, tenant: null }, { tenant: '' } as Origin);
  assert.equal(choose('plant@device', null), 'the tenant does not exist');
  assert.equal(choose('device', 'plant@ann'), 'the tenant does not exist');
  assert.deepEqual(choose('other@device', null), { tenant: 'default', clientId: 'other@device', userName: null, namesOtherTenant: false });
});

test('catalogue changes: the first device of a new tenant is in that tenant, after an admin operation and after gRPC', async (context) => {
  const usual = settingsFor(TRANSPORTS[0], 3);
  const secret = 'of a test and of nothing else, 32 bytes';
  const sources = [{ name: 'tokens', type: 'jwt', algorithms: ['HS256'], secret, tenants: ['*'] }];
  const { auth } = SETTINGS_SCHEMA.parse({ auth: { anonymous: true, chain: ['tokens'], sources } });
  const password = await new SignJWT({}).setProtectedHeader({ alg: 'HS256' }).setSubject('device').sign(Buffer.from(secret));
  await withNode({ ...usual, auth, grpc: { ...usual.grpc, enabled: true } }, async (node) => {
    const { url } = node.listeners[0];
    const grpc = openClient(context, node.grpcAddress, generatedToken(usual.data_path));
    const overGrpc = (name: string, number: number): Promise<unknown> => {
      const resource = { resource: { $case: 'tenant', value: { name, comment: '', quotas: undefined } } } as const;
      const request = { resource, requestId: idOf(number) };
      return new Promise((resolve, reject) => grpc.put(request, (error, response) => (error === null ? resolve(response) : reject(error))));
    };
    const watcher = await open(url);
    const heard: string[] = [];
    watcher.on('message', (_, payload) => heard.push(String(payload)));
    await watcher.subscribeAsync('readings', { qos: 1 });
    for (let number = 1; number <= 20; number += 1) {
      const name = `plant${number}`;
      await (number % 2 === 0 ? overGrpc(name, number) : node.query({ verb: 'ask', question: 'mqtt-tenant-put', ask: { name } }));
      const device = await open(url, { clientId: `${name}@device`, username: 'device', password });
      await device.publishAsync('readings', name, { qos: 1 });
      await device.endAsync();
    }
    await watcher.publishAsync('readings', 'end', { qos: 1 });
    await eventually('the last message has arrived', () => heard.includes('end'));
    await watcher.endAsync();
    assert.deepEqual(heard, ['end']);
  });
});

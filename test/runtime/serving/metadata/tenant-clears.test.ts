import assert from 'node:assert/strict';
import { test } from 'node:test';
import { status } from '@grpc/grpc-js';
import { BANS, USER_IMPORT, USER_LIST } from '../../../../src/admin/questions/mqtt-access.js';
import { TENANTS } from '../../../../src/admin/questions/mqtt-rules.js';
import { scramKeysText } from '../../../../src/base/scram-keys.js';
import type { Command } from '../../../../src/metadata/catalogue/commands.js';
import { NO_QUOTAS } from '../../../../src/metadata/catalogue/resources.js';
import { CatalogueService, Consistency } from '../../../../src/metadata/grpc/generated/robustmq/v1/catalogue.js';
import type { ProposeAnswer } from '../../../../src/metadata/requests.js';
import { TenantClears } from '../../../../src/runtime/serving/metadata/tenant-clears.js';
import { Operator } from '../../../auth/operator.js';
import { sharedDataPath } from '../../../clients/shared-broker.js';
import { generatedToken, idOf, NO_ID, openClient } from '../../../metadata/grpc/public-client.js';
import { answerOf, failureOf } from '../../../metadata/grpc/raw-calls.js';
import { StubAccess } from '../../../metadata/grpc/stub-access.js';
import { sharedNode } from '../../shared-node.js';

const USERS = 2500;
const NAMES = Array.from({ length: USERS }, (_, at) => `device-${at}`);
const CLEAR: Command = { kind: 'clear-tenant', key: { name: 'fleet' }, expected: null };

test('tenant clears: gRPC deletes a large tenant in steps, and keeps its expected revision and request id', async (context) => {
  const node = await sharedNode('grpc.enabled=true', 'grpc.port=0');
  const operator = new Operator(node);
  const client = openClient(context, node.grpcAddress, generatedToken(sharedDataPath(node)));
  const passwordHash = scramKeysText('SCRAM-SHA-256', new Uint8Array(32), new Uint8Array(16), 4096);
  const create = async (): Promise<void> => {
    await operator.ask(TENANTS.put, { name: 'fleet' });
    for (let at = 0; at < USERS; at += 500)
      await operator.ask(USER_IMPORT, { tenant: 'fleet', users: NAMES.slice(at, at + 500).map((name) => ({ name, passwordHash })) });
  };
  const assertUntouched = async (): Promise<void> => {
    assert.equal((await operator.ask(USER_LIST, { tenant: 'fleet', limit: 10 })).items.length, 10);
    assert.deepEqual((await operator.ask(BANS.list, {})).items, []);
  };
  await create();
  const key = { key: { $case: 'tenant', value: { tenant: 'fleet' } } } as const;
  const get = { key, consistency: Consistency.LINEARIZABLE };
  const expectedRevision = (await answerOf(client, CatalogueService.get, get)).record?.revision ?? 0;
  const request = { key, expectedRevision, requestId: idOf(1), withEverything: true };

  const conflict = await failureOf(client, CatalogueService.delete, { ...request, expectedRevision: 1, requestId: NO_ID });
  assert.deepEqual([conflict.status, conflict.code], [status.ABORTED, 'RMQ-1030']);
  await assertUntouched();

  const deleted = await answerOf(client, CatalogueService.delete, request);
  assert.ok(deleted.revision - expectedRevision >= 2 * USERS, 'the users were deleted by commands of their own');
  assert.equal((await failureOf(client, CatalogueService.get, get)).status, status.NOT_FOUND);

  await create();
  assert.deepEqual(await answerOf(client, CatalogueService.delete, { ...request, expectedRevision: undefined }), deleted);
  await assertUntouched();
});

test('tenant clears: a deletion that loses the leader does not claim that nothing was changed, and can be repeated', async () => {
  const access = new StubAccess();
  const user = { tenant: 'fleet', passwordHash: '', scram: [], isSuperuser: false, comment: '' };
  access.run({ kind: 'put-tenant', value: { name: 'fleet', quotas: NO_QUOTAS, comment: '' }, expected: null });
  access.run(...NAMES.map((name): Command => ({ kind: 'put-user', value: { ...user, name }, expected: null })));
  const clears = new TenantClears(access, access, () => false);
  const clear = (): Promise<ProposeAnswer> =>
    new Promise((resolve) => clears.propose([{ command: CLEAR, requestId: null }], 1000, resolve, 'test'));

  const unwatch = access.watch(() => {
    access.failure = { kind: 'no-leader' };
  });
  assert.deepEqual(await clear(), { kind: 'unknown' });
  assert.deepEqual(await clear(), { kind: 'no-leader' });
  assert.deepEqual([access.reader.count('ban'), access.reader.count('user')], [4, USERS]);

  unwatch();
  access.failure = null;
  assert.equal((await clear()).kind, 'applied');
  assert.deepEqual([access.reader.get('tenant', { name: 'fleet' }), access.reader.count('ban'), access.reader.count('user')], [null, 0, 0]);
});

test('tenant clears: Kafka ACLs, bans and the permissions of visitors go in steps, and no stream is open in between', async () => {
  const access = new StubAccess();
  const { reader } = access;
  const put = (kind: string, recordOf: (name: string) => object): void =>
    void access.run(...NAMES.map((name) => ({ kind: `put-${kind}`, value: recordOf(name), expected: null }) as Command));
  const tenant = 'fleet';
  const rule = { tenant, order: 100, permission: 'allow', qos: [], retain: 'any' };
  const permission = { tenant: 'default', isGranted: true, configure: '', write: '', read: '', topics: [] };
  for (const name of ['default', tenant, 'small'])
    access.run({ kind: 'put-tenant', value: { name, quotas: NO_QUOTAS, comment: '' }, expected: null });
  put('acl-rule', (name) => ({ ...rule, name, principal: { kind: 'user', value: name }, actions: ['read-stream'], filter: name }));
  put('ban', (value) => ({ tenant, kind: 'client', value, untilMs: 0, reason: '', by: '' }));
  put('user', (name) => ({ tenant: 'default', name, passwordHash: '', scram: [], isSuperuser: false, comment: '' }));
  put('permission', (user) => ({ ...permission, user, vhostTenant: tenant }));
  put('permission', (user) => ({ ...permission, user, vhostTenant: 'default' }));
  const counts = (): number[] => (['acl-rule', 'ban', 'permission'] as const).map((kind) => reader.count(kind));
  assert.deepEqual(counts(), [USERS, USERS, 2 * USERS]);

  const proposed: string[] = [];
  let countsAtEnd: number[] = [];
  const propose: StubAccess['propose'] = (envelopes, ...rest) => {
    const [first] = reader.list('acl-rule', { limit: 1 });
    if (reader.count('acl-rule') < USERS) assert.deepEqual([first.permission, first.filter, first.order], ['deny', '*', 0]);
    proposed.push(envelopes[0].command.kind);
    countsAtEnd = counts();
    access.propose(envelopes, ...rest);
  };
  const clears = new TenantClears(access, { propose }, () => false);
  const clear = (name: string): Promise<ProposeAnswer> =>
    new Promise((resolve) =>
      clears.propose([{ command: { kind: 'clear-tenant', key: { name }, expected: null }, requestId: null }], 1000, resolve, 'test'),
    );
  await clear('small');
  assert.deepEqual(proposed, ['clear-tenant']);
  assert.equal((await clear(tenant)).kind, 'applied');
  assert.deepEqual(countsAtEnd, [1, 4, USERS]);
  assert.deepEqual(counts(), [0, 0, USERS]);
});

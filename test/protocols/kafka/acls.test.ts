import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ACL_RULES, USER_PUT } from '../../../src/admin/questions/mqtt-access.js';
import { CREATE_ACLS, DELETE_ACLS, DESCRIBE_ACLS } from '../../../src/protocols/kafka/messages/access.js';
import { PRODUCE } from '../../../src/protocols/kafka/messages/records.js';
import { METADATA } from '../../../src/protocols/kafka/messages/topics.js';
import { eventually } from '../../resilience/deadline.js';
import type { KafkaClient } from './kafka-client.js';
import { batchOf, metadataOf, produceOf } from './requests.js';
import { loggedIn, withUsers } from './users.js';

const [ANY, MATCH, LITERAL, PREFIXED] = [1, 2, 3, 4];
const [TOPIC, GROUP, CLUSTER] = [2, 3, 4];
const [ALL, READ, WRITE, DESCRIBE_CONFIGS] = [2, 3, 4, 10];
const [DENY, ALLOW] = [2, 3];
const NOT_SUPERUSER = 31;
const INVALID = 42;

const usual = { resourceType: TOPIC, resourceName: 'invoices', resourcePatternType: LITERAL };
const acl = { ...usual, principal: 'User:alice', host: '*', operation: WRITE, permissionType: ALLOW };

async function create(client: KafkaClient, ...creations: readonly (typeof acl)[]): Promise<number[]> {
  return (await client.ask(CREATE_ACLS, 2, { creations })).results.map(({ errorCode }) => errorCode);
}

const everything = {
  ...{ resourceTypeFilter: ANY, resourceNameFilter: null, patternTypeFilter: ANY },
  ...{ principalFilter: null, hostFilter: null, operation: ANY, permissionType: ANY },
};

/** As `TYPE name operation permission principal host`. */
async function list(
  client: KafkaClient,
  filter: Partial<Omit<typeof everything, 'resourceNameFilter'>> & { resourceNameFilter?: string } = {},
) {
  const { errorCode, resources } = await client.ask(DESCRIBE_ACLS, 3, { ...everything, ...filter });
  assert.equal(errorCode, 0);
  return resources.flatMap(({ resourceType, resourceName, patternType, acls }) =>
    acls.map(({ principal, host, operation, permissionType }) =>
      [resourceType, patternType, resourceName, operation, permissionType, principal, host].join(' '),
    ),
  );
}

test('kafka acls: bindings are rules of access, by which clients are judged; one that denies wins', async () => {
  const { operator, port } = await withUsers();
  await operator.ask(USER_PUT, { name: 'root', password: 'secret', isSuperuser: true });
  const [root, alice] = [await loggedIn(port, 'root'), await loggedIn(port, 'alice')];
  await root.ask(METADATA, 12, metadataOf(['invoices', 'secret-one'], true));
  const produce = async (topic: string): Promise<number> =>
    (await alice.ask(PRODUCE, 9, produceOf(topic, 0, batchOf('x')))).responses[0].partitionResponses[0].errorCode;
  assert.deepEqual([await produce('invoices'), await produce('secret-one')], [0, 0]);

  assert.deepEqual(await create(alice, acl), [NOT_SUPERUSER]);
  const each = { ...acl, resourceName: '*', principal: 'User:*' };
  const denied = { ...acl, resourceName: 'secret-', resourcePatternType: PREFIXED, permissionType: DENY, operation: ALL };
  assert.deepEqual(await create(root, acl), [0]);
  await eventually('what no binding allows is forbidden', async () => (await produce('secret-one')) === 29);
  assert.equal(await produce('invoices'), 0);
  assert.deepEqual(await create(root, each, acl), [0, 0]);
  await eventually('all topics are open', async () => (await produce('secret-one')) === 0);
  assert.deepEqual(await create(root, denied), [0]);
  await eventually('it is denied, whatever others allow', async () => (await produce('secret-one')) === 29);
  assert.deepEqual((await list(root)).sort(), [
    `${TOPIC} ${LITERAL} * ${WRITE} ${ALLOW} User:* *`,
    `${TOPIC} ${LITERAL} invoices ${WRITE} ${ALLOW} User:alice *`,
    `${TOPIC} ${PREFIXED} secret- ${ALL} ${DENY} User:alice *`,
  ]);
  assert.equal((await list(root, { patternTypeFilter: MATCH, resourceNameFilter: 'secret-one' })).length, 2);
  assert.equal((await list(root, { principalFilter: null, operation: ALL })).length, 1);

  const { filterResults } = await root.ask(DELETE_ACLS, 3, { filters: [everything] });
  assert.equal(filterResults[0].matchingAcls.length, 3);
  await eventually('removing ACLs opens nothing', async () => (await produce('invoices')) === 29);
  assert.deepEqual([await list(root), await produce('secret-one')], [[], 29]);
  assert.deepEqual(await create(root, acl), [0]);
  await eventually('closing rules override no ACL', async () => (await produce('invoices')) === 0);
  await root.ask(DELETE_ACLS, 3, { filters: [everything] });
  const { items } = await operator.ask(ACL_RULES.list, {});
  assert.deepEqual(items.map(({ name, filter }) => `${name.slice(0, 14)} ${filter}`).sort(), [
    'closed-streams *',
    'closed-streams invoices',
    'closed-streams secret-*',
  ]);
  for (const { name } of items) await operator.erase(name);
  await eventually('an operator opens the streams again', async () => (await produce('secret-one')) === 0);
  for (const client of [root, alice]) client.close();
});

test('kafka acls: what no rule can say is refused in words, and a rule with several actions is as many bindings', async () => {
  const { operator, port } = await withUsers();
  await operator.ask(USER_PUT, { name: 'root', password: 'secret', isSuperuser: true });
  const root = await loggedIn(port, 'root');
  const creations = [
    ...[
      { ...acl, resourceType: CLUSTER },
      { ...acl, operation: DESCRIBE_CONFIGS, permissionType: DENY },
      { ...acl, host: '10.0.0.1' },
    ],
    ...[
      { ...acl, principal: 'Group:x' },
      { ...acl, resourceName: 'a*' },
      { ...acl, resourcePatternType: MATCH },
    ],
  ];
  const { results } = await root.ask(CREATE_ACLS, 3, { creations });
  for (const { errorCode, errorMessage } of results) assert.deepEqual([errorCode, (errorMessage ?? '').length > 0], [INVALID, true]);

  await operator.allow('groups', 'billing-*', {
    actions: ['use-group', 'delete-group'],
    principal: { kind: 'address', value: '10.0.0.1' },
  });
  await operator.allow('topics', 'site/#');
  await operator.allow('many', 'x', { actions: ['use-group'], principal: { kind: 'client', value: 'c' } });
  await eventually('the rules are shown', async () => (await list(root)).length === 2);
  const readers = { ...everything, resourceTypeFilter: GROUP, operation: READ };
  assert.equal((await root.ask(DELETE_ACLS, 1, { filters: [readers] })).filterResults[0].matchingAcls.length, 1);
  const { items } = await operator.ask(ACL_RULES.list, {});
  assert.deepEqual(items.map(({ name, actions }) => `${name}: ${actions}`).sort(), [
    'groups: delete-group',
    'many: use-group',
    'topics: publish,subscribe',
  ]);
  for (const name of ['groups', 'topics', 'many']) await operator.erase(name);
  root.close();
});

test('kafka acls: DescribeConfigs reads back as written, and closing rules of topics that do not exist do not pile up', async () => {
  const { operator, port } = await withUsers();
  await operator.ask(USER_PUT, { name: 'root', password: 'secret', isSuperuser: true });
  const root = await loggedIn(port, 'root');
  for (const resourceName of ['gone-1', 'gone-2']) {
    const configs = { ...acl, resourceName, operation: DESCRIBE_CONFIGS };
    assert.deepEqual(await create(root, configs, { ...configs, resourceType: GROUP }), [0, 0]);
    const shown = [TOPIC, GROUP].map((type) => `${type} ${LITERAL} ${resourceName} ${DESCRIBE_CONFIGS} ${ALLOW} User:alice *`);
    assert.deepEqual((await list(root)).sort(), shown);
    await root.ask(DELETE_ACLS, 3, { filters: [{ ...everything, operation: DESCRIBE_CONFIGS }] });
  }
  const { items } = await operator.ask(ACL_RULES.list, {});
  assert.deepEqual(items.map(({ name, filter }) => `${name.slice(0, 13)} ${filter}`).sort(), ['closed-groups *', 'closed-stream gone-2']);
  root.close();
});

test('kafka acls: the principal Role:NAME is a rule for a role, and is never shown as one for all users', async () => {
  const { operator, port } = await withUsers();
  await operator.ask(USER_PUT, { name: 'root', password: 'secret', isSuperuser: true });
  const root = await loggedIn(port, 'root');
  const ofRole = { ...acl, principal: 'Role:billing' };
  assert.deepEqual(await create(root, ofRole, { ...ofRole, host: '10.0.0.1' }, { ...acl, principal: 'Role:*' }), [0, INVALID, INVALID]);
  assert.deepEqual((await operator.ask(ACL_RULES.list, {})).items[0].principal, { kind: 'role', value: 'billing' });
  await eventually('the shard has the rule', async () => (await list(root)).length > 0);
  assert.deepEqual(await list(root), [`${TOPIC} ${LITERAL} invoices ${WRITE} ${ALLOW} Role:billing *`]);
  root.close();
});

test('kafka acls: thousands of bindings of one resource are each described once, and deleted', async () => {
  const { operator, port } = await withUsers();
  await operator.ask(USER_PUT, { name: 'root', password: 'secret', isSuperuser: true });
  const root = await loggedIn(port, 'root');
  const principals = Array.from({ length: 2100 }, (_, at) => `User:device-${at}`);
  assert.deepEqual(
    new Set(await create(root, ...principals.map((principal) => ({ ...acl, resourceName: 'fleet', principal })))),
    new Set([0]),
  );
  const filter = { ...everything, resourceNameFilter: 'fleet' };
  const { resources } = await root.ask(DESCRIBE_ACLS, 3, filter);
  assert.deepEqual(
    resources.map(({ acls }) => acls.map(({ principal }) => principal).sort()),
    [principals.sort()],
  );
  const { filterResults } = await root.ask(DELETE_ACLS, 3, { filters: [filter] });
  assert.equal(filterResults[0].matchingAcls.filter(({ errorCode }) => errorCode === 0).length, principals.length);
  assert.deepEqual(await list(root, filter), []);
  root.close();
});

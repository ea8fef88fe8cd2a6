import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { PERMISSION_PUT } from '../../../../../src/admin/questions/amqp-access.js';
import { AMQP_QUEUE_DECLARE, AMQP_TAKE } from '../../../../../src/admin/questions/amqp-queues.js';
import { AMQP_POLICY_PUT } from '../../../../../src/admin/questions/amqp-routing.js';
import { AUDIT_LIST, type AuditPage } from '../../../../../src/admin/questions/audit.js';
import { ACL_RULE_CREATE, ACL_RULES, USER_IMPORT, USER_LIST, USER_PUT } from '../../../../../src/admin/questions/mqtt-access.js';
import { DELAYED_CANCEL, DELAYED_LIST } from '../../../../../src/admin/questions/mqtt-delayed.js';
import { PUBLISH, PUBLISH_BATCH } from '../../../../../src/admin/questions/mqtt-messages.js';
import { TENANT_CLEAR, TENANTS } from '../../../../../src/admin/questions/mqtt-rules.js';
import { TOKEN_ADD } from '../../../../../src/admin/questions/operators.js';
import { SCHEMA_BIND, SCHEMA_UNBIND } from '../../../../../src/admin/questions/schema-bindings.js';
import { SCHEMA_REGISTER } from '../../../../../src/admin/questions/schemas.js';
import { SECRET_LIST, SECRET_SET, SECRET_STATUS } from '../../../../../src/admin/questions/secrets.js';
import { RULE_CREATE, RULE_SHOW, RULE_UPDATE } from '../../../../../src/admin/questions/sql-rules.js';
import { STREAM_CREATE, STREAM_SHOW } from '../../../../../src/admin/questions/streams.js';
import type { RunningNode } from '../../../../../src/runtime/main/node.js';
import { connectClient, urlOf } from '../../../../clients/running-broker.js';
import { type AmqpBroker, amqpBroker } from '../../../../protocols/amqp/broker.js';
import { eventually } from '../../../../resilience/deadline.js';
import { askOf } from './consumer-rig.js';

let broker: AmqpBroker;
let node: RunningNode;

before(async () => {
  broker = await amqpBroker('node.id=safe-operations', 'http.enabled=true', 'auth.anonymous=true');
  ({ node } = broker);
});

async function ruleNames(tenant: string): Promise<string[]> {
  return (await askOf(node, ACL_RULES.list, { tenant })).items.map(({ name }) => name);
}

async function statusOf(token: string, method: string, path: string): Promise<number> {
  const response = await fetch(`http://${node.httpAddress}/api/v1${path}`, { method, headers: { authorization: `Bearer ${token}` } });
  await response.arrayBuffer();
  return response.status;
}

test('grants: of two requests that create one user at once, only the rules of the winner exist', async () => {
  await askOf(node, TENANTS.put, { name: 'race' });
  const create = (grant: object): Promise<unknown> => askOf(node, USER_PUT, { tenant: 'race', name: 'ann', when: 'create', grant });
  const outcomes = await Promise.allSettled([create({ publish: ['a'] }), create({ subscribe: ['b'] })]);
  assert.deepEqual([outcomes.map(({ status }) => status), await ruleNames('race')], [['fulfilled', 'rejected'], ['ann publish 1']]);
});

test('grants: the secret key of a user who is saved with rules is encrypted', async () => {
  await askOf(node, TENANTS.put, { name: 'keys' });
  await askOf(node, USER_PUT, { tenant: 'keys', name: 'ann', password: 'secret', hasSecretKey: true, grant: { publish: ['a'] } });
  await eventually('the secret is counted', async () => {
    const status = await askOf(node, SECRET_STATUS, {});
    return status.plainSecrets > 0 || status.keys.some(({ secrets }) => secrets > 0);
  });
  const { plainSecrets, keys } = await askOf(node, SECRET_STATUS, {});
  assert.deepEqual([plainSecrets, keys.map(({ secrets }) => secrets)], [0, [1]]);
});

test('new rules: the rest is opened only with the first rule of its kind, and not by a refused one', async () => {
  await askOf(node, TENANTS.put, { name: 'rest' });
  const rule = { tenant: 'rest', permission: 'deny', allowRest: true };
  await assert.rejects(askOf(node, ACL_RULE_CREATE, { ...rule, name: 'bad', filter: 'a/#/b' }), /RMQ-1031/);
  await askOf(node, ACL_RULE_CREATE, { ...rule, name: 'first', filter: 'a', allowRest: false });
  await askOf(node, ACL_RULE_CREATE, { ...rule, name: 'second', filter: 'b' });
  assert.deepEqual(await ruleNames('rest'), ['first', 'second']);
});

test('users: the name $anonymous is refused', async () => {
  await assert.rejects(askOf(node, USER_PUT, { name: '$anonymous' }), /the name \$anonymous is reserved/);
  await assert.rejects(askOf(node, USER_PUT, { name: '$anonymous', grant: { publish: ['a'] } }), /is reserved/);
  const { failed } = await askOf(node, USER_IMPORT, { users: [{ name: '$anonymous', passwordHash: '' }] });
  assert.match(failed[0].error, /is reserved/);
  assert.deepEqual((await askOf(node, USER_LIST, { tenant: 'default' })).items, []);
});

test('secrets: a new value keeps the server of an unused secret, and creating does not replace', async () => {
  await askOf(node, SECRET_SET, { name: 'db', value: 'one', url: 'postgresql://db:5432' });
  await askOf(node, SECRET_SET, { name: 'db', value: 'two' });
  assert.deepEqual(
    (await askOf(node, SECRET_LIST, {})).items.map(({ endpoint }) => endpoint),
    ['postgresql://db:5432'],
  );
  await assert.rejects(askOf(node, SECRET_SET, { name: 'db', value: 'three', createOnly: true }), /already exists/);
});

test('schemas: the binding of another subject is neither removed nor replaced, and its stream of invalid messages names it', async () => {
  await askOf(node, STREAM_CREATE, { name: 'checked', partitions: 1 });
  await askOf(node, SCHEMA_REGISTER, { subject: 'theirs', type: 'json', schema: '{}' });
  await askOf(node, SCHEMA_BIND, { stream: 'checked', subject: 'theirs', action: 'divert' });
  await assert.rejects(askOf(node, SCHEMA_UNBIND, { stream: 'checked', subject: 'mine' }), /is bound to subject "theirs"/);
  await assert.rejects(askOf(node, SCHEMA_BIND, { stream: 'checked', subject: 'mine', keepOther: true }), /is bound to subject "theirs"/);
  const { deletionWarnings } = await askOf(node, STREAM_SHOW, { name: 'invalid.checked' });
  assert.deepEqual(deletionWarnings, ['the invalid messages that stream "checked" has diverted are lost']);
  await askOf(node, SCHEMA_UNBIND, { stream: 'checked', subject: 'theirs' });
  assert.equal((await askOf(node, STREAM_SHOW, { name: 'checked' })).settings.schema_subject, '');
});

test('conflicts: an SQL rule, a policy and a permission change only from the state that was read', async () => {
  await askOf(node, RULE_CREATE, { name: 'hot', sql: 'SELECT * FROM "a"' });
  const { revision: expected } = await askOf(node, RULE_SHOW, { name: 'hot' });
  await askOf(node, RULE_UPDATE, { name: 'hot', sql: 'SELECT * FROM "b"', expected });
  await assert.rejects(askOf(node, RULE_UPDATE, { name: 'hot', sql: 'SELECT * FROM "c"', expected }), /RMQ-1030/);

  const policy = { name: 'short', pattern: '^short', definition: { 'max-length': 1 } };
  await askOf(node, AMQP_POLICY_PUT, { ...policy, expected: null });
  await assert.rejects(askOf(node, AMQP_POLICY_PUT, { ...policy, expected: null }), /already exists/);
  await askOf(node, AMQP_POLICY_PUT, { ...policy, definition: { 'max-length': 2 }, expected: policy });
  await assert.rejects(askOf(node, AMQP_POLICY_PUT, { ...policy, expected: policy }), /has been changed/);
  const racing = ['a', 'b', 'c'].map((pattern) => askOf(node, AMQP_POLICY_PUT, { ...policy, name: 'race', pattern, expected: null }));
  assert.deepEqual((await Promise.allSettled(racing)).map(({ status }) => status).sort(), ['fulfilled', 'rejected', 'rejected']);

  await askOf(node, TENANTS.put, { name: 'shop' });
  await askOf(node, USER_PUT, { tenant: 'shop', name: 'ann' });
  const permission = { vhost: 'shop', user: 'shop@ann', configure: '', write: '', read: 'a' };
  await askOf(node, PERMISSION_PUT, permission);
  await askOf(node, PERMISSION_PUT, { ...permission, read: 'b', expected: { read: 'a' } });
  await assert.rejects(askOf(node, PERMISSION_PUT, { ...permission, expected: { read: 'a' } }), /RMQ-1030/);
});

test('queues: a header beyond 2^53 is shown exactly', async (context) => {
  await askOf(node, AMQP_QUEUE_DECLARE, { name: 'exact' });
  const channel = await broker.channel(context);
  channel.sendToQueue('exact', Buffer.alloc(0), { headers: { id: { '!': 'long', value: 9007199254740993n }, small: 7 } });
  await channel.waitForConfirms();
  const { messages } = await askOf(node, AMQP_TAKE, { name: 'exact' });
  assert.deepEqual(messages[0].properties['headers'], { id: '9007199254740993', small: 7 });
});

test("delayed messages: a tenant's operator cancels those of its own tenant only", async (context) => {
  await askOf(node, TENANTS.put, { name: 'other' });
  const tokenOf = async (tenant: string): Promise<string> =>
    (await askOf(node, TOKEN_ADD, { name: tenant, role: 'operator', tenant })).token;
  await (await connectClient(context, urlOf(node))).publishAsync('$delayed/3600/later', 'x', { qos: 1 });
  const [{ id }] = (await askOf(node, DELAYED_LIST, {})).items;
  assert.equal(await statusOf(await tokenOf('other'), 'DELETE', `/mqtt/delayed/${id}`), 404);
  assert.equal(await statusOf(await tokenOf('default'), 'DELETE', `/mqtt/delayed/${id}`), 200);
  await assert.rejects(askOf(node, DELAYED_CANCEL, { id }), /RMQ-1023/);
});

test('audit log: it has a forbidden request, and the author of all that went with a tenant', async () => {
  const { token } = await askOf(node, TOKEN_ADD, { name: 'looker' });
  assert.equal(await statusOf(token, 'DELETE', '/users/ann?tenant=race'), 403);
  await askOf(node, TENANTS.put, { name: 'doomed' });
  await askOf(node, USER_PUT, { tenant: 'doomed', name: 'ann', grant: { publish: ['a'] } });
  await askOf(node, TOKEN_ADD, { name: 'doomed-token', tenant: 'doomed' });
  await askOf(node, TENANT_CLEAR, { name: 'doomed' });
  const entries = async (match: string) => (await askOf(node, AUDIT_LIST, { match })).items.map(({ entry }) => entry);
  await eventually('the deletion is written', async () => (await entries('clear tenant doomed')).length === 1);
  const [{ who, about, outcome }, ...others] = await entries('request.refused');
  assert.deepEqual([who, about, others], ['http 127.0.0.1 by token looker', 'DELETE /api/v1/users/ann', []]);
  assert.match(outcome, /^refused: RMQ-1040 /);
  assert.deepEqual(
    (await entries('doomed')).filter((entry) => !entry.isRepeat && entry.who !== 'control socket'),
    [],
  );
  const authors = new Set<string>();
  for (let after: string | null = ''; after !== null;) {
    const page: AuditPage = await askOf(node, AUDIT_LIST, { match: 'of tenant doomed', event: '*.deleted', limit: 1, after });
    for (const { entry } of page.items) authors.add(entry.who);
    after = page.next;
  }
  assert.deepEqual([...authors], ['control socket']);
});

test('audit log: it has the topics of a batch, and neither payloads nor correlation data', async () => {
  const hidden = { payload: 'hidden', correlationData: 'hidden' };
  await askOf(node, PUBLISH, { topic: 'audited/0', ...hidden });
  await askOf(node, PUBLISH_BATCH, { messages: [{ topic: 'audited/1', ...hidden }] });
  const found = async (match: string) => (await askOf(node, AUDIT_LIST, { match })).items.length;
  await eventually('both are written', async () => (await found('audited/')) === 2);
  assert.equal(await found('hidden'), 0);
});

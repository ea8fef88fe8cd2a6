import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import type { AnyQuestion } from '../../src/admin/questions/question.js';
import { secret, withoutSecrets } from '../../src/admin/questions/secret-fields.js';
import { fieldsOf } from '../../src/launcher/ctl/question-fields.js';
import { QUESTIONS } from '../../src/runtime/operations/operators/answers/all-answers.js';
import { auditedRequest } from '../../src/runtime/operations/operators/requests.js';
import { NOT_SHOWN } from '../../src/telemetry/audit/not-shown.js';

/** The released operations by role, tenant scope and auditing. The fields that the audit log masks are in parentheses. */
const RELEASED = {
  'viewer any': `
    address-list sink-type-list source-type-list`,
  'viewer none': `
    alarm-list amqp-permission-list amqp-topic-permission-list amqp-user-list amqp-vhost-list audit-list auth-source-list bridge-list
    cluster-health cluster-lanes cluster-lost-lanes cluster-show journal-status
    mqtt-slow-list mqtt-trace-list mqtt-trace-read node-evacuation-list node-show overview rates secret-status setting-list storage-show
    storage-status`,
  'viewer own': `
    acl-delete-test acl-put-test amqp-binding-list amqp-channel-list amqp-connection-list amqp-consumer-list amqp-exchange-list
    amqp-exchange-show amqp-explain amqp-policy-list amqp-queue-list amqp-queue-show amqp-usage-list client-list client-show
    consumer-list explain group-list group-member-list group-partition-list group-reset-test group-show history-read mqtt-acl-first-test
    mqtt-acl-rule-list mqtt-acl-test mqtt-auto-subscription-list mqtt-ban-list mqtt-client-list mqtt-client-show mqtt-delayed-list
    mqtt-explain mqtt-retained-list mqtt-retained-show mqtt-session-list mqtt-session-show mqtt-shared-list mqtt-subscription-list
    mqtt-tenant-list mqtt-topic-list mqtt-topic-rewrite-list mqtt-user-list rule-list rule-show schema-list schema-show
    sink-dead-letter-list sink-explain sink-list sink-show slow-subscriber-list source-dead-letter-list source-list source-show
    stream-list stream-record-list stream-show tenant-usage-list topic-delayed-list topic-list topic-show transaction-list role-list role-show
    amqp-exchange-dependents stream-describe stream-read stream-seek`,
  'operator none audited': `
    mqtt-trace-delete mqtt-trace-start mqtt-trace-stop`,
  'operator own': `
    rule-test`,
  'operator own audited': `
    amqp-connection-close amqp-publish(payload,properties) amqp-queue-move
    amqp-queue-purge amqp-take client-disconnect follow(payload) group-reset
    mqtt-ban-delete mqtt-ban-put mqtt-client-disconnect mqtt-delayed-cancel mqtt-delayed-clear mqtt-follow(payload) mqtt-publish(payload,correlationData)
    mqtt-retained-clear mqtt-retained-delete mqtt-session-delete mqtt-subscription-add mqtt-subscription-remove sink-pause sink-resume
    sink-retry sink-skip source-pause source-resume stream-produce(key,payload,headers)`,
  'admin none': `
    amqp-hash-get auth-source-test operator-list storage-verify token-list`,
  'admin none audited': `
    amqp-permission-delete amqp-permission-put amqp-topic-permission-delete amqp-topic-permission-put amqp-user-delete
    amqp-user-put(password,passwordHash) amqp-vhost-delete amqp-vhost-put cluster-leave cluster-recover-lane
    cluster-begin-anew cluster-join(token) cluster-transfer node-evacuate node-evacuation-cancel
    dashboard-link mqtt-tenant-clear
    mqtt-tenant-delete mqtt-tenant-put operator-add(password) operator-change(password) operator-delete storage-evict storage-gc
    storage-probe storage-upload token-add token-delete cluster-drain cluster-move cluster-replicas cluster-undrain cluster-unpin`,
  'admin own': `
    events-read schema-test secret-list`,
  'admin own audited': `
    amqp-binding-add amqp-binding-remove amqp-exchange-declare amqp-exchange-delete amqp-policy-delete amqp-policy-put
    amqp-queue-declare amqp-queue-delete group-delete mqtt-acl-rule-delete mqtt-acl-rule-put mqtt-auto-subscription-delete
    mqtt-auto-subscription-put mqtt-topic-rewrite-delete mqtt-topic-rewrite-put mqtt-user-delete mqtt-user-put(password,passwordHash)
    acl-rule-create mqtt-user-import(users) role-grant role-revoke
    rule-create rule-delete rule-update schema-bind schema-configure schema-delete schema-register(schema) schema-unbind secret-delete
    secret-set(value,url) sink-create(url,options,secrets) sink-delete(withDeadLetters) sink-discard sink-reset
    sink-propose-table(url,options,secrets)
    sink-test(url,options,secrets) sink-update(url,options,secrets) source-create(url,options,secrets) source-delete(withDeadLetters)
    source-discard source-reset source-test(url,options,secrets) source-update(url,options,secrets) stream-change stream-create
    stream-delete`,
};

function rowsOf(table: Readonly<Record<string, string>>): string[] {
  return Object.entries(table).flatMap(([rights, names]) => (names.match(/\S+/g) ?? []).map((name) => `${name} ${rights}`));
}

function maskedFields(question: AnyQuestion): string[] {
  const shown = withoutSecrets(question.asks, Object.fromEntries(fieldsOf(question).map(({ name }) => [name, 'x'])));
  return Object.entries(shown).flatMap(([name, value]) => (value === 'x' ? [] : [name]));
}

function rowOf(question: AnyQuestion): string {
  const { name, role, tenantScope, isAudited } = question;
  const masked = isAudited ? maskedFields(question) : [];
  return `${name}${masked.length > 0 ? `(${masked})` : ''} ${role} ${tenantScope}${isAudited ? ' audited' : ''}`;
}

test('operations: the released ones keep their role, tenant scope, auditing and masked fields', () => {
  const rows = new Map(QUESTIONS.map((question) => [question.name, rowOf(question)]));
  assert.equal(rows.size, QUESTIONS.length, 'two operations have the same name');
  for (const row of rowsOf(RELEASED)) assert.equal(rows.get(row.split(/[ (]/)[0]), row);
});

test('operations: the declarations of each one agree with its route and fields', () => {
  for (const question of QUESTIONS) {
    const { name, http, tenantScope, isAudited } = question;
    const fields = fieldsOf(question).map((field) => field.name);
    if (tenantScope === 'own') assert.ok(fields.includes('tenant'), `${name} needs a field "tenant" for the scope "own"`);
    if (http?.method === 'PUT' || http?.method === 'DELETE') assert.ok(isAudited, `${name} changes something, and must be audited`);
    if (http?.method === 'GET' || http?.method === 'DELETE') {
      const secretTexts = fieldsOf(question).filter((it) => it.schema.type !== 'boolean' && maskedFields(question).includes(it.name));
      assert.deepEqual(secretTexts, [], `${name} would carry a secret in its URL: use POST or PUT`);
    }
    for (const field of fields.filter((it) => isAudited && /^(password|passwordHash|token|payload)$/.test(it)))
      assert.ok(maskedFields(question).includes(field), `wrap the field "${field}" of ${name} in secret()`);
  }
});

test('secret fields: a mark counts inside other schemas, and does not spread to fields that share the schema', () => {
  const text = z.string();
  const schema = z.object({
    plain: text,
    refined: secret(text).max(9).describe('A key'),
    wrapped: secret(text).nullable().default(null),
    nested: z.array(z.object({ key: secret(text) })),
  });
  assert.deepEqual(withoutSecrets(schema.transform(String), { plain: 'a', refined: 'b', wrapped: 'c', nested: [{ key: 'd' }] }), {
    plain: 'a',
    refined: NOT_SHOWN,
    wrapped: NOT_SHOWN,
    nested: NOT_SHOWN,
  });
});

test('secret fields: a misspelt field or operation shows no value, and a connector shows its server and option names', async () => {
  const shown = async (question: string, ask: unknown): Promise<unknown> => (await auditedRequest({ verb: 'ask', question, ask }))?.ask;
  assert.deepEqual(await shown('mqtt-user-put', { name: 'ann', pasword: 'S', valueOf: 'S' }), {
    name: 'ann',
    pasword: NOT_SHOWN,
    valueOf: NOT_SHOWN,
  });
  assert.deepEqual(await shown('mqtt-usr-put', { password: 'S' }), { password: NOT_SHOWN });
  assert.deepEqual(await shown('mqtt-user-put', 'S'), {});
  assert.deepEqual(
    await shown('sink-create', { url: 'postgresql://ann:S@db:5432/x', options: { table: 'S', 'key: S': '' }, secrets: 'S' }),
    {
      url: 'postgresql://db:5432',
      options: ['table', NOT_SHOWN],
      secrets: NOT_SHOWN,
    },
  );
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { needOf } from '../../src/admin/http/roles.js';
import { fieldsOf } from '../../src/launcher/ctl/question-fields.js';
import { changedBy } from '../../src/runtime/audit/audited-changes.js';
import { QUESTIONS } from '../../src/runtime/operators/answers/all-answers.js';

/** The released operations by role, tenant scope and auditing. The fields that the audit log masks are in parentheses. */
const RELEASED = {
  'viewer any': `
    overview rates sink-type-list source-type-list`,
  'viewer none': `
    alarm-list amqp-permission-list amqp-topic-permission-list amqp-user-list amqp-vhost-list audit-list auth-source-list bridge-list
    cluster-lanes cluster-show mqtt-slow-list mqtt-trace-list mqtt-trace-read node-show secret-status setting-list storage-show
    storage-status`,
  'viewer own': `
    acl-delete-test acl-put-test amqp-binding-list amqp-channel-list amqp-connection-list amqp-consumer-list amqp-exchange-list
    amqp-exchange-show amqp-explain amqp-policy-list amqp-queue-list amqp-queue-show amqp-usage-list client-list client-show
    consumer-list explain group-list group-member-list group-partition-list group-reset-test group-show history-read mqtt-acl-first-test
    mqtt-acl-rule-list mqtt-acl-test mqtt-auto-subscription-list mqtt-ban-list mqtt-client-list mqtt-client-show mqtt-delayed-list
    mqtt-explain mqtt-retained-list mqtt-retained-show mqtt-session-list mqtt-session-show mqtt-shared-list mqtt-subscription-list
    mqtt-tenant-list mqtt-topic-list mqtt-topic-rewrite-list mqtt-user-list rule-list rule-show schema-list schema-show
    sink-dead-letter-list sink-explain sink-list sink-show slow-subscriber-list source-dead-letter-list source-list source-show
    stream-list stream-record-list stream-show tenant-usage-list topic-list topic-show transaction-list`,
  'operator none audited': `
    mqtt-delayed-cancel mqtt-trace-delete mqtt-trace-start mqtt-trace-stop`,
  'operator own': `
    rule-test`,
  'operator own audited': `
    amqp-connection-close amqp-publish(payload,properties) amqp-queue-purge amqp-take client-disconnect follow(payload) group-reset
    mqtt-ban-delete mqtt-ban-put mqtt-client-disconnect mqtt-delayed-clear mqtt-follow(payload) mqtt-publish(payload)
    mqtt-retained-clear mqtt-retained-delete mqtt-session-delete mqtt-subscription-add mqtt-subscription-remove sink-pause sink-resume
    sink-retry source-pause source-resume stream-produce(key,payload,headers)`,
  'admin none': `
    amqp-hash-get auth-source-test operator-list storage-verify token-list`,
  'admin none audited': `
    amqp-permission-delete amqp-permission-put amqp-topic-permission-delete amqp-topic-permission-put amqp-user-delete
    amqp-user-put(password,passwordHash) amqp-vhost-delete amqp-vhost-put cluster-leave dashboard-link mqtt-tenant-clear
    mqtt-tenant-delete mqtt-tenant-put operator-add(password) operator-change(password) operator-delete storage-evict storage-gc
    storage-probe storage-upload token-add token-delete`,
  'admin own': `
    events-read schema-test secret-list`,
  'admin own audited': `
    amqp-binding-add amqp-binding-remove amqp-exchange-declare amqp-exchange-delete amqp-policy-delete amqp-policy-put
    amqp-queue-declare amqp-queue-delete group-delete mqtt-acl-rule-delete mqtt-acl-rule-put mqtt-auto-subscription-delete
    mqtt-auto-subscription-put mqtt-topic-rewrite-delete mqtt-topic-rewrite-put mqtt-user-delete mqtt-user-put(password,passwordHash)
    rule-create rule-delete rule-update schema-bind schema-configure schema-delete schema-register(schema) schema-unbind secret-delete
    secret-set(value,url) sink-create(url,options,secrets) sink-delete(withDeadLetters) sink-discard sink-reset
    sink-test(url,options,secrets) sink-update(url,options,secrets) source-create(url,options,secrets) source-delete(withDeadLetters)
    source-discard source-reset source-test(url,options,secrets) source-update(url,options,secrets) stream-change stream-create
    stream-delete`,
};

/** The same for the requests that only the control socket has. */
const RELEASED_VERBS = {
  'admin none': `
    cluster-health cluster-members cluster-status journal-status session-list session-show stream-describe stream-list stream-read
    stream-seek`,
  'admin none audited': `
    cluster-begin-anew cluster-join(token) cluster-leave cluster-transfer cluster-unite session-delete stream-change stream-create
    stream-delete`,
};

function rowsOf(table: Readonly<Record<string, string>>): string[] {
  return Object.entries(table).flatMap(([rights, names]) => (names.match(/\S+/g) ?? []).map((name) => `${name} ${rights}`));
}

test('operations: the released ones keep their role, tenant scope, auditing and masked fields', () => {
  const rows = QUESTIONS.map((question) => {
    const fields = fieldsOf(question).map(({ name }) => name);
    const { role, tenant } = needOf(question, fields.includes('tenant'));
    const change = changedBy({ verb: 'ask', question: question.name, ask: Object.fromEntries(fields.map((name) => [name, 'x'])) });
    const masked = fields.filter((name) => change !== null && Reflect.get(change, 'ask')[name] !== 'x');
    return `${question.name}${masked.length > 0 ? `(${masked})` : ''} ${role} ${tenant}${change === null ? '' : ' audited'}`;
  });
  assert.deepEqual(rows.sort(), rowsOf(RELEASED).sort());
  for (const row of rowsOf(RELEASED_VERBS)) assert.equal(changedBy({ verb: row.split(/[ (]/)[0] }) !== null, row.endsWith('audited'), row);
});

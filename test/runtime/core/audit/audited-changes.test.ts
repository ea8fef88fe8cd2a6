import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changedByCommand, recordOf } from '../../../../src/runtime/core/audit/audited-changes.js';
import { auditedRequest } from '../../../../src/runtime/operations/operators/requests.js';
import { SAMPLES } from '../../../metadata/catalogue/samples.js';

test('audited changes: no password, key, token or value of a setting is in what is written down', async () => {
  const user = {
    tenant: 't',
    name: 'ann',
    passwordHash: 'S1',
    isSuperuser: true,
    comment: 'x',
    scram: ['S2'],
    revision: 3,
  };
  const setting = { scope: 0, key: 'metadata.token', value: '"S3"', revision: 4 };
  const connector = { tenant: 't', name: 'c', type: 'http', settings: '{"key":"S4"}', isEnabled: true, revision: 5 };
  const written = [
    recordOf({ kind: 'user', key: user, record: user }),
    recordOf({ kind: 'setting', key: setting, record: setting }),
    recordOf({ kind: 'connector', key: connector, record: connector }),
    await auditedRequest({ verb: 'ask', question: 'mqtt-user-put', ask: { tenant: 't', name: 'ann', password: 'S5' } }),
    await auditedRequest({ verb: 'ask', question: 'mqtt-publish', ask: { topic: 't', payload: { base64: 'S7' } } }),
    await auditedRequest({
      verb: 'ask',
      question: 'stream-produce',
      ask: { name: 's', key: 'S8', headers: [['token', 'S9']], payload: 'S7' },
    }),
    await auditedRequest({ verb: 'ask', question: 'cluster-join', ask: { address: 'a:1', token: 'S6' } }),
  ];
  const text = JSON.stringify(written);
  assert.doesNotMatch(text, /S[1-9]/);
  for (const name of ['ann', 'metadata.token', 'http', 'mqtt-user-put', 'a:1', 'isSuperuser']) assert.ok(text.includes(name), name);
});

test('audited changes: who only looks changes nothing, and what is deleted is told by its key', async () => {
  for (const question of ['mqtt-client-list', 'mqtt-acl-test', 'mqtt-trace-read', 'mqtt-explain', 'overview', 'rates'])
    assert.equal(await auditedRequest({ verb: 'ask', question, ask: {} }), null);
  assert.notEqual(await auditedRequest({ verb: 'ask', question: 'mqtt-trace-start', ask: {} }), null);
  assert.equal(await auditedRequest({ verb: 'ask', question: 'stream-list', ask: {} }), null);
  const key = { tenant: 't', kind: 'client', value: 'c' } as const;
  assert.deepEqual(recordOf({ kind: 'ban', key, record: null }), ['ban.deleted', { key }]);
});

test('audited changes: the commands of the catalogue hide their secret fields, and offset commits are not audited', () => {
  const masked = Object.values(SAMPLES).flatMap((command) =>
    Object.entries(changedByCommand(command)?.ask ?? {}).flatMap(([name, value]) =>
      value === '(not shown)' ? [`${command.kind}.${name}`] : [],
    ),
  );
  const expected = `
    change-cluster.tokenHash change-stream.settings create-stream.settings initialise-cluster.tokenHash put-api-token.hash
    put-connector.settings put-operator.passwordHash put-rule.actions put-schema.text put-secret.value put-setting.value
    put-user.passwordHash put-user.scram register-schema.text`;
  assert.deepEqual(masked.sort(), expected.match(/\S+/g));
  assert.equal(changedByCommand(SAMPLES['commit-offsets']), null);
});

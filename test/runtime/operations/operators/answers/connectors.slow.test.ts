import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { AUDIT_LIST, type AuditPage } from '../../../../../src/admin/questions/audit.js';
import { AUTH_SOURCE_LIST, AUTH_SOURCE_TEST, type AuthSourceAnswer } from '../../../../../src/admin/questions/auth-sources.js';
import { BRIDGE_LIST } from '../../../../../src/admin/questions/bridges.js';
import { BANS, USER_PUT } from '../../../../../src/admin/questions/mqtt-access.js';
import type { Question } from '../../../../../src/admin/questions/question.js';
import type { RunningNode } from '../../../../../src/runtime/main/node.js';
import { directoryFor } from '../../../../auth/sources/real-server.js';
import { sharedBroker } from '../../../../clients/shared-broker.js';
import { freePort } from '../../../../harness/free-port.js';
import { eventually } from '../../../../resilience/deadline.js';
import { sharedNode } from '../../../shared-node.js';

/* Bridges, authentication sources and the audit log, as the API gives them. */

async function ask<A extends object, R extends object>(node: RunningNode, question: Question<A, R>, given: object = {}): Promise<R> {
  const answer = await node.query({ verb: 'ask', question: question.name, ask: given });
  return question.answers.parse(JSON.parse(JSON.stringify(answer)));
}

test('connectors: a bridge to a broker that is away says so, and since when, and shows no password', async () => {
  const url = `mqtt://127.0.0.1:${await freePort()}`;
  const bridge = {
    name: 'north',
    url,
    user: 'somebody',
    password: 'hidden-word',
    reconnect_min: '100ms',
    reconnect_max: '200ms',
    topics: [{ filter: 'north/#' }],
  };
  const node = await sharedBroker(`mqtt.bridges=${JSON.stringify([bridge])}`);
  await eventually('it has tried', async () => (await ask(node, BRIDGE_LIST)).items[0].lastFault !== '');
  const { items } = await ask(node, BRIDGE_LIST);
  const { name, lastFault, lastFaultAtMs, backlog } = items[0];
  assert.deepEqual([items.length, name, backlog], [1, 'north', 0]);
  assert.match(lastFault, /remote broker/);
  assert.ok(lastFaultAtMs !== null && Math.abs(Date.now() - lastFaultAtMs) < 60_000);
  assert.doesNotMatch(JSON.stringify(items), /hidden-word/);
});

test('connectors: an authentication source is asked about a user, and says what it knows without a secret', async (context) => {
  const path = join(directoryFor(context), 'passwords');
  writeFileSync(path, 'alice:$pbkdf2-sha256$6400$MDEyMzQ1Njc4OWFiY2RlZg$GAgw.j2X2FQf6rCn19KJonkGfQQsVMJDdhR2EPZ/a9I\n');
  const sources = [
    { name: 'people', type: 'password-file', path },
    { name: 'web', type: 'http', url: `http://127.0.0.1:${await freePort()}/check` },
  ];
  const node = await sharedNode(`auth.sources=${JSON.stringify(sources)}`, 'auth.chain=users,people,web');
  await ask(node, USER_PUT, { name: 'carol', password: 'open sesame' });
  const tested = (name: string, user: string, password: string | null = null): Promise<AuthSourceAnswer> =>
    ask(node, AUTH_SOURCE_TEST, { name, user, password });
  assert.equal((await tested('people', 'alice')).outcome, 'found');
  assert.equal((await tested('people', 'bob')).outcome, 'unknown');
  assert.equal((await tested('people', 'alice', 'a guess')).outcome, 'wrong');
  const right = await tested('users', 'carol', 'open sesame');
  assert.deepEqual([right.outcome, right.isSuperuser], ['right', false]);
  const down = await tested('web', 'dave', 'a guess');
  assert.equal(down.outcome, 'failed');
  assert.doesNotMatch(JSON.stringify([right, down]), /sesame|a guess/);
  await assert.rejects(tested('nobody', 'alice'), /RMQ-1023 .*not in use/);
  await eventually('its state is told', async () =>
    (await ask(node, AUTH_SOURCE_LIST)).items.some(({ name, state }) => name === 'people' && state === 'up'),
  );
  const { items } = await ask(node, AUTH_SOURCE_LIST);
  assert.deepEqual(
    items
      .filter(({ type }) => type !== 'certificate' && type !== 'psk')
      .map(({ name, type }) => [name, type])
      .sort(),
    [
      ['people', 'password-file'],
      ['users', 'users'],
      ['web', 'http'],
    ],
  );
});

test('connectors: the audit log is read from its end, in pages, and by what is in it', async () => {
  const node = await sharedNode('audit.enabled=true');
  for (const value of ['one', 'two', 'three']) await ask(node, BANS.put, { kind: 'client', value: `audited-${value}`, reason: 'Flood' });
  const read = (given: object): Promise<AuditPage> => ask(node, AUDIT_LIST, given);
  await eventually('all are written', async () => (await read({ match: 'AUDITED-', event: 'ban.written' })).items.length === 3);
  const values: string[] = [];
  for (let after: string | null = ''; after !== null;) {
    const page: AuditPage = await read({ match: 'audited-', event: 'ban.*', limit: 1, after });
    values.push(...page.items.map(({ fields }) => /audited-(\w+)/.exec(JSON.stringify(fields))?.[1] ?? ''));
    after = page.next;
  }
  assert.deepEqual(values, ['three', 'two', 'one']);
  assert.equal((await read({ match: 'audited-nobody' })).items.length, 0);
  await assert.rejects(read({ after: 'x' }), /RMQ-1036/);
});

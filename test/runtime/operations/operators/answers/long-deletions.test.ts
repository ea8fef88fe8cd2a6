import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RETAINED_CLEAR } from '../../../../../src/admin/questions/mqtt-retained.js';
import { TENANT_CLEAR } from '../../../../../src/admin/questions/mqtt-rules.js';
import { BanTable } from '../../../../../src/auth/bans/ban-table.js';
import { deleteToEnd } from '../../../../../src/launcher/ctl/long-deletion.js';
import type { RunCall } from '../../../../../src/launcher/ctl/verb.js';
import type { Command } from '../../../../../src/metadata/catalogue/commands.js';
import { Edit, firstTables } from '../../../../../src/metadata/catalogue/edit.js';
import { NO_QUOTAS } from '../../../../../src/metadata/catalogue/resources.js';
import { applyCommand } from '../../../../../src/metadata/catalogue/rules.js';
import { answerQuestion } from '../../../../../src/runtime/operations/operators/answers/all-answers.js';
import type { AskedNode } from '../../../../../src/runtime/operations/operators/answers/answerer.js';

const DEVICES = 2500;

/** A node on which clearing takes 40 rounds of a second, each of which deletes 100 messages. */
function slowToClear(): AskedNode {
  let rounds = 0;
  const askAll = async (): Promise<object> => {
    rounds += 1;
    return { bodies: [[0, { deleted: 100, places: rounds < 40 ? [{ group: 0 }] : [], isRefused: false }]], silent: [] };
  };
  const clock = { monotonicMs: () => rounds * 1000, nowMs: () => rounds * 1000 };
  return { askAll, shards: { plan: null }, catalogue: firstTables(), clock } as unknown as AskedNode;
}

/** Each device has a user, a rule that allows and one that denies. Each change of the catalogue takes a second. */
function withFleet(tenant: string, onChange: (node: AskedNode, count: number) => void): AskedNode {
  const edit = new Edit(firstTables());
  const apply = (command: Command) => applyCommand(edit, command.kind, command);
  apply({ kind: 'put-tenant', value: { name: tenant, quotas: NO_QUOTAS, comment: '' }, expected: null });
  for (let at = 0; at < DEVICES; at += 1) {
    const name = `device-${at}`;
    apply({ kind: 'put-user', value: { tenant, name, passwordHash: '', scram: [], isSuperuser: false, comment: '' }, expected: null });
    const rule = {
      tenant,
      order: 1,
      principal: { kind: 'user', value: name },
      actions: ['publish'],
      filter: '#',
      qos: [],
      retain: 'any',
    } as const;
    for (const permission of ['allow', 'deny'] as const)
      apply({ kind: 'put-acl-rule', value: { ...rule, name: `${name}-${permission}`, permission }, expected: null });
  }
  let nowMs = 0;
  const changeCatalogue: AskedNode['changeCatalogue'] = async (commands) => {
    const before = edit.changeCount;
    const outcomes = commands.map(apply);
    nowMs += 1000;
    onChange(node, edit.changeCount - before);
    return outcomes;
  };
  const node = { catalogue: edit.tables, changeCatalogue, clock: { monotonicMs: () => nowMs, nowMs: () => nowMs } } as unknown as AskedNode;
  return node;
}

function callOf(node: AskedNode, shown: string[]): RunCall {
  const put = ({ name }: { name: string }, ask: object): Promise<object> => answerQuestion(node, name, ask);
  const terminal = { hasProgress: true, err: (text: string) => shown.push(text), signal: new AbortController().signal };
  return { node: { put, putOrElse: put }, terminal } as unknown as RunCall;
}

test('retained clear: one request goes on until all messages are deleted', async () => {
  assert.deepEqual(await answerQuestion(slowToClear(), RETAINED_CLEAR.name, { filter: '#' }), { deleted: 4000, silent: [] });
});

test('retained clear: robust-ctl resumes it to the end, shows its progress and reports the total', async () => {
  const shown: string[] = [];
  const ask = RETAINED_CLEAR.asks.parse({ filter: '#' });
  const answer = await deleteToEnd(callOf(slowToClear(), shown), RETAINED_CLEAR, ask, ({ deleted }) => `${deleted} so far`);
  assert.deepEqual(answer, { deleted: 4000, silent: [] });
  assert.equal(shown.filter((text) => text.endsWith('so far')).length, 19);
});

test('retained clear: a node that does not know the token starts again, and counts on', async () => {
  const answer = await answerQuestion(slowToClear(), RETAINED_CLEAR.name, { filter: '#', resume: '700.unknown' });
  assert.equal(RETAINED_CLEAR.answers.parse(answer).deleted, 900);
});

test('tenant clear: a large tenant goes in bounded steps, none of which opens it to clients', async () => {
  const node = withFleet('fleet', ({ catalogue }, count) => {
    assert.ok(count <= 1000, `${count} records in one change`);
    if (catalogue.get('tenant', { name: 'fleet' }) === null) return;
    const bans = new BanTable();
    for (const ban of catalogue.list('ban', { limit: 10 })) bans.put(ban);
    for (const [clientId, user, address] of [
      ['c', '', ''],
      ['', 'u', ''],
      ['', '', '192.0.2.1'],
      ['', '', '2001:db8::1'],
    ]) {
      assert.notEqual(bans.banOf('fleet', clientId, user, address, 0), null, 'the tenant is closed before anything is deleted');
      assert.equal(bans.banOf('default', clientId, user, address, 0), null);
    }
    const rules = catalogue.list('acl-rule', { tenant: 'fleet', limit: 2 * DEVICES });
    const denying = rules.filter(({ permission }) => permission === 'deny').length;
    assert.ok(catalogue.countIn('user', 'fleet') > 0 && denying > 0);
    assert.ok(denying === DEVICES || denying === rules.length, 'no denial goes while a rule allows');
  });
  const shown: string[] = [];
  const answer = await deleteToEnd(callOf(node, shown), TENANT_CLEAR, { name: 'fleet', expected: null }, ({ text }) => text);
  assert.deepEqual(answer, { text: 'deleted tenant "fleet" and all its data' });
  assert.match(shown[0], /deleted \d+ users and rules of tenant "fleet"$/);
  const { catalogue } = node;
  assert.deepEqual([catalogue.get('tenant', { name: 'fleet' }), catalogue.count('user'), catalogue.count('acl-rule')], [null, 0, 0]);
  assert.equal(catalogue.count('ban'), 0);
});

test('tenant clear: a deletion that is refused deletes nothing', async () => {
  for (const [name, expected, code] of [
    ['default', null, 'RMQ-1031'],
    ['fleet', 99, 'RMQ-1030'],
  ] as const) {
    const node = withFleet(name, () => {});
    await assert.rejects(answerQuestion(node, TENANT_CLEAR.name, { name, expected }), { code });
    assert.deepEqual([node.catalogue.count('user'), node.catalogue.count('acl-rule')], [DEVICES, 2 * DEVICES]);
    assert.equal(node.catalogue.count('ban'), 0);
  }
});

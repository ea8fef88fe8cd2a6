import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RulesBook } from '../../../../src/auth/acl/rules-book.js';
import { PASS_STEP } from '../../../../src/base/task.js';
import type { ShardContext } from '../../../../src/broker/topics/context.js';
import { TenantChanges } from '../../../../src/broker/topics/tenants/change-tenants.js';
import type { TenantFacts } from '../../../../src/broker/topics/tenants/tenants.js';
import { identity } from '../../../auth/acl/rules.js';

const CLIENTS = 3 * PASS_STEP;
const DEVICE = identity({ tenant: 'plant' });

function tenantsWith(plant: number | null): Map<string, TenantFacts> {
  const tenants = new Map([['default', { number: 1, limits: null }]]);
  return plant === null ? tenants : tenants.set('plant', { number: plant, limits: null });
}

function openShard() {
  const spare: (() => void)[] = [];
  const ended = new Set<number>();
  const purged: string[] = [];
  const rights = new RulesBook();
  const tenants = { facts: tenantsWith(2), update: (facts: unknown) => Object.assign(tenants, { facts }) };
  const context = {
    access: { rights },
    coordinators: { consumerGroups: null },
    tenants,
    sessions: new Map(),
    connections: Array.from({ length: CLIENTS }, (_, id) => ({ id, phase: 'connected', identity: DEVICE, end: () => ended.add(id) })),
    plans: { clear: () => {} },
    homes: { endSleeping: () => {} },
    broker: { forgetTenant: () => {}, retained: { purgeStep: () => false, finishReloads: () => [] } },
    later: (run: () => void) => spare.push(run),
  };
  const changes = new TenantChanges(context as unknown as ShardContext, (tenant) => void purged.push(tenant));
  const finish = () => {
    while (spare.length > 0) spare.shift()?.();
  };
  return { changes, rights, ended, purged, finish };
}

test('the clients of a deleted tenant are disconnected in steps, and may do nothing meanwhile', () => {
  const { changes, rights, ended, purged, finish } = openShard();
  changes.take(tenantsWith(null));
  assert.deepEqual([ended.size, purged, changes.isIdle], [PASS_STEP, [], false]);
  const left = rights.compile(DEVICE);
  assert.deepEqual([left.maySubscribe('#', 0), left.mayReceive('a'), left.mayPublish('a', 0, true)], ['no', false, false]);
  assert.equal(left.rulingOn('read-stream', 'orders').verdict, 'closed');
  assert.ok(rights.compile(identity()).isUnlimited);
  finish();
  assert.deepEqual([ended.size, purged, changes.isIdle], [CLIENTS, ['plant'], true]);
});

test('no client of a deleted tenant is left when a new tenant takes its name', () => {
  for (const lists of [[tenantsWith(3)], [tenantsWith(null), tenantsWith(3)]]) {
    const { changes, rights, ended, purged, finish } = openShard();
    for (const tenants of lists) changes.take(tenants);
    assert.equal(ended.size, CLIENTS);
    assert.ok(rights.compile(DEVICE).isUnlimited);
    finish();
    assert.deepEqual(purged, ['plant']);
  }
});

test('an engine that is closed during a deletion leaves the name of the tenant usable', () => {
  const { changes, rights, ended, purged, finish } = openShard();
  changes.take(tenantsWith(null));
  changes.close();
  finish();
  assert.ok(rights.compile(DEVICE).isUnlimited);
  assert.deepEqual([ended.size, purged], [PASS_STEP, []]);
});

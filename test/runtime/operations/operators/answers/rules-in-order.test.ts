import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AclRule } from '../../../../../src/admin/questions/mqtt-access.js';
import { ResourceTables } from '../../../../../src/metadata/catalogue/resource-tables.js';
import { listRules } from '../../../../../src/runtime/operations/operators/answers/rules-in-order.js';

function catalogueOf(rules: readonly Pick<AclRule, 'tenant' | 'order' | 'name'>[]): ResourceTables {
  const catalogue = new ResourceTables();
  for (const rule of rules)
    catalogue.put('acl-rule', {
      ...{ ...rule, permission: 'allow', principal: { kind: 'any', value: '' }, actions: ['publish'], filter: '#', qos: [], retain: 'any' },
      revision: 1,
    });
  return catalogue;
}

async function namesOf(catalogue: ResourceTables, limit: number, tenant = '', prefix = ''): Promise<string[]> {
  const names: string[] = [];
  for (let after: string | null = ''; after !== null;) {
    const { items, next } = await listRules({ catalogue }, { after, limit, tenant, prefix });
    assert.ok(items.length === limit || next === null, 'only the last page is short');
    names.push(...items.map((rule) => `${rule.tenant}/${rule.name}`));
    after = next;
  }
  return names;
}

test('rules in order: each tenant has those first that decide first, on pages of any length', async () => {
  const catalogue = catalogueOf([
    { tenant: 'b', name: 'a-last', order: 1000 },
    { tenant: 'b', name: 'z-first', order: 2 },
    { tenant: 'b', name: 'n', order: 10 },
    { tenant: 'b', name: 'm', order: 10 },
    { tenant: 'a', name: 'z', order: 5000 },
  ]);
  const all = ['a/z', 'b/z-first', 'b/m', 'b/n', 'b/a-last'];
  for (const limit of [1, 2, 4, 5, 100]) assert.deepEqual(await namesOf(catalogue, limit), all);
  assert.deepEqual(await namesOf(catalogue, 2, 'b'), all.slice(1));
  assert.deepEqual(await namesOf(catalogue, 2, '', 'z'), ['a/z', 'b/z-first'], 'a prefix is of names, also without a tenant');
});

test('rules in order: a tenant with thousands has each of them once', async () => {
  const count = 3500;
  const rules = Array.from({ length: count }, (_, i) => ({ tenant: i % 5 === 0 ? 'a' : 'b', name: `r${i}`, order: (i * 7919) % count }));
  const sorted = [...rules].sort((one, other) =>
    one.tenant === other.tenant ? one.order - other.order : one.tenant < other.tenant ? -1 : 1,
  );
  assert.deepEqual(
    await namesOf(catalogueOf(rules), 300),
    sorted.map(({ tenant, name }) => `${tenant}/${name}`),
  );
});

test('rules in order: what is no place in the list is refused', async () => {
  const after = Buffer.from(JSON.stringify(['a', 'x', 'b'])).toString('base64url');
  await assert.rejects(listRules({ catalogue: catalogueOf([]) }, { after, limit: 1, tenant: '', prefix: '' }), /RMQ-1036/);
});

import { setImmediate as nextTurn } from 'node:timers/promises';
import { thingOf } from '../../../base/access-actions.js';
import { BrokerError } from '../../../base/errors.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import type { Command } from '../../../metadata/catalogue/commands.js';
import { RECORDS_MAX } from '../../../metadata/catalogue/limits.js';
import type { AclRuleValue, BanValue } from '../../../metadata/catalogue/resources.js';
import { type CatalogueReader, recordPages } from '../../../metadata/ports.js';
import type { Deletion, Tally } from '../long-deletions.js';
import type { AskedNode } from './answerer.js';

/*
  The command `clear-tenant` deletes all that a tenant has in one turn, on every thread of every node. So most users and topic rules of a large
  tenant are deleted before it, a page at a time. Deleting either can lift a restriction, and the deletion may be interrupted. So the tenant
  is first closed with bans, which `clear-tenant` deletes with the rest.

  Rules that allow go first and users last, because a shard needs a moment to disconnect its banned clients. One of each stays, because a tenant
  without users or rules is open.
*/

/** A tenant with at most this many users and rules is deleted atomically. */
const AT_ONCE_MAX = 1000;

const EVERYBODY: readonly Pick<BanValue, 'kind' | 'value'>[] = [
  { kind: 'address', value: '0.0.0.0/0' },
  { kind: 'address', value: '::/0' },
  { kind: 'client-pattern', value: '*' },
  { kind: 'user-pattern', value: '*' },
];

export function isLargeTenant(catalogue: CatalogueReader, tenant: string): boolean {
  return catalogue.countIn('user', tenant) + catalogue.countIn('acl-rule', tenant) > AT_ONCE_MAX;
}

/**
 * Deletes the users and rules of a large tenant in steps, and then calls `clear`, which must propose `clear-tenant`. The steps are left out if
 * that command is going to be refused.
 * @throws BrokerError RMQ-1031 if a step is refused.
 */
export async function* clearTenant(
  node: Pick<AskedNode, 'catalogue' | 'changeCatalogue'>,
  tenant: string,
  expected: number | null,
  deletedBefore: number,
  clear: () => Promise<void>,
): Deletion<Tally> {
  const { catalogue } = node;
  let deleted = deletedBefore;
  if (isLargeTenant(catalogue, tenant) && canClear(catalogue, tenant, expected)) {
    const ban = { tenant, untilMs: 0, reason: 'the tenant is being deleted', by: 'tenant delete' };
    const bans = EVERYBODY.map((key): Command => ({ kind: 'put-ban', value: { ...key, ...ban }, expected: null }));
    for (const commands of batchesOf(catalogue, tenant)) {
      if (!canClear(catalogue, tenant, expected)) break;
      // An operator may have lifted the bans while the deletion was paused.
      if (EVERYBODY.some((key) => catalogue.get('ban', { tenant, ...key })?.untilMs !== 0)) await applyAll(node, tenant, bans);
      deleted += await applyAll(node, tenant, commands);
      await nextTurn();
      yield { deleted };
    }
  }
  await clear();
  return { deleted };
}

/** @returns the number of commands that have changed something. */
async function applyAll(node: Pick<AskedNode, 'changeCatalogue'>, tenant: string, commands: readonly Command[]): Promise<number> {
  const outcomes = commands.length === 0 ? [] : await node.changeCatalogue(commands);
  for (const outcome of outcomes)
    if (!outcome.isOk && outcome.code !== 'not-found') throw new BrokerError('RMQ-1031', `(tenant "${tenant}": ${outcome.detail})`);
  return outcomes.filter(({ isOk }) => isOk).length;
}

function canClear(catalogue: CatalogueReader, name: string, expected: number | null): boolean {
  const tenant = catalogue.get('tenant', { name });
  const hasRoom = catalogue.count('deleted-stream') + catalogue.countIn('stream', name) <= RECORDS_MAX['deleted-stream'];
  return tenant !== null && name !== DEFAULT_TENANT && (expected === null || expected === tenant.revision) && hasRoom;
}

function* batchesOf(catalogue: CatalogueReader, tenant: string): Generator<readonly Command[], undefined> {
  const deleteRule = (name: string): Command => ({ kind: 'delete-acl-rule', key: { tenant, name }, expected: null });
  const deleteUser = (name: string): Command => ({ kind: 'delete-user', key: { tenant, name }, expected: null });
  let keptRule: AclRuleValue | undefined;
  for (const permission of ['allow', 'deny'])
    for (const page of recordPages(catalogue, 'acl-rule', tenant)) {
      const rules = page.filter((rule) => rule.permission === permission && thingOf(rule.actions) === 'topic');
      // The first rule that denies is kept in place of the first one that allows.
      if (rules.length > 0 && keptRule?.permission !== permission) {
        if (keptRule !== undefined) yield [deleteRule(keptRule.name)];
        keptRule = rules.shift();
      }
      yield rules.map(({ name }) => deleteRule(name));
    }
  let keptUser: string | undefined;
  for (const users of recordPages(catalogue, 'user', tenant)) {
    keptUser ??= users[0].name;
    yield users.filter(({ name }) => name !== keptUser).map(({ name }) => deleteUser(name));
  }
}

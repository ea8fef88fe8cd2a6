import { setImmediate as nextTurn } from 'node:timers/promises';
import { type AccessThing, thingOf } from '../../../base/access-actions.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import type { Command } from '../../../metadata/catalogue/commands.js';
import { RECORDS_MAX } from '../../../metadata/catalogue/limits.js';
import { type CatalogueReader, recordPages } from '../../../metadata/ports.js';
import type { Deletion, Tally } from '../long-deletions.js';
import type { AskedNode } from './answerer.js';

/*
  The command `clear-tenant` deletes all that a tenant has in one turn, on every thread of every node. So most users and rules of a large tenant
  are deleted before it, a page at a time. The tenant still serves meanwhile, and for good if the deletion is interrupted, so no step may let a
  client do more than it could before:

  - One user stays, and one rule about each kind of thing, because a tenant without them is open.
  - Rules that allow go first. Rules that deny topics go only when no rule allows a topic any more.
  - Other rules that deny stay until the end.
*/

/** A tenant with at most this many users and rules is deleted atomically. */
const AT_ONCE_MAX = 1000;

/**
 * Deletes the users and rules of a large tenant in steps, and then calls `clear`, which must propose `clear-tenant`. The steps are left out if
 * that command is going to be refused.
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
  if (catalogue.countIn('user', tenant) + catalogue.countIn('acl-rule', tenant) > AT_ONCE_MAX)
    for (const commands of batchesOf(catalogue, tenant)) {
      if (!canClear(catalogue, tenant, expected)) break;
      if (commands.length > 0) deleted += (await node.changeCatalogue(commands)).filter(({ isOk }) => isOk).length;
      await nextTurn();
      yield { deleted };
    }
  await clear();
  return { deleted };
}

function canClear(catalogue: CatalogueReader, name: string, expected: number | null): boolean {
  const tenant = catalogue.get('tenant', { name });
  const hasRoom = catalogue.count('deleted-stream') + catalogue.countIn('stream', name) <= RECORDS_MAX['deleted-stream'];
  return tenant !== null && name !== DEFAULT_TENANT && (expected === null || expected === tenant.revision) && hasRoom;
}

function* batchesOf(catalogue: CatalogueReader, tenant: string): Generator<readonly Command[], undefined> {
  const deleteRule = (name: string): Command => ({ kind: 'delete-acl-rule', key: { tenant, name }, expected: null });
  let keptUser: string | undefined;
  for (const users of recordPages(catalogue, 'user', tenant)) {
    keptUser ??= users[0].name;
    yield users.filter(({ name }) => name !== keptUser).map(({ name }) => ({ kind: 'delete-user', key: { tenant, name }, expected: null }));
  }

  const keptAllowing = new Map<AccessThing, string>();
  let keptDenying: string | undefined;
  for (const rules of recordPages(catalogue, 'acl-rule', tenant)) {
    const commands: Command[] = [];
    for (const { name, permission, actions } of rules) {
      const thing = thingOf(actions);
      if (permission !== 'allow') keptDenying ??= thing === 'topic' ? name : undefined;
      else if (keptAllowing.has(thing)) commands.push(deleteRule(name));
      else keptAllowing.set(thing, name);
    }
    yield commands;
  }

  if (keptDenying === undefined) return;
  const lastAllowing = keptAllowing.get('topic');
  if (lastAllowing !== undefined) yield [deleteRule(lastAllowing)];
  for (const rules of recordPages(catalogue, 'acl-rule', tenant))
    yield rules.filter(({ name, actions }) => thingOf(actions) === 'topic' && name !== keptDenying).map(({ name }) => deleteRule(name));
}

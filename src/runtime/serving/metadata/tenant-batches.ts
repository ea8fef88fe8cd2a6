import { type AccessThing, actionsOn, thingOf } from '../../../base/access-actions.js';
import type { PermissionValue } from '../../../metadata/catalogue/amqp-resources.js';
import type { Command } from '../../../metadata/catalogue/commands.js';
import type { AclRuleValue, BanValue } from '../../../metadata/catalogue/resources.js';
import { type CatalogueReader, recordPages } from '../../../metadata/ports.js';

/*
  The order in which the records of a large tenant are deleted. A shard needs a moment to disconnect the clients that are banned, so rules that
  allow go first and users go after the rules. One rule of each kind and one user stay, because a tenant without them is open.
  Client quotas stay too, because every shard reads all of them again after each change.
*/

type Batches = Generator<readonly Command[], undefined>;

/** The bans that close a tenant while it is being deleted. */
export const EVERYBODY: readonly Pick<BanValue, 'kind' | 'value'>[] = [
  { kind: 'address', value: '0.0.0.0/0' },
  { kind: 'address', value: '::/0' },
  { kind: 'client-pattern', value: '*' },
  { kind: 'user-pattern', value: '*' },
];

/** Yields one batch for each page that it reads, so a batch may be empty. The caller applies each batch before it takes the next. */
export function* batchesOf(catalogue: CatalogueReader, tenant: string): Batches {
  yield* topicRules(catalogue, tenant);
  yield* otherRules(catalogue, tenant);
  yield* users(catalogue, tenant);
  for (const page of visitorPermissions(catalogue, tenant))
    yield page.map((key) => ({
      kind: 'delete-permission',
      key: { tenant: key.tenant, user: key.user, vhostTenant: tenant },
      expected: null,
    }));
  for (const page of recordPages(catalogue, 'ban', tenant)) {
    const bans = page.filter((ban) => !EVERYBODY.some(({ kind, value }) => ban.kind === kind && ban.value === value));
    yield bans.map(({ kind, value }) => ({ kind: 'delete-ban', key: { tenant, kind, value }, expected: null }));
  }
}

/** The permissions that users of other tenants have in this one. Those of its own users are deleted with them. */
export function* visitorPermissions(catalogue: CatalogueReader, tenant: string): Generator<readonly PermissionValue[], undefined> {
  for (const page of recordPages(catalogue, 'permission', ''))
    yield page.filter((each) => each.vhostTenant === tenant && each.tenant !== tenant);
}

function* topicRules(catalogue: CatalogueReader, tenant: string): Batches {
  let kept: AclRuleValue | undefined;
  for (const permission of ['allow', 'deny'])
    for (const page of recordPages(catalogue, 'acl-rule', tenant)) {
      const rules = page.filter((rule) => rule.permission === permission && thingOf(rule.actions) === 'topic');
      // The first rule that denies is kept in place of the first one that allows.
      if (rules.length > 0 && kept?.permission !== permission) {
        if (kept !== undefined) yield [deleteRule(kept)];
        kept = rules.shift();
      }
      yield rules.map(deleteRule);
    }
}

/** Even a rule that allows protects the stream that it names. So the first rule about each kind of thing is changed to deny everything. */
function* otherRules(catalogue: CatalogueReader, tenant: string): Batches {
  const closed = new Set<AccessThing>();
  const commandFor = (rule: AclRuleValue): Command => {
    const thing = thingOf(rule.actions);
    if (closed.has(thing)) return deleteRule(rule);
    closed.add(thing);
    const denial = { order: 0, permission: 'deny', principal: { kind: 'any', value: '' }, filter: '*', qos: [], retain: 'any' } as const;
    return { kind: 'put-acl-rule', value: { ...denial, tenant, name: rule.name, actions: actionsOn(thing) }, expected: null };
  };
  for (const page of recordPages(catalogue, 'acl-rule', tenant))
    yield page.filter(({ actions }) => thingOf(actions) !== 'topic').map(commandFor);
}

function* users(catalogue: CatalogueReader, tenant: string): Batches {
  let kept: string | undefined;
  for (const page of recordPages(catalogue, 'user', tenant)) {
    kept ??= page[0].name;
    yield page.filter(({ name }) => name !== kept).map(({ name }) => ({ kind: 'delete-user', key: { tenant, name }, expected: null }));
  }
}

function deleteRule({ tenant, name }: AclRuleValue): Command {
  return { kind: 'delete-acl-rule', key: { tenant, name }, expected: null };
}

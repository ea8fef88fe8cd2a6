import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Membership, ROLE_GRANT, ROLE_LIST, ROLE_REVOKE, ROLE_SHOW, type RoleRow } from '../../../../admin/questions/client-roles.js';
import type { Done } from '../../../../admin/questions/question.js';
import { rolesField } from '../../../../base/client-roles.js';
import { BrokerError } from '../../../../base/errors.js';
import type { ResourceRecord } from '../../../../metadata/catalogue/resources.js';
import { recordPages } from '../../../../metadata/ports.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { cursorOf, partsOf } from './pages.js';
import { change, doneText } from './resource-answers.js';

const NAMES_LISTED = 5;
const NAMES_SHOWN = 1000;

interface Tally extends RoleRow {
  userCount: number;
  ruleCount: number;
  readonly users: string[];
  readonly rules: string[];
}

/** Visits the records of a tenant, or of all tenants if it is empty. The catalogue has no index by role. */
async function scan<K extends 'user' | 'acl-rule'>(
  { catalogue }: AskedNode,
  kind: K,
  tenant: string,
  visit: (record: ResourceRecord<K>) => void,
): Promise<void> {
  for (const page of recordPages(catalogue, kind, tenant)) {
    for (const record of page) visit(record);
    await nextTurn();
  }
}

/** Sorts by tenant and then by role, because no name has a control character. */
function keyOf(tenant: string, role: string): string {
  return `${tenant}\n${role}`;
}

/** Returns the first `limit` roles whose keys are wanted, and holds at most twice as many meanwhile. */
async function findRoles(
  node: AskedNode,
  ofTenant: string,
  isWanted: (key: string) => boolean,
  limit: number,
  namesMax: number,
): Promise<RoleRow[]> {
  let tallies = new Map<string, Tally>();
  let lastKey: string | null = null;
  const first = (): [string, Tally][] => [...tallies].sort(([left], [right]) => (left < right ? -1 : 1)).slice(0, limit);
  const count = (role: string, list: 'users' | 'rules', { tenant, name }: ResourceRecord<'user' | 'acl-rule'>): void => {
    const key = keyOf(tenant, role);
    if (!isWanted(key) || (lastKey !== null && key > lastKey)) return;
    const tally: Tally = tallies.get(key) ?? { tenant, name: role, userCount: 0, ruleCount: 0, users: [], rules: [] };
    tally[list === 'users' ? 'userCount' : 'ruleCount'] += 1;
    if (tally[list].length < namesMax) tally[list].push(name);
    if (tallies.set(key, tally).size < 2 * limit) return;
    const kept = first();
    tallies = new Map(kept);
    lastKey = kept[limit - 1][0];
  };
  await scan(node, 'user', ofTenant, (user) => {
    for (const role of user.roles ?? []) count(role, 'users', user);
  });
  await scan(node, 'acl-rule', ofTenant, (rule) => {
    if (rule.principal.kind === 'role') count(rule.principal.value, 'rules', rule);
  });
  return first().map(([, tally]) => tally);
}

async function changeRoles(
  node: AskedNode,
  { tenant, user }: Membership,
  edit: (roles: readonly string[]) => readonly string[],
): Promise<void> {
  const known = node.catalogue.get('user', { tenant, name: user });
  if (known === null)
    throw new BrokerError('RMQ-1023', `(user "${user}" does not exist)`, { cure: 'List the users with `robust-ctl user list`' });
  const { revision, roles = [], ...fields } = known;
  await change(node, { kind: 'put-user', value: { ...fields, ...rolesField(edit(roles)) }, expected: revision }, `user "${user}"`);
}

async function grant(node: AskedNode, ask: Membership): Promise<Done> {
  await changeRoles(node, ask, (roles) => [...roles, ask.name]);
  let isNamed = false;
  await scan(node, 'acl-rule', ask.tenant, ({ principal }) => {
    isNamed ||= principal.kind === 'role' && principal.value === ask.name;
  });
  return doneText(`granted role "${ask.name}" to user "${ask.user}"`, isNamed ? '' : 'No access rule names this role yet');
}

async function revoke(node: AskedNode, ask: Membership): Promise<Done> {
  await changeRoles(node, ask, (roles) => {
    if (roles.includes(ask.name)) return roles.filter((role) => role !== ask.name);
    throw new BrokerError('RMQ-1023', `(user "${ask.user}" does not have the role "${ask.name}")`, {
      cure: 'See its roles with `robust-ctl user list`. A role from a token or a directory must be removed there',
    });
  });
  return doneText(`revoked role "${ask.name}" from user "${ask.user}"`);
}

export const ROLE_ANSWERS: readonly Answerer[] = [
  answerer(ROLE_LIST, async (node, { tenant, after, limit }) => {
    const [seen] = partsOf(after, 1);
    const rows = await findRoles(node, tenant, (key) => key > seen, limit + 1, NAMES_LISTED);
    const next = rows.length > limit ? cursorOf(keyOf(rows[limit - 1].tenant, rows[limit - 1].name)) : null;
    return { items: rows.slice(0, limit), next, silent: [] };
  }),
  answerer(ROLE_SHOW, async (node, { tenant, name }) => {
    const wanted = keyOf(tenant, name);
    const [row] = await findRoles(node, tenant, (key) => key === wanted, 1, NAMES_SHOWN);
    if (row !== undefined) return row;
    throw new BrokerError('RMQ-1023', `(no user has the role "${name}", and no access rule names it)`, {
      cure: 'List the roles with `robust-ctl role list`',
    });
  }),
  answerer(ROLE_GRANT, grant),
  answerer(ROLE_REVOKE, revoke),
];

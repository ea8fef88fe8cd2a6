import {
  PERMISSION_DELETE,
  PERMISSION_LIST,
  PERMISSION_PUT,
  TOPIC_PERMISSION_DELETE,
  TOPIC_PERMISSION_LIST,
  TOPIC_PERMISSION_PUT,
  type UserInVhost,
} from '../../../../admin/questions/amqp-access.js';
import type { Page, PageAsk } from '../../../../admin/questions/question.js';
import { ANONYMOUS } from '../../../../auth/ports.js';
import { BrokerError } from '../../../../base/errors.js';
import { tenantOfVhost, vhostOfTenant } from '../../../../base/vhost-names.js';
import type { PermissionValue } from '../../../../metadata/catalogue/amqp-resources.js';
import type { Grant } from '../amqp-accounts.js';
import { accountsAfter, accountsOf, keyOfAccount, missing, untilSaved } from './amqp-account-answers.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { cursorOf, partsOf } from './pages.js';
import { change } from './resource-answers.js';

/* Permissions and topic permissions. Both are in one record for each user and vhost. */

/** Users that one page looks at. */
const SCANNED_MAX = 1000;
const NOT_GRANTED = { isGranted: false, configure: '', write: '', read: '' } as const;

/** A cursor has the key of the last user whose rows are complete, and how many rows of the next user were seen. */
function listRows<Row>(node: AskedNode, ask: PageAsk & UserInVhost, rowsOf: (grant: Grant, who: UserInVhost) => readonly Row[]): Page<Row> {
  const accounts = accountsOf(node);
  const [after, seenText] = partsOf(ask.after, 2);
  const users = ask.user === '' ? accountsAfter(node, after, SCANNED_MAX) : [accounts.find(ask.user) ?? []].flat();
  const tenant = tenantOfVhost(ask.vhost);
  if (ask.vhost !== '' && !accounts.isVhost(tenant)) throw missing(`vhost "${ask.vhost}"`);
  if (ask.user !== '' && users.length === 0) throw missing(`user "${ask.user}"`);
  const items: Row[] = [];
  let complete = after;
  let seen = Number(seenText) || 0;
  for (const account of users) {
    const user = accounts.nameOf(account);
    const grants = ask.vhost === '' ? accounts.grantsOf(account) : [accounts.grantIn(account, tenant) ?? []].flat();
    const rows = grants.flatMap((grant) => rowsOf(grant, { user, vhost: vhostOfTenant(grant.vhostTenant) }));
    const end = seen + ask.limit - items.length;
    items.push(...rows.slice(seen, end));
    if (rows.length > end) return { items, next: cursorOf(complete, String(end)), silent: [] };
    complete = keyOfAccount(account);
    seen = 0;
  }
  return { items, next: users.length === SCANNED_MAX ? cursorOf(complete, '0') : null, silent: [] };
}

/** Stores what `edit` makes of the user's permission. @returns the permission as it was. */
function editGrant(node: AskedNode, { user, vhost }: UserInVhost, edit: (before: Grant) => Partial<PermissionValue>): Promise<Grant> {
  return untilSaved(async () => {
    const accounts = accountsOf(node);
    const account = accounts.find(user);
    const vhostTenant = tenantOfVhost(vhost);
    if (account === null) throw missing(`user "${user}"`);
    if (!accounts.isVhost(vhostTenant)) throw missing(`vhost "${vhost}"`);
    const none: Grant = { tenant: account.tenant, user: account.name, vhostTenant, ...NOT_GRANTED, topics: [], revision: 0 };
    const before = accounts.grantIn(account, vhostTenant) ?? none;
    const { revision: expected, ...value } = { ...before, ...edit(before) };
    // In the user's own tenant a missing record would give access.
    const isEmpty = !value.isGranted && value.topics.length === 0 && value.tenant !== vhostTenant;
    const key = { tenant: value.tenant, user: value.user, vhostTenant };
    const what = `the permission of user "${user}" in vhost "${vhost}"`;
    await change(node, isEmpty ? { kind: 'delete-permission', key, expected } : { kind: 'put-permission', value, expected }, what);
    return before;
  });
}

/** Storing an implicit permission would give the user the queues and exchanges that the tenant's rules keep closed. */
function checkNotWidened({ catalogue }: AskedNode, { isGranted, revision, user, vhostTenant }: Grant): void {
  if (isGranted && revision === 0 && user !== ANONYMOUS && catalogue.list('acl-rule', { tenant: vhostTenant, limit: 1 }).length > 0)
    throw new BrokerError(
      'RMQ-1031',
      '(the tenant has access rules, so the user needs a permission before it can have a topic permission)',
    );
}

const about = ({ user, vhost }: UserInVhost): string => `of user "${user}" in vhost "${vhost}"`;

/** @throws BrokerError RMQ-1030. */
function checkPatterns(current: object | undefined, expected: Readonly<Record<string, string>> | undefined, who: UserInVhost): void {
  if (Object.entries(expected ?? {}).some(([field, pattern]) => current === undefined || Reflect.get(current, field) !== pattern))
    throw new BrokerError('RMQ-1030', `(the permission ${about(who)} has been changed)`);
}

export const AMQP_PERMISSION_ANSWERS: readonly Answerer[] = [
  answerer(PERMISSION_LIST, async (node, ask) =>
    listRows(node, ask, ({ isGranted, configure, write, read, revision }, who) =>
      isGranted ? [{ ...who, configure, write, read, isImplicit: revision === 0 }] : [],
    ),
  ),
  answerer(PERMISSION_PUT, async (node, { configure, write, read, expected, ...who }) => {
    const before = await editGrant(node, who, (grant) => {
      checkPatterns(grant.isGranted ? grant : undefined, expected, who);
      return { isGranted: true, configure, write, read };
    });
    return { text: `saved the permission ${about(who)}`, isNew: !before.isGranted };
  }),
  answerer(PERMISSION_DELETE, async (node, who) => {
    await editGrant(node, who, ({ isGranted }) => {
      if (!isGranted) throw missing(`the permission ${about(who)}`);
      return NOT_GRANTED;
    });
    return { text: `deleted the permission ${about(who)}` };
  }),
  answerer(TOPIC_PERMISSION_LIST, async (node, ask) =>
    listRows(node, ask, ({ topics }, who) => topics.map((topic) => ({ ...who, ...topic }))),
  ),
  answerer(TOPIC_PERMISSION_PUT, async (node, { exchange, write, read, expected, ...who }) => {
    const before = await editGrant(node, who, (grant) => {
      checkNotWidened(node, grant);
      const known = grant.topics.find((topic) => topic.exchange === exchange);
      checkPatterns(known, expected, who);
      return { topics: [...grant.topics.filter((topic) => topic.exchange !== exchange), { exchange, write, read }] };
    });
    return { text: `saved the topic permission ${about(who)}`, isNew: before.topics.length === 0 };
  }),
  answerer(TOPIC_PERMISSION_DELETE, async (node, { exchange, ...who }) => {
    await editGrant(node, who, ({ topics }) => {
      const left = topics.filter((topic) => exchange !== null && topic.exchange !== exchange);
      if (left.length === topics.length) throw missing(`the topic permission ${about(who)}`);
      return { topics: left };
    });
    return { text: `deleted the topic permission ${about(who)}` };
  }),
];

import {
  AMQP_USER_DELETE,
  AMQP_USER_HASHES,
  AMQP_USER_LIST,
  AMQP_USER_PUT,
  type AmqpUserPutAsk,
  type AmqpUserRow,
  type NamedAsk,
  type Saved,
  VHOST_DELETE,
  VHOST_LIST,
  VHOST_PUT,
  type VhostPutAsk,
  type VhostRow,
} from '../../../../admin/questions/amqp-access.js';
import type { Page, PageAsk } from '../../../../admin/questions/question.js';
import { ANONYMOUS, GUEST } from '../../../../auth/ports.js';
import { faultOfUserName } from '../../../../base/access-actions.js';
import { BrokerError } from '../../../../base/errors.js';
import { DEFAULT_TENANT } from '../../../../base/tenant-names.js';
import { tenantOfVhost, vhostOfTenant } from '../../../../base/vhost-names.js';
import { type AmqpUserValue, NO_LIMIT } from '../../../../metadata/catalogue/amqp-resources.js';
import type { Command } from '../../../../metadata/catalogue/commands.js';
import { keyText } from '../../../../metadata/catalogue/keys.js';
import { NO_QUOTAS, type ResourceRecord } from '../../../../metadata/catalogue/resources.js';
import { GUEST_RETIRED, isOpenToAnonymous } from '../../../../metadata/ports.js';
import { listenersOf } from '../../../../settings/listeners.js';
import { type Account, AmqpAccounts, BUILT_IN_GUEST } from '../amqp-accounts.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { cursorOf, partsOf } from './pages.js';
import { change, deleteWithEverything, doneText } from './resource-answers.js';
import { newCredentials, noteOfNewUser } from './user-answers.js';

/* Vhosts and users as RabbitMQ has them. */

const CONFLICTS_MAX = 20;

/** The built-in guest must not come back when a real user of that name is deleted. */
const RETIRE_GUEST: Command = {
  kind: 'put-amqp-user',
  value: { ...BUILT_IN_GUEST, tags: [GUEST_RETIRED], connectionsMax: NO_LIMIT, channelsMax: NO_LIMIT },
  expected: null,
};

export function accountsOf(node: AskedNode): AmqpAccounts {
  return new AmqpAccounts(node.catalogue, node.about().settings);
}

export function missing(what: string): BrokerError {
  return new BrokerError('RMQ-1023', `(${what} does not exist)`);
}

/** Repeats a change that reads a record and writes it back, if another change came in between. */
export async function untilSaved<Answer>(attempt: () => Promise<Answer>): Promise<Answer> {
  for (let conflicts = 0; ; conflicts += 1)
    try {
      return await attempt();
    } catch (error) {
      const isConflict = error instanceof BrokerError && (error.code === 'RMQ-1030' || error.message.includes(': already exists)'));
      if (!isConflict || conflicts >= CONFLICTS_MAX) throw error;
    }
}

function vhostRow(node: AskedNode, { name: tenant, comment }: ResourceRecord<'tenant'>): VhostRow {
  const {
    tags = [],
    defaultQueueType = 'classic',
    connectionsMax = NO_LIMIT,
    queuesMax = NO_LIMIT,
  } = node.catalogue.get('vhost', { tenant }) ?? {};
  const accounts = accountsOf(node);
  const allowsAnonymous = listenersOf(node.about().settings).some(
    (listener) =>
      accounts.takesAnonymous(listener.secondPortOf ?? listener.name) &&
      isOpenToAnonymous(node.catalogue, tenant, (listener.tenant || DEFAULT_TENANT) === tenant),
  );
  return { name: vhostOfTenant(tenant), tenant, description: comment, tags, defaultQueueType, connectionsMax, queuesMax, allowsAnonymous };
}

async function listVhosts(node: AskedNode, { name, after, limit }: PageAsk & NamedAsk): Promise<Page<VhostRow>> {
  const { catalogue } = node;
  const accounts = accountsOf(node);
  const tenants =
    name === ''
      ? catalogue.list('tenant', { after: partsOf(after, 1)[0], limit })
      : [catalogue.get('tenant', { name: tenantOfVhost(name) }) ?? []].flat();
  const items = tenants.filter((tenant) => accounts.isVhost(tenant.name)).map((tenant) => vhostRow(node, tenant));
  return { items, next: name === '' && tenants.length === limit ? cursorOf(tenants[limit - 1].name) : null, silent: [] };
}

async function putVhost(node: AskedNode, ask: VhostPutAsk): Promise<Saved> {
  const tenant = tenantOfVhost(ask.name);
  const what = `vhost "${ask.name}"`;
  const known = node.catalogue.get('tenant', { name: tenant });
  const before = node.catalogue.get('vhost', { tenant });
  const value = {
    tenant,
    tags: ask.tags ?? before?.tags ?? [],
    defaultQueueType: ask.defaultQueueType ?? before?.defaultQueueType ?? 'classic',
    connectionsMax: ask.connectionsMax ?? before?.connectionsMax ?? NO_LIMIT,
    queuesMax: ask.queuesMax ?? before?.queuesMax ?? NO_LIMIT,
  };
  const command: Command = { kind: 'put-vhost', value, expected: before?.revision ?? 0 };
  const comment = ask.description ?? known?.comment ?? '';
  if (known?.comment !== comment) {
    const asTenant = { name: tenant, quotas: known?.quotas ?? NO_QUOTAS, comment };
    // Both commands go into one entry of the log, so a new vhost is never open by accident.
    const closing =
      known === null && (ask.anonymous === 'deny' || ask.anonymous === 'deny-if-new') ? [anonymousPermission(tenant, false)] : [];
    await change(node, { kind: 'put-tenant', value: asTenant, expected: known?.revision ?? 0 }, what, closing);
  }
  const isGranted = node.catalogue.get('permission', { tenant, user: ANONYMOUS, vhostTenant: tenant })?.isGranted;
  if (ask.anonymous === 'deny' && isGranted !== false) await change(node, anonymousPermission(tenant, false), what);
  if (ask.anonymous === 'allow' && isGranted !== true) await change(node, anonymousPermission(tenant, true), what);
  if (!accountsOf(node).isVhost(tenant)) throw new BrokerError('RMQ-1029', `(${what} has no stream yet, so clients cannot enter it)`);
  await change(node, command, what);
  return { text: `${known === null ? 'created' : 'changed'} ${what}`, isNew: known === null };
}

function anonymousPermission(tenant: string, isGranted: boolean): Command {
  const names = isGranted ? '.*' : '';
  const value = { tenant, user: ANONYMOUS, vhostTenant: tenant, isGranted, configure: names, write: names, read: names, topics: [] };
  return { kind: 'put-permission', value, expected: null };
}

/** The built-in `guest` comes first. @param after the key of the last account that was seen. */
export function accountsAfter(node: AskedNode, after: string, limit: number): readonly Account[] {
  const guest = after === '' && accountsOf(node).hasBuiltInGuest ? [BUILT_IN_GUEST] : [];
  return [...guest, ...node.catalogue.list('user', { after: after === keyOfAccount(BUILT_IN_GUEST) ? '' : after, limit })].slice(0, limit);
}

export function keyOfAccount(account: Account): string {
  return keyText('user', account);
}

function listUsers(node: AskedNode, { name, after, limit }: PageAsk & NamedAsk): Page<AmqpUserRow & { readonly passwordHash: string }> {
  const { catalogue } = node;
  const accounts = accountsOf(node);
  const found = name === '' ? accountsAfter(node, partsOf(after, 1)[0], limit) : [accounts.find(name) ?? []].flat();
  const items = found.map((account) => {
    const { connectionsMax = NO_LIMIT, channelsMax = NO_LIMIT } = catalogue.get('amqp-user', account) ?? {};
    const passwordHash = catalogue.get('user', account)?.passwordHash ?? '';
    const isBuiltIn = account === BUILT_IN_GUEST;
    return { name: accounts.nameOf(account), tags: accounts.tagsOf(account), connectionsMax, channelsMax, isBuiltIn, passwordHash };
  });
  return { items, next: name === '' && found.length === limit ? cursorOf(keyOfAccount(found[limit - 1])) : null, silent: [] };
}

async function putUser(node: AskedNode, ask: AmqpUserPutAsk): Promise<Saved> {
  const { catalogue } = node;
  const credentials = await newCredentials(ask, catalogue.get('user', accountsOf(node).parse(ask.name)));
  const named = accountsOf(node).parse(ask.name);
  // A password makes a real user of the built-in guest.
  const replacesGuest = named === BUILT_IN_GUEST && credentials !== null;
  const account = replacesGuest ? { tenant: DEFAULT_TENANT, name: GUEST } : named;
  const what = `user "${ask.name}"`;
  const known = catalogue.get('user', account);
  const isNew = known === null && named !== BUILT_IN_GUEST;
  if (isNew && ask.mustExist) throw missing(what);
  const before = catalogue.get('amqp-user', account);
  const value: AmqpUserValue = {
    ...account,
    tags: ask.tags ?? before?.tags ?? accountsOf(node).tagsOf(named),
    connectionsMax: ask.connectionsMax ?? before?.connectionsMax ?? NO_LIMIT,
    channelsMax: ask.channelsMax ?? before?.channelsMax ?? NO_LIMIT,
  };
  const command: Command = { kind: 'put-amqp-user', value, expected: before?.revision ?? 0 };
  const note = known === null && account !== BUILT_IN_GUEST ? noteOfNewUser(node, account.tenant) : '';
  // No password works until the user's own tenant is closed to it. Whatever fails in between leaves a user who cannot log in.
  if (known === null && account !== BUILT_IN_GUEST) await createUser(node, account, !replacesGuest, command, what);
  else await change(node, command, what);
  if (credentials !== null) {
    const { revision, oldPassword: _ended, ...user } = catalogue.get('user', account) ?? raise(missing(what));
    const isSame = user.passwordHash === credentials.passwordHash && user.scram.length >= credentials.scram.length;
    if (!isSame) await change(node, { kind: 'put-user', value: { ...user, ...credentials }, expected: revision }, what);
  }
  return { ...doneText(`${isNew ? 'created' : 'changed'} ${what}`, note), isNew };
}

/** The commands go into one entry of the log, so the user is never seen without its tags. */
async function createUser(node: AskedNode, { tenant, name }: Account, isClosed: boolean, putTags: Command, what: string): Promise<void> {
  const fault = faultOfUserName(name);
  if (fault !== null) throw new BrokerError('RMQ-1031', `(${what}: ${fault})`);
  const user = { tenant, name, passwordHash: '', scram: [], isSuperuser: false, comment: '' };
  const closed = { tenant, user: name, vhostTenant: tenant, isGranted: false, configure: '', write: '', read: '', topics: [] };
  const outcomes = await node.changeCatalogue([
    { kind: 'put-user', value: user, expected: 0 },
    ...(isClosed ? [{ kind: 'put-permission', value: closed, expected: 0 } as const] : []),
    putTags,
    ...(tenant === DEFAULT_TENANT && name === GUEST ? [RETIRE_GUEST] : []),
  ]);
  for (const outcome of outcomes)
    if (!outcome.isOk) throw new BrokerError(outcome.code === 'exists' ? 'RMQ-1030' : 'RMQ-1031', `(${what}: ${outcome.detail})`);
}

function raise(error: Error): never {
  throw error;
}

export const AMQP_ACCOUNT_ANSWERS: readonly Answerer[] = [
  answerer(VHOST_LIST, listVhosts),
  answerer(VHOST_PUT, (node, ask) => untilSaved(() => putVhost(node, ask))),
  answerer(VHOST_DELETE, (node, { name }) =>
    untilSaved(async () => {
      await deleteWithEverything(node, { name: tenantOfVhost(name), expected: null }, `vhost "${name}"`);
      return { text: `deleted vhost "${name}" and all its data` };
    }),
  ),
  answerer(AMQP_USER_LIST, async (node, ask) => {
    const { items, ...page } = listUsers(node, ask);
    return { ...page, items: items.map(({ passwordHash: _, ...row }) => row) };
  }),
  answerer(AMQP_USER_HASHES, async (node, ask) => listUsers(node, ask)),
  answerer(AMQP_USER_PUT, (node, ask) => untilSaved(() => putUser(node, ask))),
  answerer(AMQP_USER_DELETE, (node, { name }) =>
    untilSaved(async () => {
      const key = accountsOf(node).parse(name);
      await change(node, key === BUILT_IN_GUEST ? RETIRE_GUEST : { kind: 'delete-user', key, expected: null }, `user "${name}"`);
      return { text: `deleted user "${name}"` };
    }),
  ),
];

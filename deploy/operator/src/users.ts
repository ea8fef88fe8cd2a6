import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { type BrokerApi, entryPath } from './broker-api.js';
import { fingerprint } from './fingerprint.js';
import { nullIfAbsent } from './http-error.js';
import { type Kubernetes, secretText } from './kubernetes.js';
import { nameInBroker, ownerReferenceTo, type User } from './resources.js';

const PAGE = z.object({ items: z.array(z.looseObject({ name: z.string(), revision: z.int() })) });
type Row = z.infer<typeof PAGE>['items'][number];

/** The lowest order decides, so by default a denial wins. */
const ORDERS = { deny: 50, allow: 100 };

/** Writes the user and the rules where they differ. @returns the new `status.applied`. */
export async function applyUser(kubernetes: Kubernetes, api: BrokerApi, user: User): Promise<string> {
  const { tenant, superuser, secretKey, rules } = user.spec;
  const name = nameInBroker(user);
  const { password, version } = await passwordOf(kubernetes, user);
  // The rules come first, so that the user never exists without them.
  await applyRules(api, user, rules);
  const read = async (): Promise<Row | undefined> => (await list(api, 'users', tenant, name, 1)).find((row) => row.name === name);
  const appliedFor = (row: Row | undefined): string => fingerprint(version, secretKey, row?.revision);
  const found = await read();
  // Setting a password disconnects the user's clients, so it is sent only if it may differ.
  const hasPassword = found !== undefined && appliedFor(found) === user.status?.applied;
  if (hasPassword && found.isSuperuser === superuser) return appliedFor(found);
  const fields = { tenant, isSuperuser: superuser, ...(!hasPassword && { password, hasSecretKey: secretKey }) };
  await api('PUT', entryPath('users', tenant, name), fields);
  return appliedFor(await read());
}

export async function deleteUser(api: BrokerApi, user: User): Promise<void> {
  await api('DELETE', entryPath('users', user.spec.tenant, nameInBroker(user))).catch(nullIfAbsent);
  await applyRules(api, user, []);
}

/** The version stands for the password in the status, where a hash would let readers guess it. */
async function passwordOf(kubernetes: Kubernetes, user: User): Promise<{ readonly password: string; readonly version: string }> {
  const { namespace } = user.metadata;
  const { name, key } = user.spec.passwordSecret ?? { name: `${user.metadata.name}-credentials`, key: 'password' };
  let secret = await kubernetes.get('Secret', namespace, name);
  if (secret === null && user.spec.passwordSecret === undefined) {
    secret = await kubernetes.create({
      kind: 'Secret',
      metadata: { name, namespace, ownerReferences: user.spec.deletionPolicy === 'Delete' ? [ownerReferenceTo(user)] : [] },
      stringData: { username: nameInBroker(user), password: randomBytes(18).toString('hex') },
    });
  }
  return { password: secretText(secret, name, key), version: `${name}/${key}/${secret?.metadata.resourceVersion}` };
}

/** A rule is named after its content. Denials are added first and removed last, so a change never allows too much in between. */
async function applyRules(api: BrokerApi, user: User, rules: User['spec']['rules']): Promise<void> {
  const { tenant } = user.spec;
  const prefix = `k8s_${user.metadata.name}_`;
  const principal = { kind: 'user', value: nameInBroker(user) };
  const isDenial = (rule: Record<string, unknown>): number => Number(rule.permission === 'deny');
  const found = await list(api, 'acl-rules', tenant, prefix, 1000);
  const wanted = rules.map((rule) => ({
    name: prefix + fingerprint(rule),
    tenant,
    principal,
    order: ORDERS[rule.permission],
    qos: [],
    retain: 'any',
    ...rule,
  }));
  for (const rule of wanted.sort((a, b) => isDenial(b) - isDenial(a)))
    if (!found.some((row) => isDeepStrictEqual(row, { ...row, ...rule })))
      await api('PUT', entryPath('acl-rules', tenant, rule.name), rule);
  for (const { name } of found.sort((a, b) => isDenial(a) - isDenial(b)))
    if (!wanted.some((rule) => rule.name === name)) await api('DELETE', entryPath('acl-rules', tenant, name)).catch(nullIfAbsent);
}

async function list(api: BrokerApi, kind: string, tenant: string, prefix: string, limit: number): Promise<Row[]> {
  return PAGE.parse(await api('GET', `/api/v1/${kind}?${new URLSearchParams({ tenant, prefix, limit: String(limit) })}`)).items;
}

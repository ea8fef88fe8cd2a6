import { firstUserText, lastUserText } from '../../../../admin/questions/first-and-last.js';
import { USER_DELETE, USER_LIST, USER_PUT, type UserPutAsk, type UserRow } from '../../../../admin/questions/mqtt-access.js';
import type { Done } from '../../../../admin/questions/question.js';
import type { Kept } from '../../../../admin/questions/resources.js';
import type { Credentials } from '../../../../auth/passwords/credentials.js';
import { rolesField } from '../../../../base/client-roles.js';
import { BrokerError } from '../../../../base/errors.js';
import { includesSecretKey, secretKeyText, withoutSecretKey } from '../../../../base/secret-keys.js';
import { parseStoredPassword, whyUnsupported } from '../../../../base/stored-password.js';
import type { ResourceRecord } from '../../../../metadata/catalogue/resources.js';
import { hasHadCredentials, reachesOtherTenants } from '../../../../metadata/ports.js';
import { takesAnonymous } from '../../../../settings/auth-chain.js';
import { listenersOf } from '../../../../settings/listeners.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { createRules, grantedRules } from './new-rules.js';
import { oldPasswordAfter, validOldPassword, withSaltsOf } from './old-password.js';
import { change, countOfUsers, doneText, listOf } from './resource-answers.js';

async function putUser(node: AskedNode, ask: UserPutAsk): Promise<Done> {
  const { tenant, name, password, when } = ask;
  const known = node.catalogue.get('user', { tenant, name });
  if (known !== null && when === 'create')
    throw new BrokerError('RMQ-1031', `(user "${name}" already exists)`, { cure: 'Change it with `robust-ctl user passwd`' });
  if (known === null && when === 'change')
    throw new BrokerError('RMQ-1023', `(user "${name}" does not exist)`, { cure: 'List the users with `robust-ctl user list`' });
  if (ask.isConfined && reachesOtherTenants(node.catalogue, tenant, name))
    throw new BrokerError('RMQ-1040', `(user "${name}" has tags or permissions that reach other tenants)`, {
      cure: 'Sign in as an operator without a tenant restriction',
    });
  const { passwordHash, scram } = (await newCredentials(ask, known)) ?? known ?? { passwordHash: '', scram: [] };
  const oldPassword = oldPasswordAfter(ask, known, passwordHash, node.clock.nowMs());
  const keys = oldPassword === undefined || password === null ? scram : await withSaltsOf(oldPassword, scram, password);
  const value = {
    tenant,
    name,
    passwordHash,
    scram: withSecretKey(keys, ask, includesSecretKey(known?.scram ?? [])),
    isSuperuser: ask.isSuperuser ?? known?.isSuperuser ?? false,
    comment: ask.comment ?? known?.comment ?? '',
    ...rolesField(ask.roles ?? known?.roles),
    ...(oldPassword && { oldPassword }),
  };
  const note = noteOfNewUser(node, tenant);
  // What was left as it was must not have changed meanwhile.
  const expected = ask.expected ?? known?.revision ?? 0;
  await createRules(node, grantedRules(node, ask), `user "${name}"`, { kind: 'put-user', value, expected });
  const noteOfOld = oldPassword === undefined ? '' : `The old password is accepted until ${new Date(oldPassword.untilMs).toISOString()}`;
  return doneText(`${known === null ? 'created' : 'changed'} user "${name}"`, note, noteOfOld, await noteOfPassword(password));
}

/** A user who had a secret key gets the new password as one. @throws BrokerError RMQ-1036. */
function withSecretKey(keys: readonly string[], { password, hasSecretKey }: UserPutAsk, hadOne: boolean): readonly string[] {
  if (!(hasSecretKey ?? hadOne)) return withoutSecretKey(keys);
  if (password !== null && password !== '') return [...keys, secretKeyText(password)];
  if (hasSecretKey === true && !includesSecretKey(keys)) throw new BrokerError('RMQ-1036', '(a secret key needs the password itself)');
  return keys;
}

/** Null: the password stays as it is. @throws BrokerError RMQ-1036. */
export async function newCredentials(
  { password, passwordHash }: Pick<UserPutAsk, 'password' | 'passwordHash'>,
  known: Credentials | null,
): Promise<Credentials | null> {
  if (passwordHash === null) return password === null ? null : await renewedCredentials(password, known);
  if (password !== null) throw new BrokerError('RMQ-1036', '(password and passwordHash cannot be used together)');
  const stored = parseStoredPassword(passwordHash);
  if (stored === null) throw new BrokerError('RMQ-1036', `(${whyUnsupported(passwordHash)})`, { cure: 'Set a new password for this user' });
  // SCRAM keys can only be computed from the password itself.
  return { passwordHash, scram: stored.kind === 'scram' ? [passwordHash] : [] };
}

/** An unchanged password keeps its hash, because a new hash ends the user's connections. */
async function renewedCredentials(password: string, known: Credentials | null): Promise<Credentials> {
  const credentials = await credentialsOf(password);
  if (known === null || password === '') return credentials;
  const { isCurrentHashOf } = await import('../../../../auth/passwords/credentials.js');
  return (await isCurrentHashOf(known.passwordHash, password)) ? { ...credentials, passwordHash: known.passwordHash } : credentials;
}

/** What else a new user changes. Call it before the user is created. */
export function noteOfNewUser(node: AskedNode, tenant: string): string {
  if (countOfUsers(node, tenant) > 0) return '';
  const staysOpen = countOpenListeners(node, true);
  const isClosing = countOpenListeners(node, hasHadCredentials(node.catalogue)) > staysOpen;
  return firstUserText(tenant, isClosing ? 'ends' : staysOpen > 0 ? 'stays' : 'none');
}

/** Counts the listeners that admit anonymous clients. */
function countOpenListeners(node: AskedNode, withCredentials: boolean): number {
  const { settings } = node.about();
  return listenersOf(settings).filter(({ name }) => takesAnonymous(settings.auth, settings.security.profile, name, withCredentials)).length;
}

/** SCRAM keys are made of the password as SASLprep normalizes it (RFC 5802), a step that Kafka's clients leave out. */
async function noteOfPassword(password: string | null): Promise<string> {
  if (password === null) return '';
  const { saslprepOf } = await import('../../../../auth/scram/scram-password.js');
  if (saslprepOf(password) === password) return '';
  return 'The password has characters that SASLprep changes, so Kafka clients can log in with it by PLAIN but not by SCRAM';
}

/** Threads of libuv compute it. @throws BrokerError RMQ-1036. */
export async function credentialsOf(password: string): Promise<Credentials> {
  if (password === '') return { passwordHash: '', scram: [] };
  const { makeCredentials } = await import('../../../../auth/passwords/credentials.js');
  try {
    return await makeCredentials(password);
  } catch (error) {
    throw new BrokerError('RMQ-1036', '(password: contains characters that SASL does not allow)', { cause: error });
  }
}

function rowOf(record: ResourceRecord<'user'>, nowMs: number): Kept<UserRow> {
  const { passwordHash, scram, roles = [], oldPassword: _, ...user } = record;
  const old = validOldPassword(record, nowMs);
  return {
    ...user,
    roles,
    hasPassword: passwordHash !== '',
    ...(includesSecretKey(scram) ? { hasSecretKey: true } : {}),
    ...(old && { oldPasswordUntilMs: old.untilMs }),
  };
}

export const USER_ANSWERS: readonly Answerer[] = [
  answerer(USER_LIST, async (node, ask) => {
    const { items, ...page } = listOf(node, 'user', ask);
    return { ...page, items: items.map((user) => rowOf(user, node.clock.nowMs())) };
  }),
  answerer(USER_PUT, putUser),
  answerer(USER_DELETE, async (node, { expected, ...key }) => {
    const note = countOfUsers(node, key.tenant) === 1 ? lastUserText(key.tenant, countOpenListeners(node, true) > 0) : '';
    await change(node, { kind: 'delete-user', key, expected }, `user "${key.name}"`);
    return doneText(`deleted user "${key.name}"`, note);
  }),
];

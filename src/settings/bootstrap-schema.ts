import * as z from 'zod';
import { secretFile } from './forms.js';
import type { Infer } from './infer.js';

/* Accounts that the broker creates by itself, so that a container is usable without a first command. */

/** Each password is hashed during the first start, which takes about 50 ms. */
const USERS_MAX = 100;
/** A longer password might not fit into the catalogue as a secret key. */
const PASSWORD_LENGTH_MAX = 250;
const OPERATOR_PASSWORD_LENGTH_MIN = 8;

const name = z.string().regex(/^[^\s\p{Cc}]{1,128}$/u, 'must have 1 to 128 characters without spaces');
const password = z
  .string()
  .refine((text) => text.length <= PASSWORD_LENGTH_MAX, `must have at most ${PASSWORD_LENGTH_MAX} characters`)
  .refine((text) => !/\p{Cc}/u.test(text), 'contains a line end or another control character');
const secretKey = z
  .boolean()
  .default(false)
  .describe('Also store the password in a recoverable form, so that RocketMQ clients can sign with it');

export const BOOTSTRAP_SCHEMA = z.strictObject({
  user: name.default('admin').describe('Name of a superuser for clients of all protocols, which is created once'),
  password: password.default('').describe('Initial password of that user; empty: the user is not created'),
  password_file: secretFile('password'),
  secret_key: secretKey,
  operator: name.default('admin').describe('Name of an administrator for the dashboard and the HTTP API, which is created once'),
  operator_password: password
    .refine(
      (text) => text === '' || text.length >= OPERATOR_PASSWORD_LENGTH_MIN,
      `must have at least ${OPERATOR_PASSWORD_LENGTH_MIN} characters`,
    )
    .default('')
    .describe('Initial password of that operator; empty: the operator is not created'),
  operator_password_file: secretFile('operator_password'),
  users: z
    .array(
      z.strictObject({
        name: name.describe('Name of the user'),
        password: password.refine((text) => text !== '', 'must not be empty').describe('Initial password of the user'),
        password_file: secretFile('password'),
        superuser: z.boolean().default(false).describe('Exempt the user from all access rules'),
        secret_key: secretKey,
      }),
    )
    .max(USERS_MAX)
    .default([])
    .describe('Further users of the default tenant, each of which is created once'),
});
export type BootstrapSettings = Infer<typeof BOOTSTRAP_SCHEMA>;
export type BootstrapUser = Omit<BootstrapSettings['users'][number], 'password_file'>;

export function bootstrapUsersOf(settings: BootstrapSettings): readonly BootstrapUser[] {
  if (settings.password === '') return settings.users;
  return [{ name: settings.user, password: settings.password, superuser: true, secret_key: settings.secret_key }, ...settings.users];
}

export function faultsOfBootstrap(settings: BootstrapSettings): (readonly [path: string, what: string])[] {
  const names = bootstrapUsersOf(settings).map((user) => user.name);
  return names.filter((one, index) => names.indexOf(one) < index).map((one) => ['bootstrap.users', `"${one}" is defined twice`]);
}

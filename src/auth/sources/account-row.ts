import { parseDigest } from '../../base/stored-password.js';
import type { HashSettings } from '../../settings/auth-source-schema.js';
import type { AccessRule } from '../ports.js';
import type { Account } from './account-source.js';
import { SourceFault } from './source.js';

/** An account as a row of a table, a hash or a document: password_hash, salt, is_superuser. @throws SourceFault. */
export function accountOfRow(row: object, hash: HashSettings, rules: readonly AccessRule[] | null): Account {
  const text = (name: string): string => String(plainOf(Reflect.get(row, name)) ?? '');
  const passwordHash = text('password_hash');
  const password = passwordHash === '' ? null : parseDigest(hash, passwordHash, text('salt'));
  if (passwordHash !== '' && password === null) throw new SourceFault('a password hash is not in the format that hash.algorithm names');
  return { password, isSuperuser: isTrue(Reflect.get(row, 'is_superuser')), rules };
}

/** Booleans as databases have them. */
export function isTrue(value: unknown): boolean {
  const plain = plainOf(value);
  return plain === true || plain === 1 || plain === 1n || plain === '1' || plain === 'true' || plain === 't' || plain === 'TRUE';
}

/** MySQL gives BIT(1) as a byte, and columns without a character set as bytes of their text. */
export function plainOf(value: unknown): unknown {
  if (!(value instanceof Uint8Array)) return value;
  return value.length === 1 && value[0] < 2 ? value[0] : Buffer.from(value).toString();
}

import { encryptionKeyIdOf } from './encrypted-text.js';

/*
  RocketMQ's clients sign their requests with a secret key, and a signature can only be checked with the key itself. For a user who needs
  that, the password is therefore kept in a form that can be read back, in the same list as the user's SCRAM keys:

    SECRET-KEY$<the password in base64>

  The part after the prefix is stored encrypted (encrypted-text.ts).
*/

export const SECRET_KEY_PREFIX = 'SECRET-KEY$';

interface KeyHolder {
  readonly scram: readonly string[];
}

export function secretKeyText(password: string): string {
  return SECRET_KEY_PREFIX + Buffer.from(password).toString('base64');
}

/** Returns the part after the prefix, or null for a SCRAM key. */
export function storedSecretKeyOf(key: string): string | null {
  return key.startsWith(SECRET_KEY_PREFIX) ? key.slice(SECRET_KEY_PREFIX.length) : null;
}

export function includesSecretKey(keys: readonly string[]): boolean {
  return keys.some((key) => key.startsWith(SECRET_KEY_PREFIX));
}

/** Whether the current or the old password of a user is stored as a secret key. */
export function hasSecretKeys({ scram, oldPassword }: KeyHolder & { readonly oldPassword?: KeyHolder | undefined }): boolean {
  return includesSecretKey(scram) || (oldPassword !== undefined && includesSecretKey(oldPassword.scram));
}

/** Also returns null for a key that this node could not decrypt: its ciphertext must never pass for the password. */
export function secretKeyIn(keys: readonly string[]): Uint8Array | null {
  const text = keys.map(storedSecretKeyOf).find((stored) => stored !== null);
  return text === undefined || encryptionKeyIdOf(text) !== null ? null : Buffer.from(text, 'base64');
}

export function withoutSecretKey(keys: readonly string[]): string[] {
  return keys.filter((key) => !key.startsWith(SECRET_KEY_PREFIX));
}

/*
  RocketMQ's clients sign their requests with a secret key, and a signature can only be checked with the key itself. For a user who needs
  that, the password is therefore kept in a form that can be read back, in the same list as the user's SCRAM keys:

    SECRET-KEY$<the password in base64>
*/

const PREFIX = 'SECRET-KEY$';

export function secretKeyText(password: string): string {
  return PREFIX + Buffer.from(password).toString('base64');
}

export function secretKeyIn(keys: readonly string[]): Uint8Array | null {
  const text = keys.find((key) => key.startsWith(PREFIX));
  return text === undefined ? null : Buffer.from(text.slice(PREFIX.length), 'base64');
}

export function withoutSecretKey(keys: readonly string[]): string[] {
  return keys.filter((key) => !key.startsWith(PREFIX));
}

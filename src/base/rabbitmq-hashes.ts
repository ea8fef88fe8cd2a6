import { createHash } from 'node:crypto';

/*
  RabbitMQ keeps a password as base64(salt + digest(salt + password)), with a salt of four bytes, and names the digest in another field.
  The catalogue has both in one text: `$rabbitmq-sha256$<base64>`.
*/

export type RabbitDigest = 'sha256' | 'sha512' | 'md5';

export interface RabbitHash {
  readonly digest: RabbitDigest;
  /** As RabbitMQ's `password_hash`. */
  readonly base64: string;
  readonly salt: Uint8Array;
  readonly hash: Uint8Array;
}

export const RABBIT_SALT_BYTES = 4;
const DIGEST_BYTES: Readonly<Record<RabbitDigest, number>> = { sha256: 32, sha512: 64, md5: 16 };
const STORED = /^\$rabbitmq-(sha256|sha512|md5)\$([A-Za-z0-9+/]+={0,2})$/;

export function storedRabbitHash(digest: RabbitDigest, base64: string): string {
  return `$rabbitmq-${digest}$${base64}`;
}

/** @returns null if the text is another kind of hash, or has the wrong length. */
export function parseRabbitHash(stored: string): RabbitHash | null {
  const match = STORED.exec(stored);
  if (match === null) return null;
  const digest = match[1] as RabbitDigest; // The expression has no other.
  const bytes = Buffer.from(match[2], 'base64');
  if (bytes.length !== RABBIT_SALT_BYTES + DIGEST_BYTES[digest]) return null;
  return { digest, base64: match[2], salt: bytes.subarray(0, RABBIT_SALT_BYTES), hash: bytes.subarray(RABBIT_SALT_BYTES) };
}

/** @returns RabbitMQ's `password_hash`. */
export function makeRabbitHash(digest: RabbitDigest, salt: Uint8Array, password: string): string {
  return Buffer.concat([salt, createHash(digest).update(salt).update(password).digest()]).toString('base64');
}

import { isUtf8 } from 'node:buffer';
import { createHash, createHmac, pbkdf2Sync } from 'node:crypto';
import { hashRawSync, verifySync } from '@node-rs/argon2';
import { compareSync } from 'bcryptjs';
import { areEqual, type StoredPassword } from '../../base/stored-password.js';
import { saslprepOf } from '../scram/scram-password.js';

type ScramPassword = Extract<StoredPassword, { kind: 'scram' }>;

const ARGON2_VERSION_13 = /^\$argon2(id|i|d)\$v=19\$m=(\d+),t=(\d+),p=(\d+)\$([A-Za-z0-9+/]+)\$([A-Za-z0-9+/]+)$/;
/** In the order of the library's `Algorithm`. */
const ARGON2_VARIANTS = ['d', 'i', 'id'];

/** Whether it takes milliseconds: that is work for the pool. */
export function isCostly(stored: StoredPassword): boolean {
  return stored.kind !== 'salted';
}

/** About how many milliseconds a processor of today needs for it. */
export function costMsOf(stored: StoredPassword): number {
  switch (stored.kind) {
    case 'argon2': {
      const [memoryKib, passes] = (/\$m=(\d+),t=(\d+)/.exec(stored.phc) ?? []).slice(1).map(Number);
      return (memoryKib * passes) / 2000;
    }
    case 'bcrypt':
      return 2 ** Number(stored.text.slice(4, 6)) / 15;
    case 'pbkdf2':
    case 'scram':
      return stored.iterations / 800;
    case 'salted':
      return 0;
  }
}

/** Takes this thread for as long as the hash costs. */
export function verifyPassword(stored: StoredPassword, password: Uint8Array): boolean {
  switch (stored.kind) {
    case 'argon2':
      return verifyArgon2(stored.phc, password);
    case 'bcrypt':
      return verifyBcrypt(stored.text, password);
    case 'pbkdf2': {
      const { salt, iterations, hash, digest } = stored;
      return areEqual(pbkdf2Sync(password, salt, iterations, hash.length, digest), hash);
    }
    case 'scram':
      return verifyScram(stored, password);
    case 'salted': {
      const made = createHash(stored.digest).update(stored.prefix).update(password).update(stored.suffix).digest();
      return areEqual(made, stored.hash);
    }
  }
}

/** As a server of SCRAM checks the client's key, for a client that says its password. */
function verifyScram(stored: ScramPassword, password: Uint8Array): boolean {
  if (!isUtf8(password)) return false;
  const text = Buffer.from(password).toString();
  const prepared = saslprepOf(text);
  // Kafka's tools make the keys without SASLprep.
  return hasScramKeys(stored, text) || (prepared !== null && prepared !== text && hasScramKeys(stored, prepared));
}

function hasScramKeys({ digest, iterations, salt, hash }: ScramPassword, password: string): boolean {
  const clientKey = createHmac(digest, pbkdf2Sync(password, salt, iterations, hash.length, digest))
    .update('Client Key')
    .digest();
  return areEqual(createHash(digest).update(clientKey).digest(), hash);
}

/** The library's `verifySync` refuses a password that is not UTF-8, but MQTT's passwords are bytes. So it gets only the older versions. */
function verifyArgon2(phc: string, password: Uint8Array): boolean {
  const parts = ARGON2_VERSION_13.exec(phc);
  try {
    if (parts === null) return verifySync(phc, password);
    const algorithm = ARGON2_VARIANTS.indexOf(parts[1]);
    const [memoryCost, timeCost, parallelism] = parts.slice(2, 5).map(Number);
    const [salt, hash] = parts.slice(5).map((part) => Buffer.from(part, 'base64'));
    return areEqual(hashRawSync(password, { algorithm, memoryCost, timeCost, parallelism, salt, outputLen: hash.length }), hash);
  } catch {
    return false; // It has the form of a PHC string, and the library cannot read it: nobody has its password.
  }
}

/**
 * As with crypt(3), htpasswd and PHP, the first 72 bytes of a password count: a longer one lets in, and so does whatever begins alike. None that they hashed
 * has a NUL; the algorithm itself goes round, and would take `ab\0ab` for `ab`. The library wants text, so what is no UTF-8 is nobody's password.
 */
function verifyBcrypt(text: string, password: Uint8Array): boolean {
  if (password.includes(0) || !isUtf8(password)) return false;
  return compareSync(Buffer.from(password).toString(), text);
}

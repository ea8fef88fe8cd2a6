import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import { assert } from '../../base/assert.js';
import { encryptedBodyOf, encryptedText, encryptionKeyIdOf } from '../../base/encrypted-text.js';

const CIPHER = 'aes-256-gcm';
const KEY_BYTES = 32;
const KEY_ID_BYTES = 8;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** The encryption keys of one node. The way in which they are derived is part of the data format. */
export class KeyRing {
  /** The ids of the keys, in the order of the settings. They are not secret. */
  readonly ids: readonly string[];
  readonly #keys: ReadonlyMap<string, Buffer>;

  constructor(keys: readonly string[]) {
    this.#keys = new Map(keys.map((key) => [derive(key, 'key id', KEY_ID_BYTES).toString('hex'), derive(key, 'secrets', KEY_BYTES)]));
    this.ids = [...this.#keys.keys()];
  }

  /** @param context names the record. It is authenticated, so that a copy of the result in another record cannot be decrypted. */
  encrypt(keyId: string, plain: string, context: string): string {
    const key = this.#keys.get(keyId);
    assert(key !== undefined, 'a node encrypts only with its own keys');
    const nonce = randomBytes(NONCE_BYTES);
    const cipher = createCipheriv(CIPHER, key, nonce).setAAD(Buffer.from(context));
    const ciphertext = Buffer.concat([cipher.update(plain, 'utf8'), cipher.final()]);
    return encryptedText(keyId, Buffer.concat([nonce, cipher.getAuthTag(), ciphertext]));
  }

  /** Plain text is returned as it is. @returns null if the key is missing, or the text or its context was altered. */
  decrypt(text: string, context: string): string | null {
    const keyId = encryptionKeyIdOf(text);
    if (keyId === null) return text;
    const key = this.#keys.get(keyId);
    const body = encryptedBodyOf(text);
    if (key === undefined || body.length < NONCE_BYTES + TAG_BYTES) return null;
    const decipher = createDecipheriv(CIPHER, key, body.subarray(0, NONCE_BYTES), { authTagLength: TAG_BYTES });
    decipher.setAAD(Buffer.from(context)).setAuthTag(body.subarray(NONCE_BYTES, NONCE_BYTES + TAG_BYTES));
    const plain = decipher.update(body.subarray(NONCE_BYTES + TAG_BYTES));
    try {
      return Buffer.concat([plain, decipher.final()]).toString();
    } catch {
      return null; // The tag does not match.
    }
  }
}

function derive(key: string, purpose: string, bytes: number): Buffer {
  return Buffer.from(hkdfSync('sha256', key, 'robustmq', purpose, bytes));
}

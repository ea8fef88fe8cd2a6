import * as z from 'zod';
import { secretFile } from './forms.js';

const KEYS_MAX = 8;
const KEY_FORM = /^[\x21-\x7e]{32,256}$/;

export function encryptionKeysIn(text: string): string[] {
  return text === '' ? [] : text.split(',').map((key) => key.trim());
}

export function isEncryptionKey(key: string): boolean {
  return KEY_FORM.test(key);
}

export const ENCRYPTION_SCHEMA = z.strictObject({
  key: z
    .string()
    .refine(
      (text) => encryptionKeysIn(text).every(isEncryptionKey),
      'each key needs 32 to 256 ASCII characters without spaces; `openssl rand -hex 32` generates one',
    )
    .refine((text) => encryptionKeysIn(text).length <= KEYS_MAX, `has more than ${KEYS_MAX} keys`)
    .default('')
    .describe('Your own key for stored secrets, the same on all nodes; to rotate it, write NEW,OLD; empty: the broker generates one'),
  key_file: secretFile('key'),
});

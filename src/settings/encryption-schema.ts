import * as z from 'zod';
import { secretFile } from './forms.js';

const KEYS_MAX = 8;
const KEY_FORM = /^[\x21-\x7e]{32,256}$/;

export function encryptionKeysIn(text: string): string[] {
  return text === '' ? [] : text.split(',').map((key) => key.trim());
}

export const ENCRYPTION_SCHEMA = z.strictObject({
  key: z
    .string()
    .refine(
      (text) => encryptionKeysIn(text).every((key) => KEY_FORM.test(key)),
      'each key needs 32 to 256 ASCII characters without spaces; `openssl rand -hex 32` generates one',
    )
    .refine((text) => encryptionKeysIn(text).length <= KEYS_MAX, `has more than ${KEYS_MAX} keys`)
    .default('')
    .describe('Random key that encrypts stored secrets, the same on all nodes; to rotate it, write NEW,OLD; empty: no encryption'),
  key_file: secretFile('key'),
});

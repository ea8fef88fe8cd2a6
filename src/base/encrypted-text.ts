/*
  The stored form of an encrypted secret. It begins with a NUL character, which tells it from the plain secrets of older data.

    NUL "aes-256-gcm$" <id of the key: 16 hexadecimal digits> "$" <base64 of: nonce, 12 bytes | tag, 16 bytes | ciphertext>
*/

const PREFIX = '\0aes-256-gcm$';
const KEY_ID_LENGTH = 16;
const KEY_ID_FORM = /^[0-9a-f]{16}$/;

export function encryptedText(keyId: string, body: Buffer): string {
  return `${PREFIX}${keyId}$${body.toString('base64')}`;
}

/** Returns the id of the key with which the text is encrypted, or null for plain text. */
export function encryptionKeyIdOf(text: string): string | null {
  if (!text.startsWith(PREFIX)) return null;
  const id = text.slice(PREFIX.length, PREFIX.length + KEY_ID_LENGTH);
  return KEY_ID_FORM.test(id) ? id : null;
}

export function encryptedBodyOf(text: string): Buffer {
  return Buffer.from(text.slice(PREFIX.length + KEY_ID_LENGTH + 1), 'base64');
}

/** Extends a limit on plain text to its encrypted form. A UTF-16 unit takes at most three bytes, which are four characters of base64. */
export function storedLengthMax(text: string, plainLengthMax: number): number {
  return encryptionKeyIdOf(text) === null ? plainLengthMax : 4 * plainLengthMax + 128;
}

/** Explains why a secret is still encrypted on this node. Returns null for plain text. */
export function faultOfDecryption(text: string): string | null {
  const id = encryptionKeyIdOf(text);
  return id === null ? null : `cannot be decrypted; it needs the key ${id}; add that key to this node, or set the secret again`;
}

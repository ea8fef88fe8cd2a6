import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';

/* The one place where the bytes of a user's file become text. */

/**
 * Reads UTF-8, or the encoding that a byte order mark names, and drops the mark. Other bytes become U+FFFD, so ask `isReadable` before the
 * text is taken for a name or a password.
 */
export function textOf(bytes: Uint8Array): string {
  return legacyHookDecode(bytes);
}

/** Whether the bytes were text. A file in another encoding has undecodable bytes or zeros. */
export function isReadable(text: string): boolean {
  return !text.includes('\ufffd') && !text.includes('\0');
}

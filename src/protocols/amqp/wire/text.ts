import { scanUtf8, TEXT_MALFORMED } from '../../../wire/utf8.js';

/*
  RabbitMQ passes routing keys, properties and field names on as bytes, even if they are not UTF-8. To do the same with strings, such text
  is decoded byte by byte, and a byte above 127 becomes the lone surrogate U+DC80 to U+DCFF. Valid UTF-8 never decodes to one.
*/
const ESCAPE_BASE = 0xdc00;
const ESCAPED_BYTE = /([\udc80-\udcff])/u;

export const SHORT_TEXT_BYTES_MAX = 255;

export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Decodes any bytes so that `encodeText` gives them back. */
export function decodeText(bytes: Uint8Array, from: number, to: number): string {
  if (from === to) return '';
  const text = asBuffer(bytes).toString('utf8', from, to);
  if (!text.includes('\ufffd') || scanUtf8(bytes, from, to) !== TEXT_MALFORMED) return text;
  let escaped = '';
  for (let at = from; at < to; at += 1) escaped += String.fromCharCode(bytes[at] < 0x80 ? bytes[at] : ESCAPE_BASE + bytes[at]);
  return escaped;
}

export function encodeText(text: string): Buffer {
  if (isUtf8(text)) return Buffer.from(text);
  const parts = text.split(ESCAPED_BYTE);
  return Buffer.concat(parts.map((part, index) => (index % 2 === 0 ? Buffer.from(part) : Buffer.of(part.charCodeAt(0) - ESCAPE_BASE))));
}

/** Whether the bytes that `decodeText` made this text from were UTF-8. */
export function isUtf8(text: string): boolean {
  return !ESCAPED_BYTE.test(text);
}

/** Whether the bytes are this text, and it is ASCII. */
export function isAsciiText(bytes: Uint8Array, at: number, length: number, text: string): boolean {
  if (length !== text.length) return false;
  for (let i = 0; i < length; i += 1) if (bytes[at + i] !== text.charCodeAt(i) || bytes[at + i] >= 0x80) return false;
  return true;
}

/** Like `decodeText`, but makes no new string if the bytes are the likely text. */
export function textAt(bytes: Uint8Array, from: number, to: number, likely: string): string {
  return isAsciiText(bytes, from, to - from, likely) ? likely : decodeText(bytes, from, to);
}

/** Shortens a text that does not fit a short string, and marks that with three dots. */
export function clipText(text: string): string {
  if (3 * text.length <= SHORT_TEXT_BYTES_MAX) return text;
  const bytes = encodeText(text);
  if (bytes.length <= SHORT_TEXT_BYTES_MAX) return text;
  let end = SHORT_TEXT_BYTES_MAX - 3;
  while (end > 0 && (bytes[end] & 0xc0) === 0x80) end -= 1;
  return `${decodeText(bytes, 0, end)}...`;
}

import type { Row } from '../ports.js';

/* What the sinks to other message brokers have in common. */

/** The header by which a receiver recognises a repeated message. */
export const ID_HEADER = 'robustmq-id';

const JSON_TYPE = Buffer.from('application/json');

export function hasPlaceholders(template: string): boolean {
  return /\$\{[^{}]*\}/.test(template);
}

export function contentTypeOfRow({ isPlain, record }: Row): Uint8Array | null {
  return isPlain ? record.contentType : JSON_TYPE;
}

/** A rule says all that its rows contain, so they do not inherit headers. */
export function headersOfRow({ isPlain, record }: Row): Row['record']['userHeaders'] {
  return isPlain ? record.userHeaders.filter(([name]) => name !== ID_HEADER) : [];
}

/** The time until the row's record expires, at least 1; null if it never does. */
export function lifetimeMsOf({ record: { expiresAtMs } }: Row): number | null {
  return expiresAtMs === 0 ? null : Math.max(1, expiresAtMs - Date.now());
}

/** Makes a table of headers, in which a repeated name has a list. */
export function headerTable<T>(headers: readonly (readonly [name: string, value: T])[]): Record<string, T | T[]> {
  const table: Record<string, T | T[]> = Object.create(null);
  for (const [name, value] of headers) {
    const known = table[name];
    if (Array.isArray(known)) known.push(value);
    else table[name] = known === undefined ? value : [known, value];
  }
  return table;
}

/** A view, not a copy. */
export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

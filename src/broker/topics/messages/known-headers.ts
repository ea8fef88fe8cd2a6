import { fingerprintSeedOf } from './delivery-headers.js';
import { HEADER } from './header-names.js';

/* The broker's own header names as bytes, so that writing and reading a record converts no string. */

export interface HeaderName {
  readonly text: string;
  /** The name in UTF-8. */
  readonly bytes: Uint8Array;
  /** The seed of the header's fingerprint. It is null unless this is a delivery header. */
  readonly seed: number | null;
}

const encoder = new TextEncoder();
export const RESERVED_PREFIXES: readonly string[] = ['mqtt:', 'amqp:', 'rmq:', 'mq:'];
const RESERVED_PREFIX_BYTES: readonly Uint8Array[] = RESERVED_PREFIXES.map((prefix) => encoder.encode(prefix));
const CONTENT_TYPE: Uint8Array = encoder.encode(HEADER.contentType);
const KNOWN: readonly HeaderName[] = Object.values(HEADER).map((text) => ({
  text,
  bytes: encoder.encode(text),
  seed: fingerprintSeedOf(text),
}));
const BY_TEXT: ReadonlyMap<string, HeaderName> = new Map(KNOWN.map((name) => [name.text, name]));
const LENGTH_MAX: number = Math.max(...KNOWN.map(({ bytes }) => bytes.length));
const BY_LENGTH: readonly (readonly HeaderName[])[] = Array.from({ length: LENGTH_MAX + 1 }, (_, length) =>
  KNOWN.filter(({ bytes }) => bytes.length === length),
);

/** Returns the name in `HEADER` that the bytes spell, or null. */
export function knownHeaderAt(bytes: Uint8Array, at: number, length: number): HeaderName | null {
  if (length < 0 || length > LENGTH_MAX) return null;
  const candidates = BY_LENGTH[length];
  for (let i = 0; i < candidates.length; i += 1) if (hasPrefix(bytes, at, length, candidates[i].bytes)) return candidates[i];
  return null;
}

/** Encodes a name. Only a name that is not in `HEADER` allocates memory. */
export function headerNameOf(text: string): HeaderName {
  return BY_TEXT.get(text) ?? { text, bytes: Buffer.from(text), seed: null };
}

/** Tells whether a name belongs to the broker or to a protocol. Any other name is a user property. */
export function isReservedNameAt(bytes: Uint8Array, at: number, length: number): boolean {
  for (let i = 0; i < RESERVED_PREFIX_BYTES.length; i += 1) if (hasPrefix(bytes, at, length, RESERVED_PREFIX_BYTES[i])) return true;
  return length === CONTENT_TYPE.length && hasPrefix(bytes, at, length, CONTENT_TYPE);
}

export function hasPrefix(bytes: Uint8Array, at: number, length: number, prefix: Uint8Array): boolean {
  if (length < prefix.length) return false;
  for (let i = 0; i < prefix.length; i += 1) if (bytes[at + i] !== prefix[i]) return false;
  return true;
}

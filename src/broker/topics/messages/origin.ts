import type { Identity } from '../../../auth/ports.js';
import { parseBoundedJson } from '../../../base/bounded-json.js';
import type { RecordOrigin } from '../../../rules/ports.js';
import { HEADER } from './header-names.js';
import type { Header, NewRecord } from './ports.js';

/*
  The header `mq:origin` is a JSON array of client identifier, user name and address. It counts only in a batch that has the broker's mark
  (publish/trusted-batch.ts).
*/

/** Every record repeats the origin. A longer field is stored as empty, because a shortened one could be the name of another client. */
const FIELD_BYTES_MAX = 256;

export type Publisher = Pick<Identity, 'clientId' | 'user' | 'address'>;

const encoded = new WeakMap<Publisher, Uint8Array>();

export function encodeOrigin(publisher: Publisher): Uint8Array {
  let bytes = encoded.get(publisher);
  if (bytes === undefined) {
    const fields = [publisher.clientId, publisher.user, publisher.address];
    bytes = new TextEncoder().encode(JSON.stringify(fields.map((field) => (Buffer.byteLength(field) > FIELD_BYTES_MAX ? '' : field))));
    encoded.set(publisher, bytes);
  }
  return bytes;
}

export function originHeader(publisher: Publisher): Header {
  return [HEADER.origin, encodeOrigin(publisher)];
}

export function withOrigin(record: NewRecord, publisher: Publisher): NewRecord {
  return { ...record, ownHeaders: [originHeader(publisher), ...record.ownHeaders] };
}

/** Returns null if the text is not an origin. */
export function decodeOrigin(text: string): RecordOrigin | null {
  let fields: unknown;
  try {
    fields = parseBoundedJson(text);
  } catch {
    return null;
  }
  if (!Array.isArray(fields)) return null;
  const [clientId, userName, address]: unknown[] = fields;
  const isValid = typeof clientId === 'string' && typeof userName === 'string' && typeof address === 'string';
  return isValid ? { clientId, userName, address } : null;
}

import { isUtf8 } from 'node:buffer';
import { checkJsonSyntax } from '../../base/bounded-json.js';
import { jsonOf } from '../../base/exact-json.js';
import { BadValue } from '../../base/values.js';
import type { Row } from '../ports.js';
import { keyOfRow } from '../rows/row.js';

/* Without a rule, webhooks and files get each message in an envelope that has its topic, time and place. */

export interface EncodedPayload {
  readonly encoding: 'json' | 'text' | 'base64' | 'none';
  readonly text: string | null;
}

/** The row as JSON without a line break. A payload is embedded as it was written, so its numbers keep every digit. @throws BadValue. */
export function jsonLineOf(row: Row, hasEnvelope: boolean): string {
  if (!row.isPlain) return jsonOf(row.fields);
  const { encoding, text } = encodePayload(row.record.value);
  // Valid JSON has line breaks only between its tokens.
  const payload = encoding === 'json' && text !== null ? text.replace(/[\r\n]/g, '') : JSON.stringify(text);
  if (hasEnvelope) return `${JSON.stringify(factsOf(row)).slice(0, -1)},"payload_encoding":"${encoding}","payload":${payload}}`;
  if (encoding !== 'json') throw new BadValue('the payload is not JSON, so it needs the option envelope=true');
  return payload;
}

export function encodePayload(bytes: Uint8Array | null): EncodedPayload {
  if (bytes === null) return { encoding: 'none', text: null };
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (!isUtf8(buffer)) return { encoding: 'base64', text: buffer.toString('base64') };
  const text = buffer.toString();
  try {
    checkJsonSyntax(text);
    return { encoding: 'json', text };
  } catch {
    return { encoding: 'text', text };
  }
}

/** The envelope without the payload. */
export function factsOf(row: Row): Record<string, string | number | null | undefined | Record<string, string>[]> {
  const { topic, timestampMs, stream, partition, offset, qos, key, origin, contentType, userHeaders } = row.record;
  return {
    id: keyOfRow(row),
    topic,
    timestamp: timestampMs,
    stream,
    partition,
    offset,
    qos,
    clientid: origin?.clientId || undefined,
    username: origin?.userName || undefined,
    headers: userHeaders.length === 0 ? undefined : userHeaders.map(([name, value]) => ({ name, ...bytesField('value', value) })),
    ...bytesField('key', key),
    ...bytesField('content_type', contentType),
  };
}

function bytesField(name: string, bytes: Uint8Array | null): Record<string, string> {
  if (bytes === null) return {};
  return isUtf8(bytes) ? { [name]: Buffer.from(bytes).toString() } : { [`${name}_base64`]: Buffer.from(bytes).toString('base64') };
}

import { isUtf8 } from 'node:buffer';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { checkJsonSyntax, partsOfJson } from '../../base/bounded-json.js';
import { systemCodeOf } from '../../base/errors.js';

/* Cuts the body of a request into messages. They are slices of it, so numbers and everything else keep their bytes. */

/** It holds before and after decompression. */
export const INGEST_BYTES_MAX: number = 2 ** 20;
const MESSAGES_MAX = 10_000;
const JSON_TYPE = 'application/json';
const LINE_TYPE = /^application\/(?:x-)?(?:ndjson|jsonl|jsonlines)$/;

export class IngestRefusal extends Error {
  readonly statusCode: number;
  /** Sent with the statuses 429 and 503. */
  readonly retryAfterSeconds: number;

  constructor(statusCode: number, reason: string, retryAfterSeconds = 1) {
    super(reason);
    this.statusCode = statusCode;
    this.retryAfterSeconds = retryAfterSeconds;
  }
}

export interface IngestBody {
  readonly values: readonly Uint8Array[];
  readonly contentType: string | null;
}

/** @throws IngestRefusal. */
export async function inflateBody(body: Buffer, contentEncoding = 'identity'): Promise<Buffer> {
  const encoding = contentEncoding.toLowerCase();
  if (encoding === 'identity') return body;
  if (encoding !== 'gzip') throw new IngestRefusal(415, 'the only supported Content-Encoding is gzip');
  try {
    return await promisify(gunzip)(body, { maxOutputLength: INGEST_BYTES_MAX });
  } catch (error) {
    if (systemCodeOf(error) === 'ERR_BUFFER_TOO_LARGE') throw new IngestRefusal(413, 'the body inflates to more than 1 MiB');
    throw new IngestRefusal(400, 'the body is not valid gzip');
  }
}

/** @throws IngestRefusal. */
export function splitBody(body: Buffer, contentType: string | null): IngestBody {
  const mediaType = (contentType ?? '').split(';')[0].trim().toLowerCase();
  if (mediaType !== JSON_TYPE && !LINE_TYPE.test(mediaType)) return { values: [body], contentType };
  if (!isUtf8(body) || body.includes(0)) throw new IngestRefusal(400, 'JSON must be encoded in UTF-8');
  const text = body.toString();
  const values: Uint8Array[] = [];
  // `trim` also removes a byte order mark and the CR of a line end.
  for (const value of mediaType === JSON_TYPE ? elementsOf(text.trim()) : linesOf(text)) {
    if (values.length === MESSAGES_MAX) throw new IngestRefusal(413, `a request may have at most ${MESSAGES_MAX} messages`);
    values.push(Buffer.from(value));
  }
  return { values, contentType: JSON_TYPE };
}

function* linesOf(text: string): Generator<string> {
  for (const [index, line] of text.split('\n').entries()) {
    const value = line.trim();
    if (value === '') continue;
    checkJson(value, `line ${index + 1}`);
    yield value;
  }
}

/** The elements of an array, or any other JSON value as a whole. */
function* elementsOf(json: string): Generator<string> {
  checkJson(json, 'the body');
  if (!json.startsWith('[')) return yield json;
  for (const element of partsOfJson(json)) yield element.trim();
}

function checkJson(text: string, what: string): void {
  try {
    checkJsonSyntax(text);
  } catch (error) {
    throw new IngestRefusal(400, `${what} is not JSON: ${error instanceof Error ? error.message : error}`);
  }
}

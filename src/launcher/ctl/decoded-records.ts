import { PAGE_MAX } from '../../admin/questions/question.js';
import type { Field } from '../../admin/questions/socket-responses.js';
import { DECODED_BYTES_MAX, type DecodedRecord, type EncodedRecord, STREAM_DECODE } from '../../admin/questions/stream-records.js';
import type { NodeClient } from './node-client.js';
import type { StreamRecord } from './records.js';
import type { NamedStream } from './stream-verbs.js';

/** The keys and values of one request, in base64. The control socket takes 1 MiB. */
const REQUEST_LENGTH_MAX = 900_000;
const KEY_BYTES_MAX = 65_536;

/** Lets the broker decode the records that may have a schema. With a broker that is too old for this, they stay as they are. */
export async function withDecoded(
  node: NodeClient,
  { name, tenant }: NamedStream,
  records: readonly StreamRecord[],
): Promise<readonly StreamRecord[]> {
  const stream = await node.putIfPossible(STREAM_DECODE, { name, tenant, records: [] });
  if (stream === null) return records;
  const wanted = records.filter(({ key, value }) => stream.isBound || mayHavePrefix(key) || mayHavePrefix(value));
  const results = new Map<StreamRecord, DecodedRecord>();
  while (results.size < wanted.length) {
    const rest = wanted.slice(results.size, results.size + PAGE_MAX);
    const answer = await node.put(STREAM_DECODE, { name, tenant, records: firstBatch(rest) });
    for (const [at, decoded] of answer.records.entries()) results.set(rest[at], decoded);
  }
  return records.map((record) => ({ ...record, ...results.get(record) }));
}

/** Confluent's prefix begins with a zero byte. */
function mayHavePrefix(field: Field): boolean {
  return typeof field === 'string' ? field.startsWith('\0') : field?.base64.startsWith('A') === true;
}

/** One record always fits. A value above the limit is sent with one byte too many, so that the broker reports its size as the fault. */
function firstBatch(records: readonly StreamRecord[]): EncodedRecord[] {
  const batch: EncodedRecord[] = [];
  let length = 0;
  for (const record of records) {
    const keyBytes = bytesOf(record.key);
    const key = keyBytes && keyBytes.length <= KEY_BYTES_MAX ? { base64: keyBytes.toString('base64') } : null;
    const valueBytes = bytesOf(record.value);
    const value = valueBytes && { base64: valueBytes.toString('base64', 0, DECODED_BYTES_MAX + 1) };
    length += (key?.base64.length ?? 0) + (value?.base64.length ?? 0);
    if (length > REQUEST_LENGTH_MAX) break;
    batch.push({ key, value, timestampMs: record.timestampMs });
  }
  return batch;
}

function bytesOf(field: Field): Buffer | null {
  if (field === null) return null;
  return typeof field === 'string' ? Buffer.from(field) : Buffer.from(field.base64, 'base64');
}

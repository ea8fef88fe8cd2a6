import type { Field } from '../../admin/questions/stream-partitions.js';
import { type DecodedRecord, type RecordsAsk, STREAM_RECORDS } from '../../admin/questions/stream-records.js';
import type { NodeClient } from './node-client.js';
import type { StreamRecord, WantedRecords } from './records.js';
import type { NamedStream } from './stream-verbs.js';

const PAGE_LENGTH_MAX = 200;

/**
 * `stream-read` returns only stored bytes, so records that may have a schema are read again through the operation that decodes
 * them. The list must not be empty.
 */
export async function withDecoded(
  node: NodeClient,
  { name, tenant, wanted }: NamedStream & { readonly wanted: WantedRecords },
  records: readonly StreamRecord[],
): Promise<readonly StreamRecord[]> {
  const askAt = ({ partition, offset }: StreamRecord): RecordsAsk =>
    STREAM_RECORDS.asks.parse({ name, tenant, partition, from: String(offset), limit: 1 });
  const probe = await node.put(STREAM_RECORDS, { ...askAt(records[0]), ...wanted });
  const encoded = records.filter(({ key, value }) => probe.decodesAll || mayHavePrefix(key) || mayHavePrefix(value));
  const results = new Map<string, DecodedRecord>();
  for (const record of encoded.sort((left, right) => left.offset - right.offset)) {
    if (results.has(placeOf(record))) continue;
    const limit = Math.min(PAGE_LENGTH_MAX, records.filter(({ partition }) => partition === record.partition).length);
    const { items } = await node.put(STREAM_RECORDS, { ...askAt(record), ...wanted, limit });
    for (const row of items) results.set(placeOf(row), { decodedKey: row.decodedKey, decodedValue: row.decodedValue });
  }
  return records.map((record) => ({ ...record, ...results.get(placeOf(record)) }));
}

/** Confluent's prefix begins with a zero byte. */
function mayHavePrefix(field: Field): boolean {
  return typeof field === 'string' ? field.startsWith('\0') : field?.base64.startsWith('A') === true;
}

function placeOf({ partition, offset }: Pick<StreamRecord, 'partition' | 'offset'>): string {
  return `${partition}:${offset}`;
}

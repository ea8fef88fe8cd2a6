import type { RecordBatch } from '../../../journal/ports.js';
import { HEADER } from '../messages/header-names.js';
import { isTrusted } from '../publish/trusted-batch.js';

const MARKS: readonly Uint8Array[] = [Buffer.from(HEADER.event), Buffer.from(HEADER.diverted)];

/** Whether the record is a client event or a diverted message. MQTT subscribers get neither, also when they read the log. */
export function isLogOnly(batch: RecordBatch): boolean {
  const { recordsBytes: bytes, headersOffset: at } = batch;
  if (batch.headersCount === 0) return false;
  for (const mark of MARKS) {
    if (bytes[at] !== mark.length * 2) continue;
    let same = 0;
    while (same < mark.length && bytes[at + 1 + same] === mark[same]) same += 1;
    // A producer that repairs a diverted message may have copied its headers.
    if (same === mark.length) return isTrusted(batch.stored);
  }
  return false;
}

import { STORAGE_SHOW, type StorageUse } from '../../../../admin/questions/stream-storage.js';
import { DELAYED_RECORDS_STREAM } from '../../../../broker/queues/held/delayed-records.js';
import { PREPARED_RECORDS_STREAM } from '../../../../broker/queues/held/prepared-records.js';
import { RELAY_STREAM } from '../../../../broker/queues/relays/line.js';
import { WAITING_STREAM } from '../../../../broker/queues/relays/waiting-for-room.js';
import { DELAYED_STREAM } from '../../../../broker/topics/delayed/delay-classes.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';

const EXPLANATION =
  'Streams share the segment files of the journal, and are compressed when a segment is closed. Expired records and those of deleted ' +
  'streams stay on the disk until their segment is closed (journal.segment_bytes, journal.segment_age) and then removed or rewritten. ' +
  'Segments also hold indexes and the state of sessions and consumer groups. The newest records may still be in the write-ahead log.';

async function showStorage(node: AskedNode): Promise<StorageUse> {
  const [journal, totals] = await Promise.all([node.askShards({ kind: 'journal' }), node.askShards({ kind: 'totals', streams: null })]);
  const lanes = journal.bodies.flatMap(([, report]) => report.lanes).filter(({ lane }) => lane >= 0);
  const journalBytes = lanes.reduce((sum, { bytes }) => sum + bytes, 0);
  let streamsBytes = 0;
  let internalBytes = 0;
  let uncompressedBytes = 0;
  for (const { stream, bytes, copyBytes, savedBytes = 0 } of totals.bodies.flatMap(([, some]) => some)) {
    const definition = node.catalogue.streamOfId(stream);
    if (definition?.storage === 'memory') continue;
    if ([DELAYED_STREAM, RELAY_STREAM, WAITING_STREAM, DELAYED_RECORDS_STREAM, PREPARED_RECORDS_STREAM].includes(stream))
      internalBytes += bytes;
    if (definition === null) continue;
    streamsBytes += bytes;
    uncompressedBytes += bytes + savedBytes;
    internalBytes += copyBytes;
  }
  return {
    text: EXPLANATION,
    journalBytes,
    streamsBytes,
    uncompressedBytes,
    internalBytes,
    overheadBytes: Math.max(0, journalBytes - streamsBytes - internalBytes),
    pendingBytes: Math.max(0, streamsBytes + internalBytes - journalBytes),
    silent: [...new Set([...journal.silent, ...totals.silent])],
  };
}

export const STORAGE_ANSWERS: readonly Answerer[] = [answerer(STORAGE_SHOW, showStorage)];

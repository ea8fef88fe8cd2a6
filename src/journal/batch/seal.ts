import { checksum } from '../../storage/checksum.js';
import { AT, MERGED_EPOCH, readI16, readI64, setLeaderEpoch, writeI16, writeI32, writeI64 } from './layout.js';

/** Gives a batch that was changed its checksum. @param to the end of the batch. */
export function sealBatch(bytes: Uint8Array, from: number, to: number): void {
  writeI32(bytes, from + AT.crc, checksum(bytes, from + AT.attributes, to));
}

export function markAsMerged(batch: Uint8Array): void {
  writeI16(batch, AT.producerEpoch, MERGED_EPOCH);
  sealBatch(batch, 0, batch.length);
}

/** Makes the head of a producer's batch fit for storage. @param length of the batch, which begins at 0. */
export function normalizeHead(bytes: Uint8Array, length: number, maxTimestampMs: number | undefined): void {
  setLeaderEpoch(bytes, 0, 0); // Producers may send any leader epoch, and consumers commit the one that they read.
  if (readI16(bytes, AT.producerEpoch) === MERGED_EPOCH && readI64(bytes, AT.producerId) < 0) {
    writeI16(bytes, AT.producerEpoch, -1);
    sealBatch(bytes, 0, length);
  }
  if (maxTimestampMs === undefined || maxTimestampMs === readI64(bytes, AT.maxTimestamp)) return;
  writeI64(bytes, AT.maxTimestamp, maxTimestampMs); // Some producers leave it out, and retention goes by it.
  sealBatch(bytes, 0, length);
}

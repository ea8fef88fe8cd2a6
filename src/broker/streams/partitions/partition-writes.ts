import { AT, readI32, readI64 } from '../../../journal/batch/layout.js';
import { streamOf } from '../../../journal/partition-key.js';
import type { Offset, PartitionKey, Sequence } from '../../../journal/ports.js';
import { isBusy } from '../../../storage/ports.js';
import type { RequestKind } from '../../core/peers/ports.js';
import type { ArrivedWrite, Writer, Writes } from '../../core/writes/ports.js';
import { APPENDED } from '../../topics/publish/appended.js';
import type { ArrivedBatch } from '../../topics/publish/publish-batch.js';
import { isOfTheDisk, type Scan } from '../committed-reader.js';
import type { PartitionDirectory } from './partition-directory.js';
import type { PartitionAddress } from './ports.js';

/* The leader's half of partition-appends.ts. Both requests cross between nodes. */

export type PartitionWrite = readonly [tenant: string, partition: PartitionKey, batch: Uint8Array];

/** The place of a batch's first record. The commit assigns the sequence, so the stored outcome that a repetition gets lacks it. */
export type BatchPlace = readonly [offset: Offset, sequence?: Sequence];

/** Finds the sequence of a committed record. */
export const FIND_SEQUENCE: RequestKind<readonly [PartitionAddress, Offset], Sequence | null> = {
  name: 'partition-sequence',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};

/** @param knowsSubscribers false while a new leader has not heard of the subscribers on other shards, which would miss the records. */
export function openPartitionWrites(
  directory: PartitionDirectory,
  writes: Writes,
  knowsSubscribers: () => boolean,
): Writer<PartitionWrite, BatchPlace> {
  directory.context.peers.serve(FIND_SEQUENCE, ([address, offset], call) =>
    directory.serve(address, call, (log) => {
      let sequence: Sequence | null = null;
      const take: Scan['take'] = (batch, sequences) => {
        if (batch.baseOffset <= offset) sequence = sequences.of(offset - batch.baseOffset);
        return false;
      };
      try {
        log.read(offset, 1, take);
      } catch (error) {
        if (isBusy(error) || !isOfTheDisk(error)) throw error;
      }
      call.answer(sequence);
    }),
  );
  return writes.open<PartitionWrite, BatchPlace>({
    name: 'partition-writes',
    isPaced: true,
    failsWhenFull: true,
    pooledBytesOf: (body) => body[2],
    apply: (body, write) => (knowsSubscribers() ? applyWrite(directory, body, write) : write.postpone()),
  });
}

function applyWrite(directory: PartitionDirectory, [tenant, key, bytes]: PartitionWrite, write: ArrivedWrite<BatchPlace>): void {
  const address = directory.addressOf(tenant, key);
  const place = address && directory.placeOf(address);
  if (place === null) {
    // The stream may be so new that this shard has not heard of it.
    if (directory.isStreamDeleted(streamOf(key))) write.fail();
    else write.postpone();
    return;
  }
  const { target, topics } = place;
  let isClaimed = false;
  const request: ArrivedBatch = {
    tenant,
    target,
    bytes,
    recordCount: readI32(bytes, AT.recordCount),
    maxTimestampMs: readI64(bytes, AT.maxTimestamp),
    topics,
    mayRetain: false,
    madeFor: 'partition',
    mayAppend: () => {
      isClaimed = write.claim();
      if (isClaimed) write.setOutcome([write.log.partition(target.stream, target.partition, target.settings).nextOffset]);
      return isClaimed;
    },
  };
  // This shard leads the log group, so the request reaches `storeBatch` as it is.
  directory.streams.append(request, ({ outcome, baseOffset, baseSequence = 0 }) => {
    if (outcome === APPENDED.durable) write.finishCommitted([baseOffset, baseSequence]);
    else if (isClaimed) write.postpone();
    else write.fail();
  });
}

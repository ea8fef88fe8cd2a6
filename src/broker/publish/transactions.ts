import { endMarker } from '../../journal/batch/end-marker.js';
import type { Offset, PartitionLog, RecordBatch } from '../../journal/ports.js';
import { unlessBusy } from '../../storage/ports.js';
import type { ShardContext } from '../context.js';
import { whenDurable } from '../cursors/turn.js';
import { mayBeHeard, type RecordSource } from './hand-out.js';
import { handOutInPieces } from './hand-out-pace.js';
import { epochOf, noteEpoch } from './producers.js';

/*
  Transactions of producers in the partitions of this shard (KIP-98). Somebody else decides how they end (protocols/kafka/transactions); here is what follows:

    begin     records of the producer are taken. Nobody sees them yet who wants certain ones
    commit    subscribers get the records, in their order; then the marker is written
    abort     the marker is written

  All may be asked for again: after a crash nobody knows what was done. Records that were handed out before it are then handed out once more.
*/

/** done: it is durable. fenced: another producer has the id by now. later: it cannot be done yet. */
export type TransactionOutcome = 'done' | 'fenced' | 'later';

interface Producer {
  readonly producerId: number;
  readonly epoch: number;
}

/** Of one turn. */
const PIECE_BYTES = 64 * 1024;

export function beginTransaction(
  context: ShardContext,
  { target }: RecordSource,
  { producerId, epoch }: Producer,
  done: (outcome: TransactionOutcome) => void,
): void {
  const { journal, nowMs } = context;
  if (journal.state !== 'writable') {
    done('later');
    return;
  }
  const partition = journal.partition(target.stream, target.partition, target.settings);
  const known = partition.transactions.open.get(producerId);
  if (epochOf(partition, producerId) > epoch) done('fenced');
  else if (known !== undefined && known.epoch !== epoch)
    done('later'); // The one before is not over.
  else {
    if (known === undefined) partition.transactions.begin(producerId, epoch);
    noteEpoch(partition, producerId, epoch, nowMs);
    whenDurable(context, () => done('done'));
  }
}

/** @param epoch may be higher than that of the transaction: then its producer is fenced. */
export function endTransaction(
  context: ShardContext,
  source: RecordSource,
  { producerId, epoch }: Producer,
  isCommitted: boolean,
  done: (outcome: TransactionOutcome) => void,
): void {
  const { journal, nowMs, endingTransactions: ending } = context;
  const { target } = source;
  const partition = journal.partition(target.stream, target.partition, target.settings);
  const known = partition.transactions.open.get(producerId);
  const key = `${partition.key}.${producerId}`;
  // Who waits for the records may not be known soon after the start.
  if (journal.state !== 'writable' || ending.has(key) || !context.knowsAllFilters) done('later');
  else if (known === undefined || known.epoch > epoch) {
    noteEpoch(partition, producerId, epoch, nowMs); // So there is a commit to wait for: the marker may not be durable yet.
    whenDurable(context, () => done('done'));
  } else {
    ending.add(key);
    const settle = (outcome: TransactionOutcome): void => {
      ending.delete(key);
      done(outcome);
    };
    // The marker comes last: once it is durable, nobody hands out again what a crash took.
    const finish = (): void =>
      mark(context, partition, { producerId, epoch }, isCommitted, (isDurable) => settle(isDurable ? 'done' : 'later'));
    if (isCommitted && known.first >= 0 && (known.isNoted || mayBeHeard(context, source)))
      handOut(context, source, partition, producerId, known.first, (isAll) => (isAll ? finish() : settle('later')));
    else finish();
  }
}

/** The records of the transaction, piece by piece: the next when the copies of one are durable. @param done false: the rest cannot be read now. */
function handOut(
  context: ShardContext,
  source: RecordSource,
  partition: PartitionLog,
  producerId: number,
  from: Offset,
  done: (isAll: boolean) => void,
): void {
  const batches: Uint8Array[] = [];
  let next = partition.highWatermark;
  let bytes = 0;
  const collect = (batch: RecordBatch): boolean => {
    bytes += batch.byteLength;
    if (batch.producerId === producerId && !batch.isControl) batches.push(batch.stored.slice()); // Whoever gets it may read the log, too.
    if (bytes < PIECE_BYTES) return true;
    next = batch.lastOffset + 1;
    return false;
  };
  const status = unlessBusy(() => partition.read(Math.max(from, partition.logStart), Number.POSITIVE_INFINITY, collect), 'busy');
  if (status === 'busy') {
    done(false);
    return;
  }
  if (status !== 'ok') next = partition.highWatermark; // What cannot be read nobody gets.
  const isLast = next >= partition.highWatermark;
  handOutInPieces(context, source, batches, () => {
    if (isLast) done(true);
    else context.later(() => handOut(context, source, partition, producerId, next, done));
  });
}

function mark(
  context: ShardContext,
  partition: PartitionLog,
  { producerId, epoch }: Producer,
  isCommitted: boolean,
  done: (isDurable: boolean) => void,
): void {
  const { journal, nowMs } = context;
  const transaction = partition.transactions.open.get(producerId);
  if (journal.state !== 'writable' || transaction === undefined) {
    done(false);
    return;
  }
  const marker = endMarker(producerId, epoch, isCommitted, nowMs);
  const { baseOffset } = partition.appendBatch(marker, 0, marker.length, 1);
  partition.transactions.end(producerId, baseOffset, isCommitted);
  noteEpoch(partition, producerId, epoch, nowMs);
  whenDurable(
    context,
    () => done(true),
    () => {
      partition.transactions.reopen(producerId, transaction, baseOffset);
      done(false);
    },
  );
}

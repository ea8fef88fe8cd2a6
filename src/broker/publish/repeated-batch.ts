import { BatchView } from '../../journal/batch/batch-view.js';
import { eachRecord } from '../../journal/batch/each-record.js';
import type { Offset, PartitionLog } from '../../journal/ports.js';
import { unlessBusy } from '../../storage/ports.js';
import type { ShardContext } from '../context.js';
import { whenDurable } from '../cursors/turn.js';
import { awaitAll } from './await-all.js';
import { handOutAgain } from './hand-out.js';
import { BATCH_RECORDS_MAX, handOutInPieces } from './hand-out-pace.js';
import type { BatchRequest } from './ports.js';
import { forgetBatch, isInLog, isRemembered } from './producers.js';

/*
  An idempotent producer sends a batch again that the log has. It may hear so when the copies of its records are durable too, and other shards have
  commits of their own:

    the batch is of this life    its copies are there, or it waits for them with the first try
    of an earlier one            nobody knows: they are made again. A dense batch (hand-out-pace.ts) is handed out again as a whole
*/

/** What became of the numbered batches of a partition since the start. */
interface Life {
  /** Offset of the first. */
  from: Offset;
  /** Repetitions that wait, by the offsets of batches whose copies are not all durable. */
  readonly copying: Map<Offset, (() => void)[]>;
}

const lives = new WeakMap<PartitionLog, Life>();
const view = new BatchView();

/** A numbered batch was appended. @returns what is to be called when it is answered; null where no other shard can have copies. */
export function noteFirstTry({ shards }: ShardContext, partition: PartitionLog, baseOffset: Offset): (() => void) | null {
  const life = lifeOf(partition);
  life.from = Math.min(life.from, baseOffset);
  return shards.length > 1 ? beginCopying(life, baseOffset) : null;
}

/**
 * @param baseOffset that the batch has by its producer's row.
 * @param concerns its records may be for subscribers, or to be retained.
 * @param done false: it was lost after all, or the log cannot be read now.
 */
export function answerRepeated(
  context: ShardContext,
  request: BatchRequest,
  partition: PartitionLog,
  baseOffset: Offset,
  concerns: boolean,
  done: (isStored: boolean) => void,
): void {
  view.reset(request.bytes, 0, request.bytes.length);
  const { producerId, isTransactional } = view;
  const life = lifeOf(partition);
  const isOfBefore = baseOffset < life.from;
  const mayLackCopies =
    isOfBefore && concerns && !isTransactional && (context.shards.length > 1 || request.recordCount > BATCH_RECORDS_MAX);
  const bytes = mayLackCopies ? new Uint8Array(request.bytes) : null;
  whenDurable(context, () => {
    const isStored = isRemembered(partition, producerId, baseOffset) && unlessBusy(() => isInLog(partition, producerId, baseOffset), null);
    if (isStored === false) forgetBatch(partition, producerId, baseOffset);
    const waiting = life.copying.get(baseOffset);
    if (isStored !== true) done(false);
    else if (waiting !== undefined) waiting.push(() => done(true));
    else if (bytes === null) done(true);
    else
      copyAgain(
        context,
        request,
        bytes,
        beginCopying(life, baseOffset, () => done(true)),
      );
  });
}

function copyAgain(context: ShardContext, request: BatchRequest, bytes: Uint8Array, done: () => void): void {
  if (request.recordCount > BATCH_RECORDS_MAX) {
    handOutInPieces(context, request, [bytes], done);
    return;
  }
  const { awaitMore, end } = awaitAll(done);
  view.reset(bytes, 0, bytes.length);
  eachRecord(view, () => {
    handOutAgain(context, request, view, awaitMore);
    return true;
  });
  end();
}

function lifeOf(partition: PartitionLog): Life {
  const life = lives.get(partition) ?? { from: Number.POSITIVE_INFINITY, copying: new Map() };
  lives.set(partition, life);
  return life;
}

/** @returns what ends it, and answers who waits. */
function beginCopying({ copying }: Life, baseOffset: Offset, ...waiting: (() => void)[]): () => void {
  copying.set(baseOffset, waiting);
  return () => {
    copying.delete(baseOffset);
    for (const answer of waiting) answer();
  };
}

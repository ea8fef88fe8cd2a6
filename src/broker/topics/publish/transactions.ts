import { endMarker } from '../../../journal/batch/end-marker.js';
import { partitionKeyOf } from '../../../journal/partition-key.js';
import { durableSiblingOf } from '../../../journal/placement.js';
import type { GroupId, GroupLog, JournalView, PartitionLog, PartitionSettings } from '../../../journal/ports.js';
import type { OutboxKind, OutboxOutcome } from '../../core/outbox/ports.js';
import type { ShardContext } from '../context.js';
import { mayBeHeard } from './hand-out.js';
import { gateOf } from './hand-out-pace.js';
import type { RecordSource } from './ports.js';
import { epochOf, noteEpoch } from './producers.js';

/*
  Transactions of producers in their partitions (KIP-98). A coordinator decides how they go on (protocols/kafka/transactions), and says so
  through the outbox of its log group. So a partition hears each step once and in order, and a marker cannot end the next transaction.

    begin     records of the producer are taken. Readers of committed records do not see them yet
    commit    the records are handed out to subscribers, and the marker is written
    abort     the marker is written
*/

export type Mark = 'begin' | 'commit' | 'abort';

export interface Producer {
  readonly producerId: number;
  readonly epoch: number;
}

type PackedPartition = readonly [stream: number, partition: number, own: string | null, hasOthers: boolean];
type Marks = readonly [mark: Mark, tenant: string, producerId: number, epoch: number, partitions: readonly PackedPartition[]];

const MARKS: OutboxKind<Marks> = { name: 'transaction-marks' };
/** The partitions of one message, which its target applies in one go. */
const PARTITIONS_MAX = 64;
/** A mark may come before this shard has heard of the stream. The first append sets the real settings. */
const FIRST_SETTINGS: PartitionSettings = {
  flush: 'commit',
  retention: { timeMs: 0, bytes: 0, records: 0 },
  isCompacted: false,
  tombstoneMs: 0,
};

/** Returns the group that takes the marks of a partition. */
export function groupOfMarks(journal: JournalView, { target }: RecordSource): GroupId {
  return durableSiblingOf(journal.groupOf(target.stream, target.partition));
}

/**
 * Writes a mark for each partition into the open entry of the coordinator's group.
 * @param producer at the end, its epoch may be higher than that of the transaction. That fences the producer.
 * @param partitions all of one tenant.
 * @param expect is asked for each message, and returns the callback for its outcome.
 */
export function sendMarks(
  { journal, outbox }: ShardContext,
  coordinator: GroupLog,
  mark: Mark,
  { producerId, epoch }: Producer,
  partitions: readonly RecordSource[],
  expect: () => (outcome: OutboxOutcome) => void,
): void {
  const byGroup = new Map<GroupId, PackedPartition[]>();
  for (const source of partitions) {
    const group = groupOfMarks(journal, source);
    const packed = byGroup.get(group) ?? [];
    byGroup.set(group, packed);
    packed.push([source.target.stream, source.target.partition, source.topics.own, source.topics.hasOthers]);
  }
  for (const [group, packed] of byGroup)
    for (let at = 0; at < packed.length; at += PARTITIONS_MAX)
      outbox.send(
        coordinator,
        group,
        MARKS,
        [mark, partitions[0].tenant, producerId, epoch, packed.slice(at, at + PARTITIONS_MAX)],
        expect(),
      );
}

export function handleMarks(context: ShardContext): void {
  const { journal } = context;
  context.outbox.handle(MARKS, ([mark, tenant, producerId, epoch, partitions], group) => {
    if (journal.state !== 'writable') return false;
    for (const [stream, partition, own, hasOthers] of partitions) {
      const holder = group.holderOf(stream);
      const log = holder.find(partitionKeyOf(stream, partition)) ?? holder.partition(stream, partition, FIRST_SETTINGS);
      const source: RecordSource = { tenant, target: { stream, partition }, topics: { own, hasOthers } };
      if (mark === 'begin') begin(context, source, log, { producerId, epoch });
      else end(context, source, log, { producerId, epoch }, mark === 'commit');
    }
    return true;
  });
}

function begin(context: ShardContext, source: RecordSource, partition: PartitionLog, producer: Producer): void {
  const { producerId, epoch } = producer;
  if (epochOf(partition, producerId) > epoch) return; // Its batches will be refused as fenced.
  const known = partition.transactions.open.get(producerId);
  if (known?.epoch === epoch) return;
  // Only an earlier version can have left a transaction open without telling its end.
  if (known !== undefined) end(context, source, partition, producer, false);
  partition.transactions.begin(producerId, epoch);
  noteEpoch(partition, producerId, epoch, context);
}

function end(context: ShardContext, source: RecordSource, partition: PartitionLog, producer: Producer, isCommitted: boolean): void {
  const { producerId, epoch } = producer;
  const known = partition.transactions.open.get(producerId);
  noteEpoch(partition, producerId, epoch, context);
  if (known === undefined || known.epoch > epoch) return;
  if (isCommitted && known.first >= 0 && (known.isNoted || mayBeHeard(context, source)))
    gateOf(context).rangesOf(partition).add({ source, producerId, from: known.first, to: partition.nextOffset }, null);
  const marker = endMarker(producerId, epoch, isCommitted, context.nowMs);
  const { baseOffset } = partition.appendBatch(marker, 0, marker.length, 1);
  partition.transactions.end(producerId, baseOffset, isCommitted);
}

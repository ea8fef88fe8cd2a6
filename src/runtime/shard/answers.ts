import type { BrokerEngine } from '../../broker/engine.js';
import { isOperatorQuestion } from '../../broker/operator/questions.js';
import { isOfTheDisk } from '../../broker/streams/committed-reader.js';
import { isOfCopies } from '../../broker/topics/publish/copies.js';
import type { Lane } from '../../journal/log/lane.js';
import { partitionKeyOf, partitionOf, streamOf } from '../../journal/partition-key.js';
import { lanesOf } from '../../journal/placement.js';
import type { StreamId } from '../../journal/ports.js';
import type { ShardJournal } from '../../journal/shard-journal.js';
import type { RequestName } from '../../protocols/amqp/operator/ports.js';
import { takeBackupStep } from './backup-steps.js';
import { openTransactions } from './open-transactions.js';
import type {
  JournalReport,
  LaneReport,
  PartitionExtent,
  PartitionName,
  PartitionPlace,
  PartitionSpan,
  ShardAnswers,
  ShardQuestion,
  StreamCounts,
  StreamSize,
} from './questions.js';
import { readPages } from './record-page.js';
import { recordTimes } from './record-times.js';
import { pollCollection } from './remote-collection.js';

/** What a shard needs to answer. */
export interface AskedShard {
  readonly shard: number;
  readonly shardCount: number;
  readonly journal: ShardJournal;
  readonly engine: BrokerEngine;
  /** Runs what changes sessions as a turn of its own. */
  readonly inTurn: (run: () => void) => void;
  readonly answerAmqp: (name: RequestName, ask: unknown) => Promise<ShardAnswers['amqp']>;
}

/** The question came from a node of another version. */
class UnknownQuestion extends Error {
  override readonly message: string = 'its node runs a version that does not know this request';
}

/** On the shard's thread. The answer is plain data of the question's kind. */
export async function answerOf(asked: AskedShard, question: ShardQuestion): Promise<ShardAnswers[ShardQuestion['kind']]> {
  const { journal, engine } = asked;
  switch (question.kind) {
    case 'orders-done':
      return null;
    case 'totals':
      return question.streams === null ? totalsOf(journal) : question.streams.map((stream) => totalOf(journal, stream));
    case 'partitions':
      return extentsOf(journal, question.stream);
    case 'read':
      return await readPages(asked, question);
    case 'seek':
      return placesAt(journal, question.stream, question.timestampMs);
    case 'sessions':
      return await engine.listSessions(question.ask);
    case 'session':
      return engine.showSession(question.clientId);
    case 'backlogs':
      return engine.countBacklogs(question.positions, question.countMax);
    case 'end-session':
      return await new Promise<boolean>((resolve) => {
        asked.inTurn(() => {
          if (!engine.endSession(question.clientId, () => resolve(true))) resolve(false);
        });
      });
    case 'journal':
      return reportOf(asked);
    case 'backup':
      return await takeBackupStep(asked, question.id, question.step);
    case 'record-times':
      return recordTimes(journal, question.places);
    case 'transactions':
      return openTransactions(journal, engine.context.openTransactions?.() ?? []);
    case 'tier-status':
      return journal.tiering.status();
    case 'tier-upload':
      asked.inTurn(() => journal.tiering.hurry(question.stream));
      return null;
    case 'tier-evict':
      return await new Promise<number>((resolve) => {
        asked.inTurn(() => resolve(journal.tiering.evict(question.stream, question.isDryRun)));
      });
    case 'tier-objects':
      return journal.tiering.objects(question.stream, question.after, question.countMax);
    case 'tier-collect':
      return await pollCollection(journal.tiering, question.job, question.isDryRun);
    case 'mqtt':
      if (!isOperatorQuestion(question.name)) throw new UnknownQuestion();
      return await new Promise<unknown>((resolve) => {
        asked.inTurn(() => resolve(engine.answerOperator(question.name, question.ask)));
      });
    case 'spans':
      return question.partitions.map((partition) => spanOf(journal, partition, question.timestampMs));
    case 'amqp':
      return await asked.answerAmqp(question.name, question.ask);
    default:
      question satisfies never;
      throw new UnknownQuestion();
  }
}

/** Describes an error of the disk, or an unknown question. Any other error is a bug and is thrown again. */
export function faultOf(error: unknown): string {
  if (error instanceof UnknownQuestion || isOfTheDisk(error)) return error.message;
  throw error;
}

function totalsOf(journal: ShardJournal): StreamCounts[] {
  const totals = new Map<StreamId, { -readonly [Field in keyof StreamCounts]: StreamCounts[Field] }>();
  for (const group of journal.groups)
    for (const { key, records, bytes, highWatermark } of group.partitions()) {
      const stream = streamOf(key);
      let total = totals.get(stream);
      if (total === undefined) {
        total = { stream, records: 0, bytes: 0, appended: 0, copyBytes: 0 };
        totals.set(stream, total);
      }
      if (isOfCopies(partitionOf(key))) {
        total.copyBytes += bytes;
        continue;
      }
      total.records += records;
      total.bytes += bytes;
      total.appended += highWatermark;
    }
  return [...totals.values()];
}

function totalOf(journal: ShardJournal, [stream, partitions]: StreamSize): StreamCounts {
  let [records, bytes, appended] = [0, 0, 0];
  for (let number = 0; number < partitions; number += 1) {
    const partition = journal.find(partitionKeyOf(stream, number));
    if (partition === undefined) continue;
    records += partition.records;
    bytes += partition.bytes;
    appended += partition.highWatermark;
  }
  return { stream, records, bytes, appended, copyBytes: 0 };
}

function extentsOf(journal: ShardJournal, stream: StreamId): PartitionExtent[] {
  const extents: PartitionExtent[] = [];
  for (const group of journal.groups)
    for (const { key, logStart: start, highWatermark: end, records, bytes } of group.partitions())
      if (streamOf(key) === stream && !isOfCopies(partitionOf(key)))
        extents.push({ partition: partitionOf(key), start, end, records, bytes });
  return extents;
}

/** The first record of that time or later of each partition; its end where there is none. */
function placesAt(journal: ShardJournal, stream: StreamId, timestampMs: number): PartitionPlace[] {
  return extentsOf(journal, stream).map(({ partition, end }): PartitionPlace => {
    const found = journal.find(partitionKeyOf(stream, partition))?.offsetForTimestamp(timestampMs);
    return [partition, found?.offset ?? end];
  });
}

function spanOf(journal: ShardJournal, [stream, partition]: PartitionName, timestampMs: number | null): PartitionSpan {
  const log = journal.find(partitionKeyOf(stream, partition));
  if (log === undefined) return [0, 0, 0, 0]; // Nothing was ever written to it.
  const { logStart, highWatermark, stableEnd } = log;
  const found = timestampMs === null ? null : log.offsetForTimestamp(timestampMs);
  return [logStart, highWatermark, found?.offset ?? highWatermark, stableEnd];
}

function reportOf({ journal, shard, shardCount }: AskedShard): JournalReport {
  const { state, closedCommit: commits, pendingBytes, corruptEntries } = journal;
  const numbers = lanesOf(shard, journal.shape, shardCount);
  const lanes = journal.lanes.map((lane, index) => laneReport(lane, numbers.at(index)));
  return { state, commits, pendingBytes, corruptEntries, lanes };
}

/** @param number of its directory. */
function laneReport({ store, groups, segmentsRemoved }: Lane, number: number | undefined): LaneReport {
  const isMemory = store.kind === 'memory' || number === undefined;
  let [segments, sealed, quarantined, bytes] = [0, 0, 0, 0];
  for (const listing of store.list()) {
    if (listing.isQuarantined) quarantined += 1;
    else {
      segments += 1;
      bytes += listing.bytes;
      if (listing.isSealed) sealed += 1;
    }
  }
  return {
    lane: isMemory ? -1 : number,
    groups: groups.map(({ id }) => id),
    segments,
    sealed,
    quarantined,
    bytes,
    freeBytes: isMemory ? null : store.freeBytes(),
    segmentsRemoved,
  };
}

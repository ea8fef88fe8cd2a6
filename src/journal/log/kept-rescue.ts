import type { Task } from '../../base/task.js';
import type { Claim, GroupClaims, IndexReaders } from '../index-readers.js';
import { streamOf } from '../partition-key.js';
import type { Offset, RecordVisitor, Sequence } from '../ports.js';
import { COST, eachEntry, type Pace } from './kept-pace.js';
import type { Partition } from './partition.js';

/** The records of a partition that a size limit is about to remove. */
export interface Cut {
  readonly below: Offset;
  /** Their sequences lie in this range, among those of other partitions. */
  readonly first: Sequence;
  readonly end: Sequence;
  /** Some of them may be only in the remote store. Otherwise the remote records of other partitions are not waited for. */
  readonly isRemote: boolean;
}

const BLOCK_SEQUENCES = 4096;
const MARK = { large: 1, small: 2 } as const;
const READ_RECORDS = 256;
const READ_BYTES = 512 * 1024;
/** A larger record counts as part of a long backlog, so that a few of them cannot take the room of many commands. */
const SMALL_RECORD_BYTES_MAX = 64 * 1024;
/** Without a survey, an index with more entries than this is taken for a long backlog. */
const SMALL_INDEX_ENTRIES_MAX = 256;

/** Copies the records of a cut that readers wait for, as far as their budget allows it. */
export function* rescue(
  partition: Partition,
  cut: Cut,
  claims: GroupClaims,
  readers: Pick<IndexReaders, 'isWanted' | 'admit'>,
  pace: Pace,
): Task {
  const { group } = partition;
  const marks = yield* markWanted(partition, cut, claims, pace);
  for (const [base, block] of [...marks].sort(([left], [right]) => left - right)) {
    const wanted: Sequence[] = [];
    for (let at = 0; at < BLOCK_SEQUENCES; at += 1) if (block[at] !== 0) wanted.push(base + at);
    const sequences = Float64Array.from(wanted);
    const keep: RecordVisitor = (sequence, key, batch) => {
      if (key !== partition.key || batch.offset >= cut.below || !readers.isWanted(group.id, streamOf(key), batch)) return true;
      const isSmall = block[sequence - base] === MARK.small && batch.valueLength <= SMALL_RECORD_BYTES_MAX;
      group.kept.add(sequence, key, batch, (bytes) => readers.admit(streamOf(key), bytes, isSmall));
      return true;
    };
    for (let at = 0; at < sequences.length;) {
      const to = Math.min(sequences.length, at + READ_RECORDS);
      at += yield* pace.whenRead(() =>
        cut.isRemote ? group.readRecords(sequences, at, to, READ_BYTES, keep) : group.sampleRecords(sequences, at, to, READ_BYTES, keep),
      );
      yield;
    }
  }
}

/** Collects the entries of all indexes first, so that the log is read once and in order. @returns a mark for each sequence, in blocks. */
function* markWanted({ group }: Partition, cut: Cut, { byIndex }: GroupClaims, pace: Pace): Task<Map<Sequence, Uint8Array>> {
  const marks = new Map<Sequence, Uint8Array>();
  const markAs = (mark: number) => (sequence: Sequence) => {
    const at = sequence % BLOCK_SEQUENCES;
    let block = marks.get(sequence - at);
    if (block === undefined) {
      block = new Uint8Array(BLOCK_SEQUENCES);
      marks.set(sequence - at, block);
    }
    block[at] = Math.max(block[at], mark);
  };
  for (const key of byIndex?.keys() ?? group.indexKeys()) {
    if (pace.spends(COST.index)) yield;
    const index = group.indexes.find(key);
    if (index === undefined || !index.parts.mayHave(cut.first, cut.end)) continue;
    const { smallFrom, largeFrom, largeTo, largeNewest } = byIndex?.get(key) ?? wholeClaimOf(index.count);
    // Records that came after the survey may have displaced all of the cut.
    const largeEnd = index.parts.countFrom(cut.end) >= largeNewest ? 0 : Math.min(cut.end, largeTo, smallFrom);
    yield* eachEntry(index.parts, [Math.max(cut.first, largeFrom), largeEnd], pace, 2, markAs(MARK.large));
    yield* eachEntry(index.parts, [Math.max(cut.first, smallFrom), cut.end], pace, 2, markAs(MARK.small));
  }
  return marks;
}

function wholeClaimOf(entries: number): Claim {
  const never = Number.POSITIVE_INFINITY;
  return { floor: 0, smallFrom: entries <= SMALL_INDEX_ENTRIES_MAX ? 0 : never, largeFrom: 0, largeTo: never, largeNewest: never };
}

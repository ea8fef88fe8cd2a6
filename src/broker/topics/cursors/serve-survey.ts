import type { GroupLog, Sequence } from '../../../journal/ports.js';
import type { Call } from '../../core/peers/ports.js';
import type { ShardContext } from '../context.js';
import { indexesOf, recordTestOf } from '../filters/filter-indexes.js';
import type { FilterPositions } from '../ports.js';
import type { RecordTimes } from './record-times.js';
import type { SurveyedSession, SurveyFinding } from './requests.js';
import { firstIn, wantedOf } from './serve-pull.js';

const FIRST = new Float64Array(1);
const SAMPLE_RECORDS = 64;
const SAMPLE_BYTES_MAX = 256 * 1024;

/** On the shard that has the logs. @throws StoreError busy: ask again later. */
export function surveyLogs(
  context: ShardContext,
  call: Call<unknown>,
  times: RecordTimes,
  sessions: readonly SurveyedSession[],
): SurveyFinding[] {
  const found: SurveyFinding[] = [];
  for (const [at, filters, groups] of sessions) {
    let waiting = 0;
    let oldestMs = Number.POSITIVE_INFINITY;
    for (const [group, next] of groups) {
      const log = call.logOf(group);
      if (log === undefined || log.nextSequence <= next) continue;
      const ofGroup = waitingIn(log, filters, next);
      if (ofGroup === 0) continue;
      waiting += ofGroup;
      oldestMs = Math.min(oldestMs, times.of(log, FIRST[0], context.nowMs));
    }
    if (waiting > 0) found.push([at, waiting, oldestMs]);
  }
  return found;
}

/** What several filters match counts for each of them. The first is in FIRST. */
function waitingIn(log: GroupLog, filters: FilterPositions, next: Sequence): number {
  let count = 0;
  let first = Number.POSITIVE_INFINITY;
  for (const [filter, since] of filters) {
    for (const index of indexesOf(log, filter)) {
      const start = firstIn(log, since, next);
      if (index.last < start || index.read(start, FIRST) === 0) continue;
      count += Math.max(1, index.countFrom(start));
      first = Math.min(first, FIRST[0]);
    }
  }
  const sample = count === 0 ? null : sampleBuckets(log, filters, next);
  FIRST[0] = sample?.first ?? first;
  return sample === null ? count : Math.round(count * sample.share);
}

/**
 * Reads the first records that the indexes of the filters have, if some of the filters share their index with others.
 * @returns the share of those records that match, and the first such record; null if the indexes are exact.
 */
export function sampleBuckets(log: GroupLog, filters: FilterPositions, from: Sequence): { share: number; first: Sequence | null } | null {
  const isMatch = recordTestOf(log, filters);
  if (isMatch === null) return null;
  const wanted = wantedOf(log, filters, from, SAMPLE_RECORDS);
  let read = 0;
  let matches = 0;
  let first: Sequence | null = null;
  log.sampleRecords(wanted.sequences, 0, wanted.count, SAMPLE_BYTES_MAX, (sequence, _partition, batch) => {
    read += 1;
    if (!isMatch(batch)) return true;
    matches += 1;
    first ??= sequence;
    return true;
  });
  return { share: read === 0 ? 1 : matches / read, first };
}

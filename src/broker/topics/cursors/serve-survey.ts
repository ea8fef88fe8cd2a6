import type { GroupLog, Sequence } from '../../../journal/ports.js';
import type { Call } from '../../core/peers/ports.js';
import type { ShardContext } from '../context.js';
import type { FilterPositions } from '../ports.js';
import type { RecordTimes } from './record-times.js';
import type { SurveyedSession, SurveyFinding } from './requests.js';

const FIRST = new Float64Array(1);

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
    const index = log.index(filter);
    if (index === undefined) continue;
    let start = next;
    for (const [group, later] of since) if (group === log.id) start = Math.max(start, later);
    if (index.last < start || index.read(start, FIRST) === 0) continue;
    count += Math.max(1, index.countFrom(start));
    first = Math.min(first, FIRST[0]);
  }
  FIRST[0] = first;
  return count;
}

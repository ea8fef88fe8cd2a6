import { leaseEpochOf, leaseMarkOf, settledAheadOf } from '../../../base/lease-mark.js';
import { sessionKey } from '../../../base/tenant-names.js';
import type { Offset } from '../../../journal/ports.js';
import { answerWhenCommitted } from '../../core/leadership/ports.js';
import type { RequestKind } from '../../core/peers/ports.js';
import type { ShardCore } from '../../core/shard-core.js';
import type { OffsetsOfShard } from '../../topics/groups/ports.js';
import type { CursorName } from './requests.js';

/*
  A cursor reports its floor to the home of its consumer group, which stores it as an ordinary offset with the metadata `lease:<epoch>`.
  Whoever sets or deletes the offset in any other way removes that mark. The next report then gets a new epoch, and the cursor begins again
  at that offset. So every tool that shows or resets offsets works for leases too.
*/

const NO_LEADER_EPOCH = -1;
export const NO_CURSOR_EPOCH = 0;

export interface ProgressReport extends CursorName {
  readonly epoch: number;
  /** Everything before it is settled, durably. */
  readonly floor: Offset;
  /** The number of settled messages after the floor. */
  readonly settledAhead?: number;
  /** Where a consumer group without an offset begins. Null: it is not created. */
  readonly initial: Offset | null;
  /** The partition is in memory, so the offset of an earlier cursor means nothing. */
  readonly isVolatile: boolean;
}

/** `gone`: the consumer group has no offset for the partition. */
export type ProgressVerdict = 'current' | 'gone' | { readonly epoch: number; readonly offset: Offset };

export const REPORT_PROGRESS: RequestKind<ProgressReport, ProgressVerdict> = { name: 'lease-progress', whenLeadEnds: 'ask-again' };

export function serveProgress(context: ShardCore, offsets: () => OffsetsOfShard): void {
  context.peers.serve(REPORT_PROGRESS, (report, call) => {
    const verdict = takeReport(offsets(), report, context.nowMs);
    if (verdict === 'current') call.answer(verdict);
    else answerWhenCommitted(context.leadership, call, verdict);
  });
}

export function takeReport(offsets: OffsetsOfShard, report: ProgressReport, nowMs: number): ProgressVerdict {
  const { tenant, topicId, partition } = report.address;
  const key = sessionKey(tenant, report.group);
  const store = (epoch: number, offset: Offset, settled = 0): ProgressVerdict => {
    offsets.commit(key, topicId, partition, { offset, leaderEpoch: NO_LEADER_EPOCH, metadata: leaseMarkOf(epoch, settled) }, nowMs);
    return { epoch, offset };
  };
  const nextEpoch = Math.max(nowMs, report.epoch + 1);
  const stored = offsets.find(key, topicId, partition);
  if (stored === null) return report.initial === null ? 'gone' : store(nextEpoch, report.initial);
  const epoch = leaseEpochOf(stored) ?? NO_CURSOR_EPOCH;
  if (epoch === NO_CURSOR_EPOCH) return store(nextEpoch, stored.offset);
  if (epoch !== report.epoch) return report.isVolatile ? store(nextEpoch, 0) : { epoch, offset: stored.offset };
  const { floor, settledAhead = 0 } = report;
  if (floor > stored.offset || (floor === stored.offset && settledAhead > settledAheadOf(stored))) store(epoch, floor, settledAhead);
  return 'current';
}

import type { GroupId, Sequence } from '../../../journal/ports.js';
import type { FrontKind, RequestKind } from '../../core/peers/ports.js';

/*
  The leader of a log group pushes committed runs to the fronts that have subscribers. A persistent session that misses some has a position
  of its own and pulls them. For all other sessions, the front keeps one position for each group:

    leader --- runs ----------------------------------> front    notes their sequences
           --- mark, on a tick: all below is pushed --->          forgets the notes
           <-- read-missed, after a gap ----------------          page by page; meanwhile, pushes reach persistent sessions only
           --- missed records, in order with pushes --->          the last page ends where the next push begins
*/

/** All records below these sequences were pushed before this message, as far as the front wanted them. */
export interface PushMarks {
  /** Milliseconds since the epoch. */
  readonly atMs: number;
  readonly groups: readonly (readonly [group: GroupId, next: Sequence])[];
}

export interface MissedPage {
  /** PUBLISH packets of MQTT 5, one behind the other. */
  readonly frames: Uint8Array;
  /** One for each frame. The time is the record's timestamp, in milliseconds since the epoch. */
  readonly records: readonly (readonly [sequence: Sequence, timeMs: number, tenant: string])[];
  /** The next page begins here. If the leader cannot read now, that is where this one began. */
  readonly next: Sequence;
  /** The end of what is committed. The leader pushes what follows. */
  readonly end: Sequence;
}

export const PUSH_MARKS: FrontKind<PushMarks, never> = { name: 'push-marks' };

/** Asks an idle leader for new marks, because the front has a subscription that is younger than its last ones. Not used in a cluster. */
export const RENEW_MARKS: RequestKind<null, never> = { name: 'renew-marks', whenLeadEnds: 'unknown' };

/** This sequence stands for the first record of the present leader. */
export const START_OF_LEAD: Sequence = 0;

/** Asks for the records from a sequence on that the leader would push to the front. */
export const READ_MISSED: RequestKind<Sequence, MissedPage> = { name: 'read-missed', whenLeadEnds: 'unknown' };

/** The answer says that every front has delivered what the leader had pushed, or would have pushed, when it got the request. */
export const DRAIN_PUSHES: RequestKind<null, true> = { name: 'drain-pushes', whenLeadEnds: 'ask-again', failsWhenDown: true };

/** The front answers when it is behind in none of these groups. */
export const AWAIT_CATCH_UP: FrontKind<readonly GroupId[], true> = { name: 'await-catch-up' };

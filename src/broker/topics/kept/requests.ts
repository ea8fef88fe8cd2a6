import type { QueueLimits } from '../../../auth/ports.js';
import type { GroupPositions } from '../../core/model.js';
import type { RequestKind } from '../../core/peers/ports.js';
import type { FilterPositions } from '../ports.js';

/** A persistent session as its rows have it. It has settled everything before `floors`. Only a bridge has limits of its own. */
export type StoredReader = readonly [filters: FilterPositions, floors: GroupPositions, limits: QueueLimits | null];

export interface ReadersRequest {
  /** The same in all requests of one listing. */
  readonly listing: number;
  readonly isFirst: boolean;
}

export interface ReadersPage {
  readonly readers: readonly StoredReader[];
  /** The last page says how many homes were listed, so that the caller notices a split of the lanes. It is null in the others. */
  readonly homes: number | null;
}

/** Lists the sessions of all homes that have the same leader as the group. The answer is false if the leader does not know the listing. */
export const LIST_READERS: RequestKind<ReadersRequest, ReadersPage | false> = {
  name: 'list-readers',
  whenLeadEnds: 'unknown',
  failsWhenDown: true,
};

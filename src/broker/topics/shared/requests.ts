import type { FrontKind, RequestKind } from '../../core/peers/ports.js';
import type { SharedGiven, SharedQueueOrder } from './ports.js';

/** Goes to each leader, because a member has one window for all groups of a leader. Only a join is answered. */
export const ORDER: RequestKind<SharedQueueOrder, true> = { name: 'shared-order', whenLeadEnds: 'stay-open', failsWhenDown: true };

export const GIVEN: FrontKind<SharedGiven, never> = { name: 'shared-given' };

/** The most messages in one settled range. */
export const RANGE_LENGTH_MAX = 4096;

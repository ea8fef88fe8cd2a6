import type { GroupId } from '../../../journal/ports.js';
import type { RequestKind } from '../peers/ports.js';

/**
 * Committed messages of one source group for one target group. They have consecutive numbers within a series. A source starts a new
 * series when it has no message left for the target, so it need not store a counter, and a group in memory may lose everything.
 */
export interface Delivery {
  readonly source: GroupId;
  readonly series: number;
  /** The number of the first message. */
  readonly first: number;
  /** Each is the name of its kind and its content, packed. */
  readonly messages: readonly Uint8Array[];
}

export interface Receipt {
  /** The target has committed the effects of the series up to this number, at least. */
  readonly applied: number;
  /** The target cannot take the next message, and that may last. */
  readonly isStalled: boolean;
}

export const DELIVER: RequestKind<Delivery, Receipt> = { name: 'outbox', whenLeadEnds: 'ask-again', failsWhenDown: true };

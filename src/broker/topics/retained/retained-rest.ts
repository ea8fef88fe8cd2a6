import type { Receiver, RetainedPlace, SubscribeRequest } from '../../core/model.js';
import type { StoredRun } from '../messages/stored-run.js';

/** What is still to be asked for, of one subscription. */
export interface RetainedReplay {
  readonly request: SubscribeRequest;
  readonly places: RetainedPlace[];
}

/** What plans and rows need of a session whose client may not have all retained messages yet (retained-delivery.ts). */
export interface OpenRetained<Subscriber> {
  readonly canSleep: boolean;
  /** The pages that are still to be read. */
  readonly unread: readonly RetainedReplay[];
  /** The filters that a restart has to read again. They are in the session's row. */
  readonly unfinished: ReadonlySet<string>;
  /** Notes a run of retained messages that is queued or in flight. The filters stay unfinished until it is acknowledged. */
  onQueued(run: StoredRun): void;
  hasRun(run: StoredRun): boolean;
  /** Makes the way of a topic's live messages to the session. @param topic the routing name. */
  fanOut(receiver: Receiver<Subscriber>): { deliver(): void; release(): void };
}

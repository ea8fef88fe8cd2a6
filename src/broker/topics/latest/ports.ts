import type { Task } from '../../../base/task.js';
import type { Receiver, SubscribeRequest } from '../../core/model.js';
import type { Session } from '../clients/session.js';

/** The `$latest/` subscriptions of one shard's clients. Filters are routing names without that prefix. */
export interface Latest {
  /** Adds or replaces subscriptions, which deliver nothing before `start`. @returns a function that waits until all shards route by them. */
  subscribe(session: Session, requests: readonly SubscribeRequest[]): (done: () => void) => void;
  /** The client has its SUBACK. */
  start(session: Session, requests: readonly SubscribeRequest[]): void;
  /** @returns whether the session had that subscription. */
  unsubscribe(session: Session, filter: string): boolean;
  subscriptionsOf(session: Session): readonly SubscribeRequest[];
  /** The viewers for which a subscriber of the broker stands. Null if it is a client's own session. */
  viewersBehind(subscriber: Session): readonly Receiver<Session>[] | null;
  /** The session's queue has become shorter, or its client has acknowledged something. */
  onRoom(session: Session): void;
  onDisconnected(session: Session): void;
  /** Disconnects the viewers of filters that may have missed messages, so that they read the last values again. @returns how many. */
  endViewers(mayHaveMissed: (filter: string) => boolean, why: string): Task<number>;
  /** An operator has deleted the retained messages that this filter had at that time. */
  forgetRetained(filter: string, untilMs: number): Task;
  /** Log groups have moved to new lanes. */
  onSplit(): void;
}

import type { QueueMessage, QueueName, QueueRecord, QueueState } from '../ports.js';
import type { Traffic } from '../queue-meter.js';

/* Operations on queues for operators. Call them within a turn. */

export interface QueueDetails extends QueueState {
  /** Dead letters that wait for a route or for room in their target. */
  readonly waitingLetters: number;
  readonly heldBytes: number;
  /** The bytes of all messages that are not settled. */
  readonly bytes: number;
  readonly redelivered: number;
  readonly rates: Traffic;
  /** The share of the recent time in which consumers took messages at once. It is 0 without a consumer. */
  readonly utilisation: number;
  /** The protocol's timestamp of the oldest message that is not settled. */
  readonly headTimestamp: number | null;
  /** When that message entered the queue. */
  readonly oldestAtMs: number | null;
}

export interface Move {
  readonly queue: QueueName;
  /** It is passed to `routeMove`. */
  readonly route: string;
  readonly count: number;
}

/**
 * Why a move has ended. `done`: the count is reached, or no message is ready. `time`: the time of one call is over.
 * `unknown`: the leader of the source has changed, so more messages may have moved than were counted.
 */
export type MoveEnd =
  | { readonly why: 'done' | 'time' | 'no-queue' | 'disk-full' | 'unknown' }
  | { readonly why: 'target-full' | 'target-unavailable'; readonly target: QueueName }
  | { readonly why: 'no-route'; readonly text: string };

export interface MoveResult {
  readonly moved: number;
  /** The part of the count that has not moved. Messages that came after the start of the call are not included. */
  readonly remaining: number;
  readonly end: MoveEnd;
}

/** The protocol's knowledge of its messages. It is used on the leader of a queue. */
export interface MessageReader {
  timestampOf(record: QueueRecord): number | null;
  /** @returns the target and the new form of a message, a sentence that says why it has no target, or null if that is not known yet. */
  routeMove(
    move: Move,
    record: QueueRecord,
    note: Uint8Array | null,
  ): { readonly queue: QueueName; readonly message: QueueMessage } | string | null;
}

export interface QueueAdmin {
  inspect(queue: QueueName, done: (details: QueueDetails | 'no-queue' | 'unavailable') => void): void;
  /** The queues that this shard leads. Each function returns the present details of one queue. */
  led(): Iterable<readonly [queue: QueueName, details: (readsHead: boolean) => QueueDetails]>;
  /** Moves ready messages from the head of a queue, each exactly once and in order. It works for about a second. */
  move(move: Move, done: (result: MoveResult) => void): void;
}

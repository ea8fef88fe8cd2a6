import type { Offset } from '../../../journal/ports.js';
import type { PartitionAddress } from '../../streams/partitions/ports.js';
import type { StreamTopic } from '../../topics/streams/ports.js';

/*
  A consumer group that uses the partitions of a stream as queues. Its consumers own no partition: each leases some messages, which are
  invisible to the others until they are settled or their lease ends. See README.md.

  Everything works from any shard of any node. Call it within a turn. Callbacks come within a turn, possibly within the call.
*/

/** Where a consumer group without an offset begins. `recent` is the first record if the partition has never lost any, and else its end. */
export type LeaseStart = 'first' | 'recent';

export interface LeaseTerms {
  /** Messages that it refuses are settled for the whole consumer group. */
  readonly filter: string;
  /** A message waits while an earlier one of its ordering key, or of its partition, is leased by another request. */
  readonly order: 'none' | 'key' | 'partition';
  /** An ordered request that repeats this id gets the messages of its first try again. Empty: none. */
  readonly attemptId: string;
}

export interface LeasePoll extends LeaseTerms {
  readonly tenant: string;
  readonly group: string;
  readonly topic: StreamTopic;
  /** The partitions from the first to before the second. */
  readonly partitions: readonly [from: number, to: number];
  readonly start: LeaseStart;
  /** 0 leases nothing, and only waits until there may be a message. */
  readonly countMax: number;
  readonly leaseMs: number;
  readonly waitMs: number;
}

export interface LeasedMessage<Message> {
  readonly address: PartitionAddress;
  readonly message: Message;
  /** Which delivery to the consumer group this is, from 1. */
  readonly attempt: number;
}

export interface Polled<Message> {
  readonly leased: readonly LeasedMessage<Message>[];
  /** The end of their leases, in milliseconds since the epoch. */
  readonly untilMs: number;
  /** An estimate of the further messages that are ready. */
  readonly ready: number;
}

/** Names a lease. The attempt names it across renewals, and the end of the lease only until the next one. 0 matches any value. */
export interface LeaseReceipt {
  readonly offset: Offset;
  readonly attempt: number;
  readonly untilMs: number;
}

export type LeaseChange =
  | { readonly kind: 'settle' }
  | { readonly kind: 'renew'; readonly untilMs: number }
  /** The message never reached a consumer. It is ready at once, and the attempt does not count. */
  | { readonly kind: 'return' };

export interface Leases<Message> {
  /**
   * Answers when leases are durable, or when `waitMs` is over.
   * @param done gets `no-room` at a limit of consumer groups. @returns a function that cancels the poll. `done` is not called then.
   */
  poll(poll: LeasePoll, done: (polled: Polled<Message> | 'no-room') => void): () => void;
  /** @param done comes when the changes are durable, with false for each lease that had ended. Settling twice is no fault. */
  change(
    group: string,
    address: PartitionAddress,
    receipts: readonly LeaseReceipt[],
    change: LeaseChange,
    done: (wereLeased: readonly boolean[]) => void,
  ): void;
  /** Brings the consumer group's offset up to date, or applies an offset that an operator has set. Both happen within seconds anyway. */
  synchronize(group: string, address: PartitionAddress, done: () => void): void;
}

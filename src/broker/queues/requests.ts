import type { GroupId, JournalView } from '../../journal/ports.js';
import { homeOf } from '../core/leadership/ports.js';
import type { OutboxKind } from '../core/outbox/ports.js';
import type { FrontKind, RequestKind } from '../core/peers/ports.js';
import type {
  ConsumerEnd,
  ConsumerOptions,
  DeleteConditions,
  PublishOutcome,
  QueueMessage,
  QueueName,
  QueueOptions,
  QueueOrder,
  QueueState,
  Settlement,
} from './ports.js';

/*
  A consumer is attached to its queue's leader. Each attachment has a number, and belongs to one lead and one link. When either ends, the
  leader releases what the attachment held, and the front attaches the consumer again under a new number.

    front                          leader
      ATTACH, with the credit  -->
                               <-- DELIVER, answered for flow control
      COMMAND                  -->   `detached` if the leader does not know the attachment
                               <-- DETACH
*/

/** The hash is part of the data format. */
export function groupOfQueue(journal: JournalView, queue: QueueName): GroupId {
  return homeOf(journal, queue);
}

interface AboutQueue {
  readonly queue: QueueName;
}

export const DECLARE: RequestKind<AboutQueue & { readonly options: QueueOptions }, QueueState | 'no-room'> = {
  name: 'queue-declare',
  whenLeadEnds: 'ask-again',
};
export const DESCRIBE: RequestKind<AboutQueue & { readonly isUse: boolean }, QueueState | 'no-queue'> = {
  name: 'queue-describe',
  whenLeadEnds: 'ask-again',
};
/** Messages for another shard are packed (packing.ts). A single outcome is that of all messages. */
export const PUBLISH: RequestKind<
  AboutQueue & { readonly messages: readonly QueueMessage[] | Uint8Array },
  PublishOutcome | readonly PublishOutcome[]
> = {
  name: 'queue-publish',
  whenLeadEnds: 'unknown',
  isBulk: true,
};
/** Repeating one of these two could remove messages that were published after it. */
export const PURGE: RequestKind<AboutQueue, number | 'no-queue'> = { name: 'queue-purge', whenLeadEnds: 'unknown' };
export const DELETE: RequestKind<AboutQueue & DeleteConditions, number | 'no-queue' | 'in-use' | 'not-empty'> = {
  name: 'queue-delete',
  whenLeadEnds: 'unknown',
};

export interface Attach extends AboutQueue {
  readonly attachment: number;
  readonly options: ConsumerOptions;
  readonly credit: number;
}

export type Command =
  | { readonly kind: 'grant'; readonly messages: number }
  | { readonly kind: 'drain' }
  | { readonly kind: 'settle'; readonly tags: readonly number[]; readonly settlement: Settlement; readonly credit: number }
  | { readonly kind: 'cancel' }
  | { readonly kind: 'stop' }
  | { readonly kind: 'close'; readonly isFailure: boolean };

/** A number is the credit that a drain took back. `stale`: some of the deliveries were not held. */
export type CommandAnswer = number | 'done' | 'stale' | 'detached';

export const ATTACH: RequestKind<Attach, 'attached' | ConsumerEnd> = { name: 'queue-attach', whenLeadEnds: 'unknown' };
export const COMMAND: RequestKind<{ readonly attachment: number; readonly command: Command }, CommandAnswer> = {
  name: 'queue-command',
  whenLeadEnds: 'unknown',
};
/** The deliveries are packed (packing.ts). */
export const DELIVER: FrontKind<{ readonly attachment: number; readonly packed: Uint8Array }, true> = {
  name: 'queue-deliver',
  isBulk: true,
};
export const DETACH: FrontKind<{ readonly attachment: number; readonly why: ConsumerEnd | 'lead-ended' }, never> = { name: 'queue-detach' };

export const ORDER: OutboxKind<QueueOrder> = { name: 'queue-order' };
export const DEAD_LETTER: OutboxKind<AboutQueue & { readonly message: QueueMessage; readonly isGuaranteed: boolean }> = {
  name: 'queue-dead-letter',
};

import type { GroupId, JournalView } from '../../journal/ports.js';
import { homeOf } from '../core/leadership/ports.js';
import type { OutboxKind } from '../core/outbox/ports.js';
import type { FrontKind, RequestKind } from '../core/peers/ports.js';
import type {
  ConsumerEnd,
  ConsumerOptions,
  DeleteConditions,
  QueueMessage,
  QueueName,
  QueueOptions,
  QueueOrder,
  QueueState,
  Settlement,
} from './ports.js';

/*
  A consumer is attached to its queue's leader under a number, which belongs to one lead and one link. When either ends, the front attaches
  the consumer again under a new number. A resumable attachment keeps its messages then (resuming/README.md), and any other loses them.

    front                          leader
      ATTACH, with the credit  -->
                               <-- DELIVER, answered for flow control
      COMMAND                  -->   `detached` if the leader does not know the attachment
                               <-- DETACH
*/

/** No attachment has this number. */
export const NO_ATTACHMENT = 0;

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
  failsWhenDown: true,
};
/** Repeating one of these two could remove messages that were published after it. */
export const PURGE: RequestKind<AboutQueue, number | 'no-queue'> = { name: 'queue-purge', whenLeadEnds: 'unknown', failsWhenDown: true };
export const DELETE: RequestKind<AboutQueue & DeleteConditions, number | 'no-queue' | 'in-use' | 'not-empty'> = {
  name: 'queue-delete',
  whenLeadEnds: 'unknown',
  failsWhenDown: true,
};

export interface Attach extends AboutQueue {
  readonly attachment: number;
  readonly options: ConsumerOptions;
  readonly credit: number;
  /** The leader stores the new attachment with its holds. */
  readonly isResumable?: boolean;
  /** Continues a stored attachment. The answer is `detached` if the leader does not have it. */
  readonly resumes?: Resumption;
}

/** The state of a resumable attachment on its front. */
export interface Resumption {
  /** The first number of the attachment. */
  readonly id: number;
  readonly isCancelled: boolean;
  /** The latest delivery that has arrived. */
  readonly lastTag: number;
  /** The tags that the consumer holds, as ascending pairs of a first tag and an exclusive end. */
  readonly heldRanges: readonly number[];
  /** The settlements that no leader has confirmed, oldest first. */
  readonly settlements: readonly { readonly tags: readonly number[]; readonly settlement: Settlement }[];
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

export const ATTACH: RequestKind<Attach, 'attached' | 'detached' | ConsumerEnd> = {
  name: 'queue-attach',
  whenLeadEnds: 'unknown',
  failsWhenDown: true,
};
export const COMMAND: RequestKind<{ readonly attachment: number; readonly command: Command }, CommandAnswer> = {
  name: 'queue-command',
  whenLeadEnds: 'unknown',
  failsWhenDown: true,
};
/** The deliveries are packed (packing.ts). `isUncommitted`: the disk is full, so their holds may not be stored. */
export const DELIVER: FrontKind<{ readonly attachment: number; readonly packed: Uint8Array; readonly isUncommitted?: boolean }, true> = {
  name: 'queue-deliver',
  isBulk: true,
};
export const DETACH: FrontKind<{ readonly attachment: number; readonly why: ConsumerEnd | 'lead-ended' }, never> = { name: 'queue-detach' };
/** Asks a front whether it still has each of these resumable attachments, by their ids. */
export const FIND_CONSUMERS: FrontKind<readonly number[], readonly boolean[]> = { name: 'queue-find-consumers' };

export const ORDER: OutboxKind<QueueOrder> = { name: 'queue-order' };
export const DEAD_LETTER: OutboxKind<AboutQueue & { readonly message: QueueMessage; readonly isGuaranteed: boolean }> = {
  name: 'queue-dead-letter',
};

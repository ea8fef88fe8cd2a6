import type { Clock } from '../../../base/clock.js';
import type { Logger } from '../../../base/logger.js';
import type { Random } from '../../../base/random.js';
import type { Leads } from '../../../broker/core/leadership/ports.js';
import type { Outbox } from '../../../broker/core/outbox/ports.js';
import type { FrontKind, FrontRequests, GroupRequests, RequestKind } from '../../../broker/core/peers/ports.js';
import type { Queues } from '../../../broker/queues/ports.js';
import type { JournalView } from '../../../journal/ports.js';
import type { Vhosts } from '../access/ports.js';
import type { ReplyName } from '../message/refusal.js';
import type { FieldTable } from '../wire/fields.js';
import type { VhostFacts } from './declarations.js';
import type { Change } from './ports.js';
import type { RowChange } from './rows.js';

/*
    front                       home
      LOAD, page by page   -->
      CHANGE               -->    writes rows, and waits for their commit and for the broker's queues
                           <--  UPDATE, to all fronts. One is in flight at a time
                           <--  SETTLED, when all have answered it
                           <--  the answer to CHANGE
*/

/** What the topology needs of its shard. */
export interface TopologyHost {
  readonly peers: GroupRequests & FrontRequests;
  readonly leads: Leads;
  readonly outbox: Outbox;
  readonly journal: Pick<JournalView, 'groupOf' | 'hasReserve'>;
  readonly queues: Pick<Queues, 'order' | 'waitingOrders' | 'groupOf'>;
  readonly vhosts: Pick<Vhosts, 'isDeleted'>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** The shard starts together with the whole broker, which is not a cluster. What is not durable is deleted then. */
  readonly isRestart: boolean;
  turnBeganMs(): number;
  later(run: () => void): void;
}

export interface ChangeRequest {
  readonly vhost: VhostFacts;
  /** The `Change` as JSON, which keeps names that are not UTF-8. Its arguments are empty, and travel in `arguments`. */
  readonly change: string;
  readonly arguments: Uint8Array;
}

export type ChangeAnswer = 'changed' | 'unchanged' | { readonly reply: ReplyName; readonly text: string };

export interface LoadRequest {
  /** The revision of the copy that the front has. */
  readonly revision: number;
  /** The id of the last row that it has loaded, or 0. */
  readonly after: number;
}

export interface Page {
  readonly revision: number;
  /** Null: the front's copy is current. */
  readonly rows: readonly RowChange[] | null;
  readonly isLast: boolean;
}

/** The row changes between two revisions. */
export interface Update {
  readonly from: number;
  readonly to: number;
  readonly rows: readonly RowChange[];
}

export const CHANGE: RequestKind<ChangeRequest, ChangeAnswer> = { name: 'amqp-topology-change', whenLeadEnds: 'ask-again' };
export const LOAD: RequestKind<LoadRequest, Page> = { name: 'amqp-topology-load', whenLeadEnds: 'ask-again' };
export const UPDATE: FrontKind<Update, true> = { name: 'amqp-topology-update' };
/** Every front has this revision, or knows that it is not ready. */
export const SETTLED: FrontKind<number, never> = { name: 'amqp-topology-settled' };
/** The answer is the text with which the ids of the front's owners begin. */
export const INCARNATION: FrontKind<null, string> = { name: 'amqp-topology-incarnation' };
/** The answer is the revision of the copy that the front routes by; null if it has none. See lending.ts. */
export const OFFER: FrontKind<null, number | null> = { name: 'amqp-topology-offer' };
/** The answer is a page of the front's copy; null unless that copy has the requested revision. */
export const BORROW: FrontKind<LoadRequest, Page | null> = { name: 'amqp-topology-borrow' };

/** A page or an update ends when it has so many rows or bytes, so that a front applies it in a few milliseconds. */
export const MESSAGE_ROWS_MAX = 512;
export const MESSAGE_BYTES_MAX: number = 128 * 1024;

export function argumentsOf(change: Change): FieldTable {
  if ('exchange' in change) return change.exchange.arguments;
  if ('queue' in change) return change.queue.arguments;
  return 'binding' in change ? change.binding.arguments : [];
}

export function withArguments(change: Change, all: FieldTable): Change {
  if ('exchange' in change) return { ...change, exchange: { ...change.exchange, arguments: all } };
  if ('queue' in change) return { ...change, queue: { ...change.queue, arguments: all } };
  return 'binding' in change ? { ...change, binding: { ...change.binding, arguments: all } } : change;
}

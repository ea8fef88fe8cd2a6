import type { RequestKind } from '../../core/peers/ports.js';
import type { PartitionAddress } from '../../streams/partitions/ports.js';
import type { LeaseChange, LeaseReceipt, LeaseStart, LeaseTerms } from './ports.js';

/** One consumer group on one partition. Rows store it, so its shape is part of the data format. */
export interface CursorName {
  readonly group: string;
  readonly address: PartitionAddress;
}

export interface CursorUse extends CursorName {
  readonly start: LeaseStart;
}

export interface TakeRequest extends CursorUse, LeaseTerms {
  readonly countMax: number;
  readonly untilMs: number;
  /** Names the request for `UNDO_TAKE`. It is set only in a cluster. */
  readonly id?: number;
}

export interface TakenMessages<Message> {
  readonly taken: readonly (readonly [message: Message, attempt: number])[];
  readonly ready: number;
}

export interface ChangeRequest extends CursorName {
  readonly receipts: readonly LeaseReceipt[];
  readonly change: LeaseChange;
}

/** The answer to a watch if the cursor cannot be created. */
export const NO_CURSOR_ROOM = -1;

/** The answer is an estimate of the ready messages. With `mayWait` it waits for a while if there are none. */
export const WATCH_LEASES: RequestKind<CursorUse & { readonly mayWait: boolean }, number | null> = {
  name: 'lease-watch',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};
export const CHANGE_LEASES: RequestKind<ChangeRequest, readonly boolean[] | null> = {
  name: 'lease-change',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};
export const SYNCHRONIZE_CURSOR: RequestKind<CursorName, true | null> = {
  name: 'lease-synchronize',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};

/** Gives back the messages of a request whose answer was lost. */
export const UNDO_TAKE: RequestKind<Required<TakeRequest>, true | null> = {
  name: 'lease-undo-take',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};

/** Messages whose answer is lost come back with `UNDO_TAKE`, or else when their leases end. */
export function takeKind<Message>(): RequestKind<TakeRequest, TakenMessages<Message> | null> {
  return { name: 'lease-take', whenLeadEnds: 'unknown', failsWhenDown: true };
}

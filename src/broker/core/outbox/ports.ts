import type { GroupId, GroupLog } from '../../../journal/ports.js';

/** A kind of message from one log group to another. Messages are stored with msgpackr, so the name and the shape are part of the data format. */
export interface OutboxKind<Message> {
  readonly name: string;
  /** Never set. It ties the type to the kind. */
  readonly signature?: (message: Message) => Message;
}

/**
 * Applies a message to its target group, within a turn. What it writes to `log` commits together with the note that the message was taken.
 * The message's bytes stay valid after the call.
 * @returns true if it was applied. Otherwise nothing was written, it is offered again soon, and later messages of its source wait: false if
 * that may last, as on a full disk, and `soon` if it is a matter of moments.
 */
export type OutboxReceiver<Message> = (message: Message, log: GroupLog, source: GroupId) => boolean | 'soon';

/**
 * `delivered`: the target has committed the effect. `stalled`: the source has committed the message, and the target will take it when it
 * can. `lost`: the lead of the source ended first. The message is still delivered if it was committed.
 */
export type OutboxOutcome = 'delivered' | 'stalled' | 'lost';

/** A message that has its place in an outbox and in the open entry, and whose content still grows. */
export interface OutboxDraft<Message> {
  /** Returns the final content. It is called at most once, possibly outside a turn, and must have no other effect. */
  finish(): Message;
  /**
   * Returns a short description from which the sender can rebuild the content out of the source's records, or null if there is none. The
   * row then stores the description, and the content stays in memory. It has the same restrictions as `finish`.
   */
  reference(): unknown;
  /** The draft outlives its commit, and is finished after 300 ms at the latest. It must always have a reference. */
  readonly lingers: boolean;
  onOutcome(outcome: OutboxOutcome): void;
}

/** The only way in which a change of one log group causes a change of another: exactly once and in order, across any crash. */
export interface Outbox {
  /** Says how this shard applies a kind of message to the groups that it leads. Once for each kind, before the shard starts. */
  handle<Message>(kind: OutboxKind<Message>, receive: OutboxReceiver<Message>): void;
  /**
   * Writes the message into the open entry of `source`, so that it commits together with its cause. It leaves after that commit.
   * It is never refused: whoever can refuse the cause asks `hasRoom` first.
   * @param onOutcome is kept in memory only, and called once.
   */
  send<Message>(
    source: GroupLog,
    target: GroupId,
    kind: OutboxKind<Message>,
    message: Message,
    onOutcome?: (outcome: OutboxOutcome) => void,
  ): void;
  /**
   * Like `send`, for a message that collects many causes. It is finished when the open commit is closed, or when another message for the
   * same target is written, so its parts keep their order among all messages. Its size counts for `hasRoom` only from then on.
   */
  beginDraft<Message>(source: GroupLog, target: GroupId, kind: OutboxKind<Message>, draft: OutboxDraft<Message>): void;
  /** Returns the unfinished message for the target, if there is one. A draft ends with the lead of its source. */
  draftOf(source: GroupLog, target: GroupId): OutboxDraft<unknown> | null;
  /** Finishes that message now. The caller uses it to bound the size of a draft. */
  finishDraft(source: GroupLog, target: GroupId): void;
  /**
   * Replaces the references that an earlier lead has stored by their messages. The sender of a kind with references calls this whenever a
   * lead begins, because nothing behind a reference is delivered until then.
   */
  resolve<Message>(source: GroupLog, kind: OutboxKind<Message>, rebuild: (reference: unknown, target: GroupId) => Message): void;
  /** Calls back when every message that the source has now has an outcome, also those of an earlier process. That may be within this call. */
  whenSettled(source: GroupLog, done: () => void): void;
  /** Lists the source's messages of one kind that are not known to be delivered. It reads them all, so it is meant for the start. */
  waiting<Message>(source: GroupLog, kind: OutboxKind<Message>): Message[];
  /** Whether the target, or any target if none is named, cannot take the source's messages at present. */
  isStalled(source: GroupLog, target?: GroupId): boolean;
  /** Whether `isStalled` is true for some target. It is cheap enough for each message. */
  hasStalledLine(source: GroupLog): boolean;
  /** Whether the group's outbox is below its limit. One cause may take it above the limit. */
  hasRoom(source: GroupLog): boolean;
  /** The size of the group's messages that are finished and not yet delivered. */
  bytesOf(source: GroupLog): number;
  /** Calls back once, never within this call, when the group's outbox has room or its lead has ended. */
  whenRoom(source: GroupLog, resume: () => void): void;
}

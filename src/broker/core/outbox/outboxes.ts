import { pack, unpack } from 'msgpackr';
import { assert } from '../../../base/assert.js';
import type { GroupId, GroupLog, Journal } from '../../../journal/ports.js';
import { DELIVER } from './delivery.js';
import { GroupOutbox, type GroupOutboxParts } from './group-outbox.js';
import { Inbox, type InboxParts } from './inbox.js';
import type { Outbox, OutboxDraft, OutboxKind, OutboxOutcome, OutboxReceiver } from './ports.js';

export type OutboxesParts = GroupOutboxParts & InboxParts & { readonly journal: Pick<Journal, 'onClosingCommit'> };

/** The outboxes and inboxes of the groups that this shard leads. */
export class Outboxes implements Outbox {
  readonly #inbox: Inbox;
  readonly #outboxes: ReadonlyMap<GroupId, GroupOutbox>;
  /** Those that may have messages which have not left, because their commit was not over. */
  readonly #written = new Set<GroupOutbox>();

  constructor(parts: OutboxesParts) {
    this.#outboxes = parts.leads.add((log) => new GroupOutbox(parts, log));
    this.#inbox = new Inbox(parts);
    parts.peers.serve(DELIVER, (delivery, call) => this.#inbox.take(delivery, call));
    parts.journal.onClosingCommit = () => {
      for (const outbox of this.#written) outbox.onClosingCommit();
    };
  }

  handle<Message>(kind: OutboxKind<Message>, receive: OutboxReceiver<Message>): void {
    const { receivers } = this.#inbox;
    assert(!receivers.has(kind.name), 'a kind of message has one receiver');
    receivers.set(kind.name, receive as OutboxReceiver<unknown>); // The name tells the type.
  }

  send<Message>(
    source: GroupLog,
    target: GroupId,
    kind: OutboxKind<Message>,
    message: Message,
    onOutcome?: (outcome: OutboxOutcome) => void,
  ): void {
    const outbox = this.#outboxOf(source);
    outbox.send(target, pack([kind.name, message]), onOutcome);
    this.#written.add(outbox);
  }

  beginDraft<Message>(source: GroupLog, target: GroupId, kind: OutboxKind<Message>, draft: OutboxDraft<Message>): void {
    const outbox = this.#outboxOf(source);
    outbox.beginDraft(target, kind.name, draft);
    this.#written.add(outbox);
  }

  draftOf(source: GroupLog, target: GroupId): OutboxDraft<unknown> | null {
    return this.#outboxOf(source).draftOf(target);
  }

  finishDraft(source: GroupLog, target: GroupId): void {
    this.#outboxOf(source).finishDraft(target);
  }

  resolve<Message>(source: GroupLog, kind: OutboxKind<Message>, rebuild: (reference: unknown, target: GroupId) => Message): void {
    this.#outboxOf(source).resolve(kind.name, rebuild);
  }

  whenSettled(source: GroupLog, done: () => void): void {
    this.#outboxOf(source).whenSettled(done);
  }

  waiting<Message>(source: GroupLog, kind: OutboxKind<Message>): Message[] {
    return [...this.#outboxOf(source).undelivered()].flatMap((packed): Message[] => {
      try {
        const [name, message] = unpack(packed) as [string, Message]; // The name tells the type.
        return name === kind.name ? [message] : [];
      } catch {
        return []; // Its target reports a message that cannot be read.
      }
    });
  }

  isStalled(source: GroupLog, target?: GroupId): boolean {
    return this.#outboxOf(source).isStalled(target);
  }

  hasStalledLine(source: GroupLog): boolean {
    return this.#outboxOf(source).stalledLines > 0;
  }

  hasRoom(source: GroupLog): boolean {
    return this.#outboxOf(source).hasRoom;
  }

  bytesOf(source: GroupLog): number {
    return this.#outboxOf(source).bytes;
  }

  whenRoom(source: GroupLog, resume: () => void): void {
    this.#outboxOf(source).whenRoom(resume);
  }

  /** Sends what the groups have committed. */
  onCommitted(): void {
    for (const outbox of this.#written) if (!outbox.flush()) this.#written.delete(outbox);
  }

  /** The lead of the group ends. @returns a function that tells those who waited, to be called when the group has its new roles. */
  endLead(log: GroupLog): () => void {
    const ended = this.#outboxOf(log);
    this.#written.delete(ended);
    return () => ended.abandon();
  }

  /** Also at the start, when the receivers are ready for what an earlier process left. */
  onTick(): void {
    this.#inbox.onTick();
    for (const outbox of this.#outboxes.values()) outbox.onTick();
  }

  #outboxOf({ id }: GroupLog): GroupOutbox {
    const outbox = this.#outboxes.get(id);
    assert(outbox !== undefined, 'only the leader of a group writes to its outbox');
    return outbox;
  }
}

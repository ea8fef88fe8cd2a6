import { pack } from 'msgpackr';
import { askAll } from '../../../base/ask-all.js';
import { assert } from '../../../base/assert.js';
import type { Random } from '../../../base/random.js';
import { GENERATION_SPAN } from '../../../journal/log/generation.js';
import type { GroupId, GroupLog, StateTable } from '../../../journal/ports.js';
import type { GroupRole, Leads } from '../leadership/ports.js';
import type { GroupRequests } from '../peers/ports.js';
import { DELIVER, type Receipt } from './delivery.js';
import type { OutboxDraft, OutboxOutcome } from './ports.js';
import { isReference, packReference, unpackReference } from './references.js';

/*
  The source's side of the outbox. A row is written in the entry of its cause, and deleted some time after the target has committed its effect:

    outbox    target group . series . number [. generation, unless it is 0] -> the name of the kind and the message, packed

    numbers for one target:    ... deleted | ... delivered | ... committed | ... written

  A recovered lane may have lost messages that their target has applied, and then uses their numbers again. So the target is told each
  number plus GENERATION_SPAN for each generation: it still recognises the old messages, and takes no new one for a repetition.
*/
const TABLE = 'outbox';
/** The limit of one group. */
export const OUTBOX_BYTES_MAX: number = 16 * 1024 * 1024;
/** What a message counts beside its own bytes, for its key and its place in the table. */
const ROW_BYTES = 128;
const LINGER_TICKS = 3;
const DELIVERY_MESSAGES_MAX = 1024;
const DELIVERY_BYTES_MAX = 256 * 1024;
/** The row of a draft. It makes the log group part of the open commit, and is replaced before that is closed. */
const UNFINISHED = new Uint8Array(0);

export interface GroupOutboxParts {
  readonly leads: Leads;
  readonly peers: GroupRequests;
  readonly random: Random;
}

/** The messages for one target group. At most one delivery is under way, which keeps them in order. */
interface Line {
  readonly target: GroupId;
  readonly series: number;
  /** The generation in which new messages are written. */
  readonly generation: number;
  /** The number of the last stored message of each earlier generation. */
  readonly earlierEnds: Map<number, number>;
  deleted: number;
  delivered: number;
  committed: number;
  written: number;
  /** The message number `written` while it still grows. The open commit finishes it, unless it lingers. */
  draft: { readonly kind: string; readonly content: OutboxDraft<unknown> } | null;
  /** The undelivered messages whose rows are references, by number. */
  readonly contents: Map<number, Uint8Array>;
  /** The value of `committed` at the last tick. A message that has waited since then gets its full row. */
  committedBefore: number;
  /** The reference in the row of the draft that lingers. */
  stored: unknown;
  /** The ticks since the last draft began. */
  draftTicks: number;
  isSending: boolean;
  ticket: number;
  /** The target has refused the next message. The next tick tries again. */
  isRefused: boolean;
  isStalled: boolean;
  /** The line is stalled because the lane of its target is down. */
  isDown: boolean;
  /** Those who wait for the outcome of a message, by rising number. */
  readonly waiting: { readonly number: number; readonly done: (outcome: OutboxOutcome) => void }[];
}

export class GroupOutbox implements GroupRole {
  stalledLines = 0;
  readonly #parts: GroupOutboxParts;
  readonly #log: GroupLog;
  readonly #table: StateTable;
  readonly #lines = new Map<GroupId, Line>();
  /** The size of the messages that are not delivered yet. */
  #bytes = 0;
  #waitingForRoom: (() => void)[] = [];
  #hasEnded = false;

  /** Everything in the table is committed when a lead begins. The first tick sends it. */
  constructor(parts: GroupOutboxParts, log: GroupLog) {
    this.#parts = parts;
    this.#log = log;
    this.#table = log.table(TABLE);
    for (const [key, packed] of this.#table.entries()) {
      const [target, series, number, generation = 0] = key.split('.').map(Number);
      const line = this.#lines.get(target) ?? this.#addLine(target, series, number - 1);
      if (generation !== line.generation) line.earlierEnds.set(generation, Math.max(number, line.earlierEnds.get(generation) ?? 0));
      line.deleted = Math.min(line.deleted, number - 1);
      line.delivered = line.deleted;
      line.written = Math.max(line.written, number);
      line.committed = line.written;
      this.#bytes += packed.length + ROW_BYTES;
    }
  }

  get hasRoom(): boolean {
    return this.#bytes < OUTBOX_BYTES_MAX;
  }

  get bytes(): number {
    return this.#bytes;
  }

  resolve(kind: string, rebuild: (reference: unknown, target: GroupId) => unknown): void {
    for (const line of this.#lines.values())
      for (let number = line.delivered + 1; number <= line.committed; number += 1) {
        const row = this.#packedAt(line, number);
        const stored = isReference(row) ? unpackReference(row) : null;
        if (stored?.kind !== kind) continue;
        const packed = pack([kind, rebuild(stored.reference, line.target)]);
        this.#table.put(keyOf(line, number), packed);
        this.#bytes += packed.length - row.length;
      }
  }

  isStalled(target: GroupId | undefined): boolean {
    if (target !== undefined) return this.#lines.get(target)?.isStalled ?? false;
    // A lane that is down holds up the work for other lanes only when its messages have filled the outbox.
    for (const { isStalled, isDown } of this.#lines.values()) if (isStalled && !(isDown && this.hasRoom)) return true;
    return false;
  }

  whenSettled(done: () => void): void {
    const busy = [...this.#lines.values()].filter((line) => (line.isStalled ? line.committed : line.delivered) < line.written);
    askAll(busy, (line, settle) => line.waiting.push({ number: line.written, done: settle }), done);
  }

  *undelivered(): Generator<Uint8Array> {
    for (const line of this.#lines.values()) this.#finishDraft(line);
    for (const line of this.#lines.values())
      for (let number = line.delivered + 1; number <= line.written; number += 1) yield this.#packedAt(line, number);
  }

  whenRoom(resume: () => void): void {
    this.#waitingForRoom.push(resume);
  }

  send(target: GroupId, packed: Uint8Array, onOutcome: ((outcome: OutboxOutcome) => void) | undefined): void {
    this.#awaitCommit(this.#write(target, packed, onOutcome));
  }

  beginDraft(target: GroupId, kind: string, content: OutboxDraft<unknown>): void {
    const line = this.#write(target, UNFINISHED, (outcome) => content.onOutcome(outcome));
    line.draft = { kind, content };
    line.stored = null;
    line.draftTicks = 0;
    if (!content.lingers) this.#awaitCommit(line);
  }

  draftOf(target: GroupId): OutboxDraft<unknown> | null {
    return this.#lines.get(target)?.draft?.content ?? null;
  }

  finishDraft(target: GroupId): void {
    this.#finishDraft(this.#lineTo(target));
  }

  /** Brings the row of each draft up to date, so that it commits together with its causes. */
  onClosingCommit(): void {
    for (const line of this.#lines.values()) {
      const { draft } = line;
      if (draft?.content.lingers !== true) this.#finishDraft(line);
      else if (draft.content.reference() !== line.stored) {
        line.stored = draft.content.reference();
        this.#replaceRow(line, line.written, packReference(draft.kind, line.stored));
      }
    }
  }

  /** Sends what is committed, so that all messages of a commit leave together. @returns whether some are not committed yet. */
  flush(): boolean {
    for (const line of this.#lines.values()) {
      if (line.isStalled) tell(line, line.committed, 'stalled');
      this.#deliver(line);
    }
    for (const line of this.#lines.values()) if (line.committed < line.written) return true;
    return false;
  }

  /** Delivered rows are deleted here and not at once, because each deletion would otherwise cost a flush of its own. */
  onTick(): void {
    for (const line of this.#lines.values()) {
      for (; line.deleted < line.delivered; line.deleted += 1) this.#table.delete(keyOf(line, line.deleted + 1));
      line.draftTicks += 1;
      if (line.draft?.content.lingers === true && line.draftTicks >= LINGER_TICKS) this.#finishDraft(line);
      this.#storeWaiting(line);
      line.isRefused = false;
      this.#deliver(line);
    }
    this.#offerRoom();
  }

  end(): void {
    this.#hasEnded = true;
    for (const line of this.#lines.values()) line.draft = null;
    for (const line of this.#lines.values()) if (line.isSending) this.#parts.peers.forget(line.ticket);
  }

  /** Tells those who waited that the lead has ended. They may send again, so the next lead must have begun. */
  abandon(): void {
    for (const { waiting } of this.#lines.values()) for (const { done } of waiting.splice(0)) done('lost');
    for (const resume of this.#waitingForRoom) resume();
  }

  #write(target: GroupId, packed: Uint8Array, onOutcome: ((outcome: OutboxOutcome) => void) | undefined): Line {
    assert(!this.#hasEnded, 'a message is written while the group has a lead');
    const line = this.#lineTo(target);
    this.#finishDraft(line);
    line.written += 1;
    this.#table.put(keyOf(line, line.written), packed);
    this.#bytes += packed.length + ROW_BYTES;
    if (onOutcome !== undefined) line.waiting.push({ number: line.written, done: onOutcome });
    return line;
  }

  /** Lets the last message of the line leave after the open commit. */
  #awaitCommit(line: Line): void {
    const number = line.written;
    const onCommitted = (): void => {
      assert(line.draft === null || number < line.written, 'a draft is finished before its commit');
      line.committed = number;
    };
    this.#parts.leads.whenCommitted(this.#log, onCommitted, () => {}); // After a loss `abandon` tells the outcome.
  }

  #finishDraft(line: Line): void {
    if (line.draft === null) return;
    const { kind, content } = line.draft;
    const packed = pack([kind, content.finish()]);
    const reference = content.reference();
    line.draft = null;
    if (!this.#replaceRow(line, line.written, reference === null ? packed : packReference(kind, reference))) return;
    if (reference !== null) line.contents.set(line.written, packed);
    this.#bytes += packed.length;
    if (content.lingers) this.#awaitCommit(line);
  }

  /** @returns false if the row is gone, because the log group has dropped its open entry while the shard was closing. */
  #replaceRow(line: Line, number: number, row: Uint8Array): boolean {
    const key = keyOf(line, number);
    if (this.#table.get(key) === undefined) return false;
    this.#table.put(key, row);
    return true;
  }

  /** Retention may remove the records of a reference, so a message that has to wait is stored in full. */
  #storeWaiting(line: Line): void {
    for (const [number, packed] of line.contents) {
      if (number > line.committedBefore) break;
      this.#replaceRow(line, number, packed);
      line.contents.delete(number);
    }
    line.committedBefore = line.committed;
  }

  #lineTo(target: GroupId): Line {
    const { random } = this.#parts;
    return this.#lines.get(target) ?? this.#addLine(target, random.nextU32() * 2 ** 16 + (random.nextU32() >>> 16), 0);
  }

  #addLine(target: GroupId, series: number, last: number): Line {
    const line: Line = {
      target,
      series,
      generation: this.#log.generation,
      earlierEnds: new Map(),
      deleted: last,
      delivered: last,
      committed: last,
      written: last,
      draft: null,
      contents: new Map(),
      committedBefore: last,
      stored: null,
      draftTicks: 0,
      isSending: false,
      ticket: 0,
      isRefused: false,
      isStalled: false,
      isDown: false,
      waiting: [],
    };
    this.#lines.set(target, line);
    return line;
  }

  #deliver(line: Line): void {
    if (line.isSending || line.isRefused || line.delivered === line.committed) return;
    const first = line.delivered + 1;
    const generation = generationOf(line, first);
    const skipped = generation * GENERATION_SPAN;
    const last = Math.min(line.earlierEnds.get(generation) ?? line.committed, line.delivered + DELIVERY_MESSAGES_MAX);
    const messages: Uint8Array[] = [];
    for (let number = first, bytes = 0; number <= last && bytes < DELIVERY_BYTES_MAX; number += 1) {
      const packed = this.#packedAt(line, number);
      if (isReference(packed)) break;
      messages.push(packed);
      bytes += packed.length;
    }
    if (messages.length === 0) return;
    line.isSending = true;
    const delivery = { source: this.#log.id, series: line.series, first: first + skipped, messages };
    line.ticket = this.#parts.peers.ask(DELIVER, line.target, delivery, (receipt) => this.#onReceipt(line, generation, receipt));
  }

  #onReceipt(line: Line, generation: number, answer: Receipt | null): void {
    const receipt = answer ?? { applied: 0, isStalled: true };
    const applied = Math.min(receipt.applied - generation * GENERATION_SPAN, line.earlierEnds.get(generation) ?? line.committed);
    line.isDown = answer === null;
    line.isSending = false;
    this.stalledLines += Number(receipt.isStalled) - Number(line.isStalled);
    line.isStalled = receipt.isStalled;
    line.isRefused = receipt.isStalled || applied <= line.delivered;
    while (line.delivered < applied) {
      line.delivered += 1;
      this.#bytes -= this.#packedAt(line, line.delivered).length + ROW_BYTES;
      line.contents.delete(line.delivered);
    }
    tell(line, line.delivered, 'delivered');
    if (line.isStalled) tell(line, line.committed, 'stalled');
    this.#deliver(line);
    this.#offerRoom();
  }

  #offerRoom(): void {
    if (this.#waitingForRoom.length === 0 || !this.hasRoom) return;
    const waiting = this.#waitingForRoom;
    this.#waitingForRoom = [];
    for (const resume of waiting) resume();
  }

  /** A row is missing only if its segment was damaged. The target then reports an unreadable message and goes on. */
  #packedAt(line: Line, number: number): Uint8Array {
    return line.contents.get(number) ?? this.#table.get(keyOf(line, number)) ?? new Uint8Array(0);
  }
}

function tell({ waiting }: Line, upTo: number, outcome: OutboxOutcome): void {
  let count = 0;
  while (count < waiting.length && waiting[count].number <= upTo) count += 1;
  for (const { done } of waiting.splice(0, count)) done(outcome);
}

function generationOf({ generation, earlierEnds }: Line, number: number): number {
  if (earlierEnds.size === 0) return generation;
  let earliest = generation;
  for (const [earlier, end] of earlierEnds) if (number <= end) earliest = Math.min(earliest, earlier);
  return earliest;
}

function keyOf(line: Line, number: number): string {
  const key = `${line.target}.${line.series}.${number}`;
  const generation = generationOf(line, number);
  return generation === 0 ? key : `${key}.${generation}`;
}

import { randomBytes } from 'node:crypto';
import type { MemoryChange } from '../../broker/queues/connectors/ports.js';
import { type Refusal, Refused, type Row, type SinkWriter, type TargetPosition } from '../ports.js';
import { type Collected, type Item, isRetried } from './collector.js';
import type { Offsets, PendingBatch, Progress } from './progress.js';
import type { RefusalStreak } from './refusal-streak.js';

/** The text of a position in a target, as JSON. It is part of the data format. */
interface PositionText {
  readonly batch: string;
  readonly resets: number;
  readonly offsets: Offsets;
}

/** A server may name only its first refused row. After so many such answers a batch is halved, so that it is not sent once for each. */
const NAMED_ROUNDS_MAX = 2;

/** A batch whose write has failed with an error that blames no record. */
export interface FailedBatch {
  readonly name: string;
  readonly reason: string;
}

export interface DeliveryParts {
  readonly progress: Progress;
  readonly write: SinkWriter['write'];
  /** See `SinkWriter.dropsExpired`. */
  readonly dropsExpired?: boolean | undefined;
  readonly streak: RefusalStreak;
  readonly refusalsMax: number;
  /** The batch that ended the previous attempt. */
  readonly failed: FailedBatch | null;
  readonly redact: (text: string) => string;
}

/** Compares the position that a target has with the stored one. See README.md for the cases. */
export function takeTargetPosition(progress: Progress, position: TargetPosition | null): void {
  const { state } = progress;
  if (position !== null) {
    const { batch, resets, offsets } = JSON.parse(position.text) as PositionText;
    if (batch === state.pending?.name) progress.complete(state.pending);
    else if (position.version < state.version && resets === state.resets) {
      for (const [key, first] of Object.entries(state.firsts)) state.offsets[key] = Math.min(state.offsets[key], offsets[key] ?? first);
      state.pending = null;
      state.finishedMs = null;
    }
  }
  state.version = position?.version ?? 0;
}

/** Writes batches, and finds the records that the target refuses. */
export class BatchDelivery {
  readonly #parts: DeliveryParts;
  #namedAtMs = 0;

  constructor(parts: DeliveryParts) {
    this.#parts = parts;
  }

  /** When it resolves, every item is written or has a dead letter. @param name that of the pending batch, if this repeats it. */
  async deliver({ items, ends }: Pick<Collected, 'items' | 'ends'>, name: string | null): Promise<void> {
    const { progress, failed } = this.#parts;
    const refused = new Set(progress.state.refused.map(([key, offset]) => `${key} ${offset}`));
    for (const item of items) {
      if (refused.size > 0 && refused.has(`${item.cursor.key} ${item.offset}`)) item.rows = [];
      else if (item.fault !== null) this.#refuse(item, item.fault);
    }
    if (progress.state.isSkipping && failed?.name === name) await this.#skipWithin(items, ends, failed.reason);
    else await this.#deliverPart(items, ends, name, 0);
    if (progress.hasRecords) await progress.save();
  }

  /** One step of `sink skip`. A half that fails ends the attempt and stays pending, so the next attempt halves it again. */
  async #skipWithin(items: readonly Item[], ends: Offsets, reason: string): Promise<void> {
    const suspects = items.filter(hasRows);
    if (suspects.length > 1) return await this.#deliverHalves(items, ends, 0);
    for (const item of suspects) this.#refuse(item, `skipped by an operator: ${reason}`);
    this.#parts.progress.state.isSkipping = false;
    await this.#deliverPart(items, ends, null, 0);
  }

  async #deliverPart(items: readonly Item[], ends: Offsets, name: string | null, round: number): Promise<void> {
    const refused = await this.#write(items, ends, name ?? this.#newName());
    if (refused === null) return;
    const isAlone = items.filter(hasRows).length === 1;
    const refusals = isAlone && refused.refusals.length === 0 ? [{ row: 0, reason: refused.message }] : refused.refusals;
    const count = this.#refuseRows(items, refusals);
    const rest = items.filter(hasRows);
    if (count > 0 && (round < NAMED_ROUNDS_MAX || rest.length < 2)) return await this.#deliverPart(items, ends, null, round + 1);
    await this.#deliverHalves(items, ends, round);
  }

  async #deliverHalves(items: readonly Item[], ends: Offsets, round: number): Promise<void> {
    const rest = items.filter(hasRows);
    const first = items.slice(0, items.indexOf(rest[rest.length >> 1]));
    await this.#deliverPart(first, endsOf(first), null, round);
    await this.#deliverPart(items.slice(first.length), ends, null, round);
  }

  /** @returns null if the position has moved behind the items. */
  async #write(items: readonly Item[], ends: Offsets, name: string): Promise<Refused | null> {
    const { progress, write, streak, dropsExpired } = this.#parts;
    const { state } = progress;
    const expired = dropsExpired === true ? dropExpired(items) : 0;
    const rows: Row[] = [];
    const memory: MemoryChange[] = [];
    for (const item of items) {
      for (const row of item.rows) rows.push(row);
      for (const change of item.memory) memory.push(change);
    }
    const pending: PendingBatch = { name, ends, records: items.length, rows: rows.length, memory, ...(expired > 0 && { expired }) };
    let leftOut: readonly Refusal[] = [];
    if (rows.length > 0) {
      const isRepeat = state.pending?.name === name;
      state.pending = pending;
      await progress.save();
      const text = JSON.stringify({ batch: name, resets: state.resets, offsets: { ...state.offsets, ...ends } } satisfies PositionText);
      try {
        leftOut = await write({ name, isRepeat, rows, expectedVersion: state.version, position: { version: state.version + 1, text } });
      } catch (error) {
        if (error instanceof Refused) return error;
        throw error;
      }
      this.#refuseRows(items, leftOut);
      if (leftOut.length < rows.length) streak.end();
      state.version += 1;
    }
    progress.complete({ ...pending, rows: rows.length - leftOut.length });
    return null;
  }

  /** @returns the number of records that the rows belong to. */
  #refuseRows(items: readonly Item[], refusals: readonly Refusal[]): number {
    if (refusals.length === 0) return 0;
    const owners = items.flatMap((item) => item.rows.map(() => item));
    const reasons = new Map(refusals.map(({ row, reason }) => [owners[row], reason]));
    const { streak, refusalsMax } = this.#parts;
    // A retried dead letter that fails again says nothing about the table.
    const fresh = [...reasons.keys()].filter((item) => !isRetried(item)).map(({ record }) => record);
    if (fresh.length > 0) streak.add(fresh, refusals[0].reason, owners.every((item) => reasons.has(item)) ? refusalsMax : 0);
    for (const [item, reason] of reasons) this.#refuse(item, reason);
    return reasons.size;
  }

  #refuse(item: Item, reason: string): void {
    const { progress, redact } = this.#parts;
    progress.addDeadLetter(item.record, redact(reason));
    progress.state.refused.push([item.cursor.key, item.offset]);
    item.rows = [];
  }

  #newName(): string {
    this.#namedAtMs = Math.max(Date.now(), this.#namedAtMs + 1);
    return `${new Date(this.#namedAtMs).toISOString().replace(/[-:.]/g, '')}-${randomBytes(8).toString('hex')}`;
  }
}

/** The offsets after the items. */
export function endsOf(items: readonly Item[]): Offsets {
  return Object.fromEntries(items.map(({ cursor, offset }) => [cursor.key, offset + 1]));
}

/** Takes the rows of expired records away. @returns the number of such records, including those that an earlier call has found. */
function dropExpired(items: readonly Item[]): number {
  const nowMs = Date.now();
  let count = 0;
  for (const item of items) {
    const { expiresAtMs } = item.record;
    if (expiresAtMs > 0 && expiresAtMs <= nowMs && hasRows(item)) {
      item.rows = [];
      item.isExpired = true;
    }
    if (item.isExpired === true) count += 1;
  }
  return count;
}

function hasRows({ rows }: Item): boolean {
  return rows.length > 0;
}

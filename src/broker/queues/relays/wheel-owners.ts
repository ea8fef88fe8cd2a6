import type { GroupLog, StateTable, StreamId } from '../../../journal/ports.js';
import type { ShardCore } from '../../core/shard-core.js';
import { isTurnSpent } from '../../core/turn-budget.js';
import type { HeldBytes } from '../../topics/gate/ports.js';
import { decodeJson, encodeJson } from '../queue-rows.js';
import type { GroupLines } from './group-lines.js';

/*
  The owner of a delayed message is the stream whose deletion makes the message useless: its RocketMQ topic, or the catch-all stream of its
  vhost. A table has a row for each owner with messages in the wheel:

    <stream id>    [tenant, bytes], JSON. 0 bytes: the owner is deleted, and its bytes no longer count to the tenant's quota

  The journal does not store what was discarded. So the row of a deleted owner stays, and each lead sweeps the wheel again, until a sweep
  finds nothing.
*/
type Row = readonly [tenant: string | number, bytes: number];

const CHECK_TICKS = 20;
const SWEEP_PAGES_OF_TICK = 8;

export interface WheelOwnersParts {
  readonly context: Pick<ShardCore, 'clock' | 'nowMs' | 'leadership'>;
  readonly log: GroupLog;
  readonly table: string;
  readonly wheel: GroupLines;
  readonly held: HeldBytes;
  /** Returns null for an entry that has to stay until it is due. */
  readOwner(bytes: Uint8Array): StreamId | null;
  isDeleted(owner: StreamId): boolean;
}

/** Counts the messages of a timing wheel to their tenants, and frees those of deleted owners before they are due. It lasts for one lead. */
export class WheelOwners {
  readonly #parts: WheelOwnersParts;
  readonly #table: StateTable;
  /** The deleted owners that this lead has found. */
  readonly #deleted = new Set<StreamId>();
  #sweep: Iterator<void> | 'committing' | null = null;
  #ticks = 0;

  constructor(parts: WheelOwnersParts) {
    this.#parts = parts;
    this.#table = parts.log.table(parts.table);
  }

  /** Puts a message into the wheel, unless its owner is deleted. */
  hold(owner: StreamId, tenant: string | number, dueMs: number, bytes: Uint8Array): void {
    const { wheel, held, log } = this.#parts;
    const before = this.#bytesOf(owner);
    if (before === 0 || this.#deleted.has(owner)) return;
    wheel.hold(dueMs, bytes);
    held.add(log, tenant, bytes.length, dueMs);
    this.#put(owner, [tenant, (before ?? 0) + bytes.length]);
  }

  /** A message has left the wheel because it is due. */
  onReleased(owner: StreamId, tenant: string | number, length: number): void {
    const before = this.#bytesOf(owner);
    if (before === 0) return;
    this.#parts.held.remove(this.#parts.log, tenant, length);
    if (before === null) return;
    if (before > length) this.#put(owner, [tenant, before - length]);
    else this.#table.delete(String(owner));
  }

  onTick(): void {
    const sweep = this.#sweep;
    this.#ticks += 1;
    if (sweep === null && this.#table.size > 0 && this.#ticks % CHECK_TICKS === 0) this.#findDeleted();
    if (sweep === null || sweep === 'committing') return;
    for (let pages = 0; pages < SWEEP_PAGES_OF_TICK && this.#sweep !== null; pages += 1) {
      if (sweep.next().done === true) this.#sweep = null;
      if (isTurnSpent(this.#parts.context)) return;
    }
  }

  #findDeleted(): void {
    const { context, log, held, wheel, isDeleted } = this.#parts;
    const rows = [...this.#table.entries()].filter(([key]) => !this.#deleted.has(Number(key)) && isDeleted(Number(key)));
    if (rows.length === 0) return;
    for (const [key, row] of rows) {
      const [tenant, bytes] = decodeJson<Row>(row);
      held.remove(log, tenant, bytes);
      this.#put(Number(key), [tenant, 0]);
      this.#deleted.add(Number(key));
    }
    wheel.isUnwanted = (bytes) => this.#deletedOwnerOf(bytes) !== null;
    this.#sweep = 'committing';
    // The sweep reads only committed messages.
    const begin = (): void => {
      this.#sweep = this.#sweepWheel();
    };
    context.leadership.whenCommitted(log, begin, () => {});
  }

  *#sweepWheel(): Generator<void> {
    const absent = new Set(this.#deleted);
    yield* this.#parts.wheel.sweep((bytes) => {
      const owner = this.#deletedOwnerOf(bytes);
      if (owner !== null) absent.delete(owner);
      return owner !== null;
    });
    for (const owner of absent) {
      this.#table.delete(String(owner));
      this.#deleted.delete(owner);
    }
  }

  #deletedOwnerOf(bytes: Uint8Array): StreamId | null {
    if (this.#deleted.size === 0) return null;
    try {
      const owner = this.#parts.readOwner(bytes);
      return owner !== null && this.#deleted.has(owner) ? owner : null;
    } catch {
      return null; // An unreadable message is reported when it is due.
    }
  }

  #bytesOf(owner: StreamId): number | null {
    const row = this.#table.get(String(owner));
    return row === undefined ? null : decodeJson<Row>(row)[1];
  }

  #put(owner: StreamId, row: Row): void {
    this.#table.put(String(owner), encodeJson(row));
  }
}

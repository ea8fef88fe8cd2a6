import type { GroupId, GroupLog } from '../../../journal/ports.js';
import { IdlePart } from './idle-part.js';
import type { QueuePosition } from './ports.js';
import { QueuePart } from './queue-part.js';

/** The parts of one queue in the log groups of this shard. A part is open while it has messages, and otherwise idle. */
export class QueueParts {
  /** No log group is in both maps. */
  readonly #open = new Map<GroupId, QueuePart>();
  readonly #idle = new Map<GroupId, IdlePart>();

  get size(): number {
    return this.#open.size + this.#idle.size;
  }

  get logs(): GroupLog[] {
    return [...this.#open.values(), ...this.#idle.values()].map(({ log }) => log);
  }

  has(group: GroupId): boolean {
    return this.#open.has(group) || this.#idle.has(group);
  }

  set(part: QueuePart | IdlePart): void {
    this.delete(part.log.id);
    if (part instanceof IdlePart) this.#idle.set(part.log.id, part);
    else this.#open.set(part.log.id, part);
  }

  /** Forgets a part, and leaves its rows. @returns whether there was one. */
  delete(group: GroupId): boolean {
    return this.#open.delete(group) || this.#idle.delete(group);
  }

  /** Returns the part of the log group, and opens it if it is idle. */
  open(group: GroupId): QueuePart | undefined {
    const open = this.#open.get(group);
    if (open !== undefined) return open;
    const idle = this.#idle.get(group);
    if (idle === undefined) return undefined;
    const part = QueuePart.open(idle);
    this.set(part);
    return part;
  }

  findOpen(group: GroupId): QueuePart | undefined {
    return this.#open.get(group);
  }

  /** Only these parts have records in flight, offers or unwritten changes. Use `withRecords` for the records that wait. */
  allOpen(): IterableIterator<QueuePart> {
    return this.#open.values();
  }

  /** Opens the idle parts whose indexes have got records, and returns all open parts. */
  withRecords(): QueuePart[] {
    for (const idle of this.#idle.values()) if (idle.hasRecords) this.open(idle.log.id);
    return [...this.#open.values()];
  }

  /** Makes the parts idle that have had no messages for some time. */
  closeUnused(nowMs: number): void {
    for (const part of this.#open.values()) {
      const idle = part.maybeClose(nowMs);
      if (idle !== null) this.set(idle);
    }
  }

  *positions(): Iterable<QueuePosition> {
    // The caller may pause between positions, while parts move from one map to the other.
    yield* [...this.#open.values(), ...this.#idle.values()];
  }

  /** Deletes all parts with their rows. */
  removeAll(): void {
    for (const part of [...this.#open.values(), ...this.#idle.values()]) part.remove();
    this.#open.clear();
    this.#idle.clear();
  }
}

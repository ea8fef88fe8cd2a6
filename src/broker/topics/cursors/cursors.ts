import type { GroupId, Sequence } from '../../../journal/ports.js';
import { GroupCursor } from './group-cursor.js';

const NO_CURSORS: ReadonlyMap<GroupId, GroupCursor> = new Map();

/**
 * Where a session is in each of its log groups. A wildcard makes a session read all groups of a stream, but a device gets its messages from
 * few of them. So a group *rests*, as a bare position, until the session takes a record from it or has to pull from it.
 */
export class Cursors {
  #open: Map<GroupId, GroupCursor> | null = null;
  /** See `restingValueOf`. */
  readonly #resting = new Map<GroupId, number>();
  /** The number of resting groups that are not live. */
  #restingBehind = 0;

  has(group: GroupId): boolean {
    return this.#resting.has(group) || this.#open?.has(group) === true;
  }

  groups(): GroupId[] {
    return [...this.open.keys(), ...this.#resting.keys()];
  }

  floorOf(group: GroupId): Sequence | undefined {
    const value = this.#resting.get(group);
    return value === undefined ? this.#open?.get(group)?.floor : positionOf(value);
  }

  /** Returns the cursor of a group, which rests no longer. */
  get(group: GroupId): GroupCursor | undefined {
    const cursor = this.#open?.get(group);
    if (cursor !== undefined) return cursor;
    const value = this.#resting.get(group);
    return value === undefined ? undefined : this.#wake(group, value);
  }

  /** Like `get`. A group that the session has not read begins at `next`. */
  at(group: GroupId, next: Sequence): GroupCursor {
    return this.get(group) ?? this.#add(new GroupCursor(group, next));
  }

  /** Adds a resting group, unless the session reads it already. */
  begin(group: GroupId, next: Sequence, isLive: boolean): void {
    if (this.has(group)) return;
    this.#resting.set(group, restingValueOf(next, isLive));
    if (!isLive) this.#restingBehind += 1;
  }

  delete(group: GroupId): void {
    this.get(group);
    this.#open?.delete(group);
  }

  /** The groups that do not rest. */
  get open(): ReadonlyMap<GroupId, GroupCursor> {
    return this.#open ?? NO_CURSORS;
  }

  restingPositions(): [GroupId, Sequence][] {
    const positions: [GroupId, Sequence][] = [];
    for (const [group, value] of this.#resting) positions.push([group, positionOf(value)]);
    return positions;
  }

  /** The groups that are not live, each with the next sequence to read. */
  behind(): [GroupId, Sequence][] {
    const positions: [GroupId, Sequence][] = [];
    for (const { group, next, isLive } of this.open.values()) if (!isLive) positions.push([group, next]);
    for (const [group, value] of this.#resting) if (!isLiveValue(value)) positions.push([group, positionOf(value)]);
    return positions;
  }

  /** The cursors that take part in pulls and merges. All other groups rest and are live. */
  active(): Iterable<GroupCursor> {
    if (this.#restingBehind > 0) for (const [group, value] of this.#resting) if (!isLiveValue(value)) this.#wake(group, value);
    return this.open.values();
  }

  /** Returns a cursor for each group, to look at. Those of resting groups are copies. */
  views(): GroupCursor[] {
    return [...this.open.values(), ...Array.from(this.#resting, ([group, value]) => cursorOf(group, value))];
  }

  /** The group has nothing for the session, and pushes the records that follow. It is ignored if it rests no longer. */
  noteEmpty(group: GroupId): void {
    const value = this.#resting.get(group);
    if (value === undefined || isLiveValue(value)) return;
    this.#resting.set(group, restingValueOf(positionOf(value), true));
    this.#restingBehind -= 1;
  }

  /** No group is live any more, and what was read and not taken is read again. */
  goBehind(): void {
    for (const cursor of this.open.values()) {
      cursor.isLive = false;
      cursor.forgetArrivals();
    }
    if (this.#restingBehind === this.#resting.size) return;
    for (const [group, value] of this.#resting) this.#resting.set(group, restingValueOf(positionOf(value), false));
    this.#restingBehind = this.#resting.size;
  }

  #wake(group: GroupId, value: number): GroupCursor {
    this.#resting.delete(group);
    if (!isLiveValue(value)) this.#restingBehind -= 1;
    return this.#add(cursorOf(group, value));
  }

  #add(cursor: GroupCursor): GroupCursor {
    this.#open ??= new Map();
    this.#open.set(cursor.group, cursor);
    return cursor;
  }
}

/** A resting group is one number, so that it takes no object: its position if it is live, and otherwise a negative one. */
function restingValueOf(position: Sequence, isLive: boolean): number {
  return isLive ? position : -1 - position;
}

function positionOf(value: number): Sequence {
  return isLiveValue(value) ? value : -1 - value;
}

function isLiveValue(value: number): boolean {
  return value >= 0;
}

function cursorOf(group: GroupId, value: number): GroupCursor {
  const cursor = new GroupCursor(group, positionOf(value));
  cursor.isLive = isLiveValue(value);
  return cursor;
}

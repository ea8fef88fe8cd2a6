import {
  type SegmentEntry,
  type SegmentId,
  type SegmentListing,
  type StateTableStore,
  StoreError,
  type TableChange,
} from '../../storage/ports.js';
import { type FooterRow, groupOfFooter } from '../keeper.js';
import { checkEntry } from '../log/entry.js';
import type { Lane } from '../log/lane.js';
import { ForeignLinks } from '../log/value-links.js';
import type { GroupId } from '../ports.js';
import { readFooters, roomOf } from '../replication/fill-source.js';
import type { Operation } from '../replication/operation.js';
import { agreesWith, type HeldSegment, runOf } from './held-segment.js';

/** The shard serves no client while it reads one part. */
const PART_BYTES = 128 * 1024;
const FIRST_KEY = new Uint8Array(1);
/** The table has no such row, so deleting it changes nothing. */
const BARRIER_KEY = Buffer.from('snapshot');

/** The rows of a page agree in this many bytes of their keys, so a page has up to 256 rows of a checkpoint. */
const PAGE_KEY_BYTES = 7;

/** `keep` takes the place of `create` if the backup already has the segment, or its beginning. */
export type SnapshotStep = Operation | { readonly kind: 'keep'; readonly segment: SegmentId };

/** A lane as a crash would leave it if the commits that are under way completed, and no later one did. Its table must be pinned and idle. */
export class LaneSnapshot {
  readonly segments: readonly SegmentListing[];
  /** The number of damaged segments that the lane had set aside. */
  readonly quarantined: number;
  readonly #lane: Lane;
  readonly #lastIndexes: ReadonlyMap<GroupId, number>;
  readonly #commitsLost: number;
  readonly #held: ReadonlyMap<SegmentId, HeldSegment>;
  readonly #groupCount: number;

  /** @param groupCount the number of log groups in all lanes. */
  constructor(lane: Lane, held: readonly HeldSegment[], groupCount: number) {
    this.#held = new Map(held.map((segment) => [segment.id, segment]));
    this.#groupCount = groupCount;
    const listed = lane.store.list();
    this.segments = listed
      .filter(({ isQuarantined }) => !isQuarantined)
      .map((listing) => ({ ...listing, isSealed: listing.isSealed && lane.isSealed(listing.id) }));
    this.quarantined = listed.length - this.segments.length;
    this.#lane = lane;
    this.#lastIndexes = new Map(lane.groups.map(({ id, nextIndex }) => [id, nextIndex - 1]));
    this.#commitsLost = lane.commitsLost;
    for (const { id } of this.segments) lane.pins.segments.add(id);
  }

  /** An estimate of the bytes that the backup does not hold yet. */
  get newBytes(): number {
    return this.segments.reduce((sum, { id, bytes }) => {
      const held = this.#held.get(id);
      return held?.state === 'sealed' ? sum : sum + Math.max(0, bytes - (held?.bytes ?? 0));
    }, 0);
  }

  /**
   * The steps that build the lane from the held segments. Each pin is released as soon as its data is read.
   * Call it when the commits of the snapshot have ended. @throws StoreError.
   * @param ensureOpen throws if the snapshot was given up while it waited.
   */
  async *operations(ensureOpen: () => void): AsyncGenerator<SnapshotStep> {
    const { store, pins, commitsLost } = this.#lane;
    // Later entries take the indexes of a commit that was refused.
    if (commitsLost !== this.#commitsLost) throw new StoreError('disk-full', 'the disk refused a commit');
    if (store.isReplicated === true) await this.#waitForOwnCopy();
    ensureOpen();
    for (let from: Uint8Array = FIRST_KEY; ;) {
      const changes = readPage(store.table, from);
      if (changes.length === 0) break;
      from = Uint8Array.of(...changes[changes.length - 1].key, 0);
      yield { kind: 'table', changes };
    }
    pins.isTablePinned = false;
    for (const { id, isSealed } of this.segments) {
      const held = this.#usableCopyOf(id, isSealed);
      yield { kind: held === null ? 'create' : 'keep', segment: id };
      if (held?.state !== 'sealed') {
        yield* this.#entriesOf(id, held, ensureOpen);
        if (isSealed) yield { kind: 'seal', segment: id, footers: this.#footersOf(id) };
      }
      pins.segments.delete(id);
    }
  }

  /** @returns null if the segment must be copied from its beginning. */
  #usableCopyOf(id: SegmentId, isSealed: boolean): HeldSegment | null {
    const held = this.#held.get(id);
    if (held === undefined || (held.state === 'sealed' && !isSealed)) return null;
    const segment = this.#lane.segments.reader(id);
    for (const [group, lastIndex] of this.#lastIndexes)
      if ((runOf(held, group)?.last[0] ?? 0) > lastIndex || !agreesWith(segment, held, group)) return null;
    // The shared values in entries of other lanes are copied last, and only a reader of all own entries knows which are needed.
    if (held.state === 'partial')
      for (let group = 0; group < this.#groupCount; group += 1)
        if (!this.#lastIndexes.has(group) && segment.lastIndexOf(group) > 0) return null;
    return held;
  }

  /** A segment from before a split also has the footers of other lanes, whose entries are left out. */
  #footersOf(segment: SegmentId): FooterRow[] {
    return readFooters(this.#lane.segments.reader(segment)).filter(([key]) => this.#lastIndexes.has(groupOfFooter(key)));
  }

  /** A change of the table is answered when this node's copy has all earlier entries. It also proves that the node still led the lane. */
  #waitForOwnCopy(): Promise<void> {
    return new Promise((resolve, reject) =>
      this.#lane.store.table.apply([{ key: BARRIER_KEY, value: null }], (error) => (error === null ? resolve() : reject(error))),
    );
  }

  async *#entriesOf(segment: SegmentId, held: HeldSegment | null, ensureOpen: () => void): AsyncGenerator<Operation> {
    const links = new ForeignLinks((group) => this.#lastIndexes.has(group));
    for (const [group, lastIndex] of this.#lastIndexes) {
      const heldIndex = held === null ? 0 : (runOf(held, group)?.last[0] ?? 0);
      for (let entries = this.#read(segment, group, heldIndex + 1, lastIndex); entries.length > 0;) {
        links.add(entries);
        yield { kind: 'append', segment, entries };
        const next = entries[entries.length - 1].index + 1;
        if (next > lastIndex) break;
        // The next part probably has as many entries. Another thread waits for the disk instead of the shard.
        const places = entries.map((_, at) => ({ segment, group, index: next + at }));
        await this.#lane.segments.prefetch(() => places);
        ensureOpen();
        entries = this.#read(segment, group, next, lastIndex);
      }
    }
    for (const { group, index } of links.sorted()) {
      await this.#lane.segments.prefetch(() => [{ segment, group, index }]);
      ensureOpen();
      const entries = this.#read(segment, group, index, index);
      if (entries.length > 0) yield { kind: 'append', segment, entries };
    }
  }

  #read(segment: SegmentId, group: GroupId, fromIndex: number, lastIndex: number): SegmentEntry[] {
    const { segments } = this.#lane;
    const entries: SegmentEntry[] = [];
    const hasRoomAfter = roomOf(PART_BYTES);
    const take = (entryGroup: GroupId, index: number, bytes: Uint8Array): boolean => {
      if (entryGroup !== group || index > lastIndex) return false;
      entries.push({ group, index, bytes: Buffer.from(bytes) });
      return hasRoomAfter(bytes.length);
    };
    segments.reader(segment).scan(take, group, fromIndex);
    for (const { index, bytes } of entries) {
      const problem = checkEntry(bytes, group, index);
      if (problem === null) continue;
      segments.report(segment, group, index, problem);
      throw new StoreError('corrupt', `entry ${index} of log group ${group} in segment ${segment} is damaged: ${problem}`);
    }
    return entries;
  }
}

/** Pages end at fixed keys, so a changed row leaves the other pages as an earlier backup has them. @throws StoreError. */
function readPage(table: StateTableStore, from: Uint8Array): TableChange[] {
  const rows: TableChange[] = [];
  const hasRoomAfter = roomOf(PART_BYTES);
  const take = (key: Uint8Array, value: Uint8Array): boolean => {
    if (rows.length > 0 && Buffer.compare(rows[0].key.subarray(0, PAGE_KEY_BYTES), key.subarray(0, PAGE_KEY_BYTES)) !== 0) return false;
    rows.push({ key: new Uint8Array(key), value: new Uint8Array(value) });
    return hasRoomAfter(value.length);
  };
  table.scan(new Uint8Array(0), take, from);
  return rows;
}

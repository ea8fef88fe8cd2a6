import { decodeMark } from '../../raft/driver/snapshot-mark.js';
import type { ConfigurationState, LogIndex } from '../../raft/messages.js';
import type { SegmentEntry, SegmentId, TableChange } from '../../storage/ports.js';
import { WireViolation } from '../../wire/violation.js';
import { groupOfFooter } from '../keeper.js';
import { ForeignLinks } from '../log/value-links.js';
import { isInLane } from '../placement.js';
import { isIntact } from './checked-bytes.js';
import { GapError, isInGap } from './gaps.js';
import type { LaneCopy } from './lane-copy.js';
import type { LogMark } from './log-record.js';
import { decodeOperation, type Operation } from './operation.js';
import type { EntriesRequest, FillAnswer, FillRequest, LaneShare, Manifest, SplitPause } from './ports.js';
import { readSplit, type SplitRow, splitOfRow, splitOperation } from './split-row.js';

/** The last round may have so many sealed segments to copy. The leader keeps its Raft log for as long as that round takes. */
const LAST_ROUND_SEGMENTS_MAX = 2;
/** The number of linked entries that one request names. */
const LINKS_PER_REQUEST = 256;
const EVERYTHING = new Uint8Array(0);
const FIRST_KEY = new Uint8Array(1);

/** The leader has refused, the disk has no room, or the fill was given up. The leader offers a new one if that is still needed. */
export class FillEnded extends Error {}

export interface FillResult {
  /** The Raft log goes on after this mark. */
  readonly mark: LogMark;
  /** What the leader had committed at that time. */
  readonly commit: LogIndex;
}

export interface FillHost {
  /** Waits for the speed limit too. Rejects with FillEnded. */
  ask(request: FillRequest): Promise<FillAnswer>;
  /** Rejects with FillEnded or a StoreError. */
  apply(operation: Operation): Promise<void>;
  /** Whether the disk has room for this number of additional bytes. Without this function it always has. */
  readonly hasRoom?: (bytes: number) => boolean;
  /** Takes a segment out of the copy, and keeps its file. Rejects like `apply`. */
  setAside(segment: SegmentId): Promise<void>;
  /**
   * Makes the new lanes of a split from the copy. Rejects like `apply`. A copy without a Raft log has no such function, because it may have
   * had those lanes before, and must not vote in them with a new log.
   */
  readonly split?: ((split: SplitRow, members: ConfigurationState) => Promise<void>) | undefined;
}

/*
  Brings a copy up to its leader's, when the Raft log does not reach back far enough. It skips the segments that the copy has
  sealed, so a node that was away for a day, and one that was interrupted, copy little more than is new.

    rounds        remove the segments that the leader no longer has; copy the sealed ones that are missing
    last round    also the entries of unsealed segments, and the table. The log is replayed from this round's mark.

  A round begins only if the disk has room for all of it. Of a segment from before a split, it copies only the lane's own entries and the
  shared values that they link to. The lane changes meanwhile. lane-copy.ts says why that does no harm.
*/
export class Fill {
  copiedBytes = 0;
  totalBytes = 0;
  readonly #copy: LaneCopy;
  readonly #host: FillHost;
  /** `FillAnswer.lanes` of the latest manifest. */
  #lanes = 0;
  /** A split that this copy has missed, and at whose start the leader still waits. */
  #missedSplit: SplitPause | null = null;
  /** `Manifest.share` of the latest manifest. */
  #share: LaneShare | undefined;

  constructor(copy: LaneCopy, host: FillHost) {
    this.#copy = copy;
    this.#host = host;
  }

  /** @throws FillEnded, StoreError, WireViolation. */
  async run(): Promise<FillResult> {
    for (;;) {
      const manifest = await this.#askManifest();
      if (!(await this.#copyRound(manifest))) continue;
      const mark = decodeMark(manifest.mark);
      const missed = this.#missedSplit;
      // A split after the mark is applied from the log.
      if (missed !== null && missed.index <= mark.index)
        await this.#host.split?.({ from: missed.from, to: this.#lanes }, mark.configuration);
      return { mark, commit: manifest.commit };
    }
  }

  /** @returns whether it was the last. */
  async #copyRound({ segments }: Manifest): Promise<boolean> {
    const copy = this.#copy;
    const listed = new Set(segments.map(([id]) => id));
    for (const { id } of copy.list()) if (!listed.has(id)) await this.#host.apply({ kind: 'remove', segment: id });
    const missing = segments.filter(([id]) => !copy.isSealed(id));
    const isLast = missing.filter(([, , isSealed]) => isSealed).length <= LAST_ROUND_SEGMENTS_MAX;
    this.totalBytes = missing.reduce((sum, [, bytes]) => sum + bytes, this.copiedBytes);
    const presentBytes = copy.list().reduce((sum, { bytes, isSealed }) => sum + (isSealed ? 0 : bytes), 0);
    this.#mustHaveRoom(Math.max(0, this.totalBytes - this.copiedBytes - presentBytes));
    for (const [id, bytes, isSealed] of missing) {
      if (!isSealed && !isLast) continue;
      const end = this.copiedBytes + bytes;
      const hadSegment = copy.has(id);
      if (!(await this.#copySegment(id, isSealed, end))) await this.#giveUp(id, hadSegment);
      this.copiedBytes = end;
    }
    if (isLast) await this.#copyTable();
    return isLast;
  }

  /** The leader cannot send the segment. If it still lists it, no removal was committed, and this copy's entries may be the last ones. */
  async #giveUp(segment: SegmentId, hadSegment: boolean): Promise<void> {
    if (hadSegment && (await this.#isListed(segment))) await this.#host.setAside(segment);
    else await this.#host.apply({ kind: 'remove', segment });
  }

  async #isListed(segment: SegmentId): Promise<boolean> {
    const manifest = await this.#host.ask({ kind: 'manifest' });
    // A split in the middle of a round begins the fill again, because the segments that were copied before it are incomplete.
    if (manifest.kind !== 'manifest' || (manifest.lanes ?? 0) !== this.#lanes) throw new FillEnded();
    return manifest.segments.some(([id]) => id === segment);
  }

  /** A copy notes a split before it takes any later data, so that it never makes the new lanes from such data. */
  async #noteSplit({ lanes = 0, paused }: FillAnswer): Promise<void> {
    const own = readSplit(this.#copy.store.table).to;
    if (lanes < own) throw new FillEnded(); // The leader has not applied the split yet.
    const canSplit = lanes > own && paused !== undefined && this.#host.split !== undefined;
    this.#missedSplit = canSplit ? paused : null;
    if (lanes > own && !canSplit) await this.#host.apply(splitOperation({ from: 0, to: lanes }));
    this.#lanes = lanes;
  }

  async #askManifest(): Promise<Manifest> {
    const manifest = await this.#host.ask({ kind: 'manifest' });
    if (manifest.kind !== 'manifest') throw new FillEnded();
    await this.#noteSplit(manifest);
    this.#share = manifest.share;
    return manifest;
  }

  /** @param end the value of `copiedBytes` when the segment is done. @returns false if the leader has removed the segment. */
  async #copySegment(segment: SegmentId, isSealed: boolean, end: number): Promise<boolean> {
    const { apply } = this.#host;
    const share = this.#share;
    const isOwn = (group: number): boolean => share === undefined || isInLane(group, ...share);
    const links = new ForeignLinks(isOwn);
    await apply({ kind: 'create', segment });
    let next = this.#askEntries({ kind: 'entries', segment, group: 0, index: 0, share });
    for (;;) {
      const entries = await next;
      if (entries === null) return false;
      const last = entries.at(-1);
      if (last === undefined) break;
      links.add(entries);
      // The next part travels while this one is written.
      next = this.#askEntries({ kind: 'entries', segment, group: last.group, index: last.index + 1, share });
      next.catch(() => {}); // It is awaited above, unless the write fails first.
      await this.#append(segment, entries, end);
    }
    if (!(await this.#copyLinked(segment, links, end))) return false;
    if (!isSealed) return true;
    const seal = await this.#askPart({ kind: 'footers', segment });
    if (seal === null) return false;
    if (seal.kind !== 'seal' || seal.segment !== segment) throw new WireViolation('a part is not what was asked for');
    await apply({ ...seal, footers: seal.footers.filter(([key]) => isOwn(groupOfFooter(key))) });
    return true;
  }

  /** Copies the entries of other lanes that have shared values of this one. @returns false if the leader has removed the segment. */
  async #copyLinked(segment: SegmentId, links: ForeignLinks, end: number): Promise<boolean> {
    const wanted = links.sorted().map(({ group, index }) => [group, index] as const);
    for (let at = 0; at < wanted.length;) {
      const only = wanted.slice(at, at + LINKS_PER_REQUEST);
      const entries = await this.#askEntries({ kind: 'entries', segment, group: only[0][0], index: only[0][1], only });
      if (entries === null) return false;
      const last = entries.at(-1);
      if (last !== undefined) await this.#append(segment, entries, end);
      // The leader leaves out an entry that it does not have. The reader of the link reports that.
      at += only.findIndex(([group, index]) => group === last?.group && index === last.index) + 1 || only.length;
    }
    return true;
  }

  async #append(segment: SegmentId, entries: readonly SegmentEntry[], end: number): Promise<void> {
    if (entries.some((entry) => isInGap(this.#copy, segment, entry))) throw new GapError(segment);
    const bytes = entries.reduce((sum, entry) => sum + entry.bytes.length, 0);
    this.#mustHaveRoom(bytes);
    await this.#host.apply({ kind: 'append', segment, entries });
    this.copiedBytes = Math.min(end, this.copiedBytes + bytes);
  }

  #mustHaveRoom(bytes: number): void {
    if (this.#host.hasRoom?.(bytes) === false) throw new FillEnded();
  }

  /** @returns null if the segment is gone. */
  async #askEntries(request: EntriesRequest): Promise<readonly SegmentEntry[] | null> {
    const part = await this.#askPart(request);
    if (part === null) return null;
    if (part.kind !== 'append' || part.segment !== request.segment) throw new WireViolation('a part is not what was asked for');
    return part.entries;
  }

  async #copyTable(): Promise<void> {
    for (let from: Uint8Array = FIRST_KEY; ;) {
      const part = await this.#askPart({ kind: 'rows', from });
      if (part?.kind !== 'table') throw new WireViolation('a part is not what was asked for');
      const last = part.changes.at(-1)?.key ?? null;
      const changes = this.#differences(part.changes, from, last).filter(
        ({ key, value }) => this.#missedSplit === null || value === null || splitOfRow(key, value) === null,
      );
      this.#mustHaveRoom(changes.reduce((sum, { value }) => sum + (value?.length ?? 0), 0));
      if (changes.length > 0) await this.#host.apply({ kind: 'table', changes });
      if (last === null) return;
      from = Uint8Array.of(...last, 0);
    }
  }

  /** What makes the own rows from `from` to `last` equal to the leader's. @param last null for the end of the table. */
  #differences(rows: readonly TableChange[], from: Uint8Array, last: Uint8Array | null): TableChange[] {
    const nameOf = (key: Uint8Array): string => Buffer.from(key).toString('latin1');
    const changes = new Map(rows.map((row) => [nameOf(row.key), row]));
    const compare = (key: Uint8Array, value: Uint8Array): boolean => {
      if (last !== null && Buffer.compare(key, last) > 0) return false;
      const name = nameOf(key);
      const wanted = changes.get(name)?.value ?? null;
      if (wanted === null) changes.set(name, { key: new Uint8Array(key), value: null });
      else if (Buffer.compare(wanted, value) === 0) changes.delete(name);
      return true;
    };
    this.#copy.store.table.scan(EVERYTHING, compare, from);
    return [...changes.values()];
  }

  /** @returns null if the segment is gone. */
  async #askPart(request: FillRequest): Promise<Operation | null> {
    const answer = await this.#host.ask(request);
    if ((answer.lanes ?? 0) !== this.#lanes) throw new FillEnded();
    if (this.#missedSplit !== null && answer.paused?.index !== this.#missedSplit.index) throw new FillEnded();
    if (answer.kind === 'gone') return null;
    if (answer.kind !== 'part') throw new FillEnded();
    if (!isIntact(answer.part)) throw new WireViolation('a part fails its checksum');
    return decodeOperation(answer.part);
  }
}

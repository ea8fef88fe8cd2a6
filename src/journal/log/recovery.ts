import type { Logger } from '../../base/logger.js';
import type { Task } from '../../base/task.js';
import { type SegmentId, type SegmentStore, StoreError, type WritableSegment } from '../../storage/ports.js';
import { WireViolation } from '../../wire/violation.js';
import type { GroupId } from '../ports.js';
import { checkEntry } from './entry.js';
import type { Group } from './group.js';
import { isGivenUp } from './rewrite.js';
import type { Segments } from './segments.js';

/** Indexes, sequences and offsets that are left out where entries cannot be read: more than a segment has of any. */
export const LOST_SPAN: number = 2 ** 28;

/** A step replays this many bytes. Each entry counts for some more than it has. */
const STEP_BYTES = 512 * 1024;
const ENTRY_COST_BYTES = 256;
const STEP_INDEXES = 1024;

/**
 * The start of a lane: footers of sealed segments, and entry by entry what no segment has sealed yet. What
 * is corrupt is reported, set aside and never deleted.
 * @returns the segments that are not sealed, in order. @throws StoreError.
 */
export function* recover(store: SegmentStore, segments: Segments, groups: readonly Group[], log: Logger): Task<WritableSegment[]> {
  const byId = new Map(groups.map((group) => [group.id, group]));
  const damaged = new Set<Group>();
  const unsealed: WritableSegment[] = [];
  for (const { id, isSealed, isQuarantined } of store.list()) {
    if (isQuarantined) continue;
    if (isSealed && store.checkSealed !== undefined) yield* store.checkSealed(id);
    try {
      const segment = isSealed ? null : store.reopen(id);
      if (segment === null) yield* loadSealed(id, segments, groups);
      else if (isGivenUp(segment)) store.remove(id);
      else {
        yield* replay(segment, segments, byId, damaged);
        unsealed.push(segment);
      }
    } catch (error) {
      if (!(error instanceof WireViolation) && !(error instanceof StoreError && error.fault === 'corrupt')) throw error;
      log.error('journal.segment-corrupt', 'a segment of the journal cannot be read: it is set aside, and its records are missing', {
        code: 'RMQ-1021',
        segment: id,
        why: error.message,
      });
      segments.corruptEntries += 1;
      const rest = store.quarantine(id, error.message);
      if (rest === null) continue;
      yield* replay(rest, segments, byId, damaged);
      unsealed.push(rest);
    }
  }
  const wasAnySetAside = store.list().some(({ isQuarantined }) => isQuarantined);
  for (const group of groups) {
    group.onReplayed(wasAnySetAside || damaged.has(group) ? LOST_SPAN : 0);
    if (group.indexCount >= STEP_INDEXES) yield;
  }
  return unsealed;
}

function* loadSealed(id: SegmentId, segments: Segments, groups: readonly Group[]): Task {
  yield;
  for (const group of groups) {
    const segment = segments.reader(id);
    group.records.loadSealed(id);
    group.indexes.onSealed(id);
    const last = segment.lastIndexOf(group.id);
    group.nextIndex = Math.max(group.nextIndex, last + 1);
    if (last <= group.tables.position) continue;
    segment.scan(
      (entryGroup, index, bytes) => {
        if (entryGroup !== group.id) return false;
        const why = checkEntry(bytes, entryGroup, index);
        if (why !== null) segments.report(id, entryGroup, index, why);
        else group.replayTables({ segment: id, group: entryGroup, index }, bytes);
        return true;
      },
      group.id,
      group.tables.position + 1,
    );
    yield;
  }
}

type EntryKey = readonly [group: GroupId, index: number];

function* replay(segment: WritableSegment, segments: Segments, groups: ReadonlyMap<number, Group>, damaged: Set<Group>): Task {
  /** The entry at which the next step begins; null if the scan has reached the end. */
  let next = null as EntryKey | null;
  let stepBytes = 0;
  const visit = (groupId: GroupId, index: number, bytes: Uint8Array): boolean => {
    const group = groups.get(groupId);
    const why = checkEntry(bytes, groupId, index);
    // The key of a damaged entry may be out of order, so a scan neither pauses at one nor after one.
    if (why === null && stepBytes >= STEP_BYTES && damaged.size === 0) {
      next = [groupId, index];
      return false;
    }
    stepBytes += bytes.length + ENTRY_COST_BYTES;
    if (why === null) group?.replay({ segment: segment.id, group: groupId, index }, bytes);
    else {
      segments.report(segment.id, groupId, index, why);
      // A damaged key may name a group that is none: then it may have been an entry of any.
      for (const each of group === undefined ? groups.values() : [group]) damaged.add(each);
      if (group !== undefined) group.nextIndex = Math.max(group.nextIndex, index + 1);
    }
    return true;
  };
  segment.scan(visit);
  while (next !== null) {
    const [group, index] = next;
    next = null as EntryKey | null;
    stepBytes = 0;
    yield;
    segment.scan(visit, group, index);
  }
}

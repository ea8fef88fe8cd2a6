import type { SegmentId } from '../../storage/ports.js';
import { BatchView } from '../batch/batch-view.js';
import { BLOCK } from '../keeper.js';
import { forEachBlock, isRewritten, RECORDS_HEAD_BYTES, readU32, readU48, termOf } from '../log/entry.js';
import { STARTS_TABLE } from '../log/retention.js';
import { SEQUENCE_TABLE } from '../log/sequence-mark.js';
import { partitionKeyOf } from '../partition-key.js';
import type { GroupId, Offset, PartitionKey } from '../ports.js';
import { readChanges } from '../state/change-block.js';
import { readCheckpointRow } from '../state/checkpoint-rows.js';

/** The offsets that one segment has of a partition, and the indexes of the entries with the first and the last of them. */
export interface PartitionSpan {
  readonly segment: SegmentId;
  readonly group: GroupId;
  readonly first: Offset;
  end: Offset;
  readonly firstIndex: number;
  lastIndex: number;
}

export interface GroupExtent {
  /** The checkpoint of the group's tables covers the entries up to this index, so these were durable once. */
  checkpointed: number;
  /** The last entry from before format 7, whose indexes may have gaps; 0 if there is none. */
  lastWithoutTerm: number;
  /** The names of the group's tables, by number. */
  readonly tables: Map<number, string>;
}

const view = new BatchView();

/** Collects what the checkpoints and the entries of a lane say about the extent of its logs. Checkpoints come first, then the segments by id. */
export class LogExtents {
  readonly spans: Map<PartitionKey, PartitionSpan[]> = new Map();
  readonly logStarts: Map<PartitionKey, Offset> = new Map();
  readonly groups: Map<GroupId, GroupExtent> = new Map();
  /** Segments that compaction wrote. */
  readonly rewritten: Set<SegmentId> = new Set();
  /** A mark is written before the first segment with records is removed or rewritten. */
  hasSequenceMark = false;

  /** @throws WireViolation. */
  addCheckpointRow(key: Uint8Array, value: Uint8Array): void {
    const extent = this.#extentOf(key[1] * 256 + key[2]);
    readCheckpointRow(Buffer.from(key), value, {
      onPosition: (index) => {
        extent.checkpointed = index;
      },
      onName: (table, name) => extent.tables.set(table, name),
      onRow: (_row, table, name, bytes, from) => this.#onRow(extent, table, name, bytes, from),
    });
  }

  /** @param bytes an entry whose checksum is right. */
  addEntry(segment: SegmentId, group: GroupId, index: number, bytes: Uint8Array): void {
    const extent = this.#extentOf(group);
    if (isRewritten(bytes)) this.rewritten.add(segment);
    if (termOf(bytes) === 0) extent.lastWithoutTerm = Math.max(extent.lastWithoutTerm, index);
    forEachBlock(bytes, (kind, from, to) => {
      if (kind === BLOCK.records) {
        view.reset(bytes, from + RECORDS_HEAD_BYTES, to);
        this.#addBatch(partitionKeyOf(readU32(bytes, from), readU32(bytes, from + 4)), segment, group, index);
      } else if (kind === BLOCK.table && index > extent.checkpointed)
        readChanges(bytes, from, to, {
          onDefine: (table, name) => extent.tables.set(table, name),
          onPut: (table, name, source, at) => this.#onRow(extent, table, name, source, at),
          onDelete: () => {}, // Only deleted streams lose their log start, and these are not checked.
        });
    });
  }

  #addBatch(key: PartitionKey, segment: SegmentId, group: GroupId, index: number): void {
    const spans = this.spans.get(key) ?? [];
    const last = spans.at(-1);
    const end = view.lastOffset + 1;
    if (last?.segment === segment) {
      last.end = Math.max(last.end, end);
      last.lastIndex = Math.max(last.lastIndex, index);
      return;
    }
    spans.push({ segment, group, first: view.baseOffset, end, firstIndex: index, lastIndex: index });
    this.spans.set(key, spans);
  }

  #onRow({ tables }: GroupExtent, table: number, name: string, bytes: Uint8Array, from: number): void {
    if (tables.get(table) === SEQUENCE_TABLE) this.hasSequenceMark = true;
    if (tables.get(table) !== STARTS_TABLE) return;
    const key = Number(name);
    this.logStarts.set(key, Math.max(this.logStarts.get(key) ?? 0, readU48(bytes, from)));
  }

  #extentOf(group: GroupId): GroupExtent {
    const extent = this.groups.get(group) ?? { checkpointed: 0, lastWithoutTerm: 0, tables: new Map() };
    this.groups.set(group, extent);
    return extent;
  }
}

import type { SegmentEntry } from '../../storage/ports.js';
import { ENTRY_HEAD_BYTES, ENTRY_KIND, firstSequenceOf, sealEntry, spanOf, termOf } from '../log/entry.js';
import type { Group } from '../log/group.js';
import { hasValues } from '../log/value-links.js';
import type { GroupId, PartitionKey } from '../ports.js';
import { isMergeable, mergeRuleOf } from './merge-rules.js';
import { RecordBlocks } from './merged-blocks.js';
import type { MergeRule, MergeTask } from './ports.js';

/** The entries that become one. The partitions of a log group share this, and a reader of one record loads the whole result. */
const WINDOW_BYTES = 2 ** 20;
/** The header of an entry has 32 bits for its sequences, and a start after damage skips many. */
const SPAN_MAX = 2 ** 24;

/** Joins consecutive entries of each log group, and has their batches merged. It holds one window of entries at a time. */
export class EntryWindows {
  /** The size of all entries that it was given. */
  takenBytes = 0;
  readonly #groups: ReadonlyMap<GroupId, Group>;
  readonly #merge: (task: MergeTask) => Promise<Uint8Array>;
  #window: SegmentEntry[] = [];
  #blockBytes = 0;
  /** The rules of the partitions that have a mergeable batch in the window. */
  #rules = new Map<PartitionKey, MergeRule>();

  constructor(groups: readonly Group[], merge: (task: MergeTask) => Promise<Uint8Array>) {
    this.#groups = new Map(groups.map((group) => [group.id, group]));
    this.#merge = merge;
  }

  /** Takes rewritten entries in the order of their segment. @returns the entries that are complete by now, in that order too. */
  async pass(entries: readonly SegmentEntry[], isLast: boolean): Promise<SegmentEntry[]> {
    const complete: SegmentEntry[][] = [];
    for (const entry of entries) {
      this.takenBytes += entry.bytes.length;
      if (this.#window.length > 0 && !this.#fits(entry)) complete.push(await this.#close());
      this.#add(entry);
      // Links find a shared value by the index of its entry, which only the last of a window keeps.
      if (hasValues(entry.bytes)) complete.push(await this.#close());
    }
    if (isLast) complete.push(await this.#close());
    return complete.flat();
  }

  #fits({ group, bytes }: SegmentEntry): boolean {
    const [first] = this.#window;
    const span = firstSequenceOf(bytes) + spanOf(bytes) - firstSequenceOf(first.bytes);
    return group === first.group && span <= SPAN_MAX && this.#blockBytes + bytes.length <= WINDOW_BYTES;
  }

  #add(entry: SegmentEntry): void {
    this.#window.push(entry);
    this.#blockBytes += entry.bytes.length - ENTRY_HEAD_BYTES;
    for (const block = new RecordBlocks(entry.bytes, ENTRY_HEAD_BYTES); block.next();) {
      const partition = this.#rules.has(block.key) ? undefined : this.#groups.get(entry.group)?.find(block.key);
      const rule = partition === undefined ? null : mergeRuleOf(partition);
      if (rule !== null && isMergeable(block.batch, rule)) this.#rules.set(block.key, rule);
    }
  }

  /** The joined entry has the index of the last one. */
  async #close(): Promise<SegmentEntry[]> {
    const [window, rules, blockBytes] = [this.#window, this.#rules, this.#blockBytes];
    this.#window = [];
    this.#rules = new Map();
    this.#blockBytes = 0;
    if (rules.size === 0) return window;
    const blocks = new Uint8Array(blockBytes);
    let length = 0;
    for (const { bytes } of window) {
      blocks.set(bytes.subarray(ENTRY_HEAD_BYTES), length);
      length += bytes.length - ENTRY_HEAD_BYTES;
    }
    const merged = await this.#merge({ blocks, rules });
    const bytes = new Uint8Array(ENTRY_HEAD_BYTES + merged.length);
    bytes.set(merged, ENTRY_HEAD_BYTES);
    const { group, index, bytes: last } = window[window.length - 1];
    const firstSequence = firstSequenceOf(window[0].bytes);
    const span = firstSequenceOf(last) + spanOf(last) - firstSequence;
    sealEntry(bytes, bytes.length, {
      place: { segment: 0, group, index },
      term: termOf(last),
      firstSequence,
      span,
      kind: ENTRY_KIND.merged,
    });
    return [{ group, index, bytes }];
  }
}

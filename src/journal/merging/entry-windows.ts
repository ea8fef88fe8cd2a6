import type { SegmentEntry } from '../../storage/ports.js';
import { ENTRY_KIND, type EntryHead, firstSequenceOf, spanOf } from '../log/entry.js';
import type { Group } from '../log/group.js';
import type { EntryStage } from '../log/rewrite.js';
import { entryOf, rewrittenHeadOf, type Sieve, siftBlocks, type ValueSieve } from '../log/rewritten-entry.js';
import { hasValues } from '../log/value-links.js';
import type { GroupId, PartitionKey } from '../ports.js';
import { isMergeable, mergeRuleOf } from './merge-rules.js';
import { BlockWriter, RecordBlocks } from './merged-blocks.js';
import type { MergeRule, MergeTask } from './ports.js';

/** The entries that become one. The partitions of a log group share this, and a reader of one record loads the whole result. */
const WINDOW_BYTES = 2 ** 20;
/** The header of an entry has 32 bits for its sequences, and a start after damage skips many. */
const SPAN_MAX = 2 ** 24;
/** Every segment is merged, so its portions are short enough not to show in the latency of messages. */
const PORTION_SHARE = 1 / 4;

/** Joins consecutive entries of each log group, and has their batches merged. It holds one window of entries at a time. */
export class EntryWindows implements EntryStage {
  readonly portionShare: number = PORTION_SHARE;
  /** The size of all entries that it has taken. */
  takenBytes = 0;
  readonly #groups: ReadonlyMap<GroupId, Group>;
  readonly #merge: (task: MergeTask) => Promise<Uint8Array>;
  readonly #blocks = new BlockWriter(WINDOW_BYTES);
  /** The entries of the window, and where the blocks of each end. */
  readonly #heads: EntryHead[] = [];
  readonly #ends: number[] = [];
  #isFull = false;

  constructor(groups: readonly Group[], merge: (task: MergeTask) => Promise<Uint8Array>) {
    this.#groups = new Map(groups.map((group) => [group.id, group]));
    this.#merge = merge;
  }

  add(group: GroupId, index: number, entry: Uint8Array, sieve: Sieve, values: ValueSieve): boolean {
    this.#isFull ||= this.#heads.length > 0 && !this.#fits(group, entry);
    if (this.#isFull) return false;
    this.takenBytes += entry.length;
    const before = this.#blocks.length;
    siftBlocks(entry, group, index, sieve, values, this.#blocks);
    if (this.#blocks.length === before) return true;
    this.#heads.push(rewrittenHeadOf(entry, group, index));
    this.#ends.push(this.#blocks.length);
    // Links find a shared value by the index of its entry, which only the last of a window keeps.
    this.#isFull = hasValues(entry);
    return true;
  }

  /** The joined entry has the index of the last one. Entries without a mergeable batch among them stay apart. */
  async take(isLast: boolean): Promise<SegmentEntry[]> {
    if (this.#heads.length === 0 || !(this.#isFull || isLast)) return [];
    const [heads, ends, blocks] = [this.#heads.splice(0), this.#ends.splice(0), this.#blocks.take()];
    this.#isFull = false;
    const last = heads[heads.length - 1];
    const { group, index } = last.place;
    const rules = this.#rulesOf(group, blocks);
    if (rules.size === 0)
      return heads.map((head, at) => ({ group, index: head.place.index, bytes: entryOf(blocks.subarray(ends[at - 1], ends[at]), head) }));
    const { firstSequence } = heads[0];
    const head = { ...last, firstSequence, span: last.firstSequence + last.span - firstSequence, kind: ENTRY_KIND.merged };
    return [{ group, index, bytes: entryOf(await this.#merge({ blocks, rules }), head) }];
  }

  #fits(group: GroupId, entry: Uint8Array): boolean {
    const first = this.#heads[0];
    const span = firstSequenceOf(entry) + spanOf(entry) - first.firstSequence;
    return group === first.place.group && span <= SPAN_MAX && this.#blocks.length + entry.length <= WINDOW_BYTES;
  }

  /** The rules of the partitions that have a mergeable batch in the blocks. */
  #rulesOf(group: GroupId, blocks: Uint8Array): Map<PartitionKey, MergeRule> {
    const rules = new Map<PartitionKey, MergeRule>();
    for (const block = new RecordBlocks(blocks, 0); block.next();) {
      const partition = rules.has(block.key) ? undefined : this.#groups.get(group)?.find(block.key);
      const rule = partition === undefined ? null : mergeRuleOf(partition);
      if (rule !== null && isMergeable(block.batch, rule)) rules.set(block.key, rule);
    }
    return rules;
  }
}

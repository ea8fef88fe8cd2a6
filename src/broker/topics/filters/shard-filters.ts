import type { Task } from '../../../base/task.js';
import { isMemoryGroup } from '../../../journal/placement.js';
import type { GroupId, Journal } from '../../../journal/ports.js';
import { DurableInterest, type DurableInterestParts } from '../routes/durable-interest.js';
import { ShapedFilters, type ShapedFiltersParts } from '../routes/shaped-filters.js';
import { StreamResolver } from '../streams/stream-resolver.js';
import { hashOfFilter, hashOfFit, isShape } from './filter-shapes.js';
import { IndexedFilters, type IndexedFiltersParts } from './indexed-filters.js';
import { StreamVersions } from './stream-versions.js';

/** What durable filters need of the journal and the streams. */
export interface DurableLogs {
  readonly journal: Pick<Journal, 'allGroups'>;
  readonly resolver: StreamResolver;
  /** The catalogue's revision of the last change of a stream, when the shard starts. */
  readonly revision: number;
}

export interface ShardFiltersParts extends DurableInterestParts, IndexedFiltersParts, ShapedFiltersParts {
  /** Whether every shard has told the filters that it watches by shapes. Until then, every topic that fits a shape counts as subscribed. */
  knowsShapedFilters(): boolean;
}

/** The persistent readers of a topic. */
export interface DurableAudience {
  /** The matching filters that some log group of this shard may index. */
  readonly indexed: readonly string[];
  /** A log group may index the topic although `indexed` does not show it. */
  readonly mayBeIndexed: boolean;
  /** The shapes that the topic fits, as UTF-8. The two fields above also depend on which of them have a subscriber for the topic. */
  readonly shapes: readonly Uint8Array[];
}

/** A mask of shapes is a small integer. A topic counts as subscribed for any further shapes that it fits. */
const MASK_BITS = 30;
const NO_SHAPES: readonly Uint8Array[] = [];

/** What routes need to know of the filters of persistent sessions and shared queues. */
export class ShardFilters {
  readonly indexed: IndexedFilters;
  readonly interest: DurableInterest;
  readonly shaped: ShapedFilters;
  readonly versions: StreamVersions;
  /** The groups of the node that have the rows of filters and of sessions. */
  readonly groupsOnDisk: readonly GroupId[];
  readonly #parts: ShardFiltersParts;

  constructor(parts: ShardFiltersParts, logs: DurableLogs = NO_LOGS) {
    const { journal, resolver, revision } = logs;
    this.groupsOnDisk = journal.allGroups.filter((group) => !isMemoryGroup(group));
    this.indexed = new IndexedFilters(parts);
    this.interest = new DurableInterest(parts);
    this.shaped = new ShapedFilters(parts);
    this.#parts = parts;
    this.versions = new StreamVersions(resolver, revision, { onDisk: this.groupsOnDisk, all: journal.allGroups });
  }

  has(filter: string): boolean {
    return this.indexed.isCandidate(filter) || this.interest.has(filter);
  }

  /** Finds the filters and shapes by which persistent readers get a topic. A shape counts only if a session has the topic's filter of it. */
  audienceOf(routing: string): DurableAudience {
    const candidates = this.indexed.candidatesOf(routing);
    const told = this.interest.shapesOf(routing);
    const mayBeIndexed = this.interest.matches(routing);
    if (told.length === 0 && !candidates.some(isShape)) return { indexed: candidates, mayBeIndexed, shapes: NO_SHAPES };
    const names = [...new Set([...candidates.filter(isShape), ...told])];
    const shapes = names.slice(0, MASK_BITS).map((name) => new TextEncoder().encode(name));
    const topic = Buffer.from(routing);
    const mask = this.subscribedAmong(shapes, topic, 0, topic.length);
    const unsubscribed = names.filter((_name, at) => at < MASK_BITS && (mask & (1 << at)) === 0);
    return {
      indexed: candidates.filter((name) => !unsubscribed.includes(name)),
      mayBeIndexed: mayBeIndexed || told.some((name) => !unsubscribed.includes(name)),
      shapes,
    };
  }

  /** Returns a bit for each of `DurableAudience.shapes`, which is set if some session may have the topic's filter of that shape. */
  subscribedAmong(shapes: readonly Uint8Array[], routing: Uint8Array, from: number, to: number): number {
    const isExact = this.#parts.knowsShapedFilters();
    let mask = 0;
    for (let at = 0; at < shapes.length; at += 1)
      if (!isExact || this.shaped.has(hashOfFit(shapes[at], routing, from, to))) mask |= 1 << at;
    return mask;
  }

  sweepIndexes(): Task {
    return this.indexed.sweep((filter) => !this.#parts.knowsShapedFilters() || this.shaped.has(hashOfFilter(filter)));
  }

  get isEmpty(): boolean {
    return this.indexed.isEmpty && this.interest.isEmpty;
  }
}

const NO_LOGS: DurableLogs = {
  journal: { allGroups: [] },
  resolver: new StreamResolver({ groupOf: () => 0 }, []),
  revision: 0,
};

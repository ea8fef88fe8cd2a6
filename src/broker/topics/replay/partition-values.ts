import { matchesFilter } from '../../../base/filter-match.js';
import type { Task } from '../../../base/task.js';
import type { GroupLog, Offset, PartitionKey } from '../../../journal/ports.js';
import { LevelTree, ROOT } from '../routes/level-tree.js';
import { matchingNodes } from '../routes/matching-nodes.js';
import type { ScanPlace } from './scan-messages.js';

/*
  The rows with which a new leader need not read a partition from its start. Numbers are big-endian.

    last-values          partition key / topic    -> offset f64 | timestamp f64
    last-value-places    partition key            -> offset f64 | 1 if a replay has asked, else 0

  Each row of a topic names a committed message. Below the offset of its partition's place, the topic has no later one. So topics are
  saved first and the place last, and the place is deleted before any other row that is still valid.
*/
export const VALUES_TABLE = 'last-values';
export const PLACES_TABLE = 'last-value-places';

/** The same limit applies to the topics of retained messages. */
const LEVELS_MAX = 256;
/** The memory of a topic with its row, beside its text and its levels. */
const TOPIC_BYTES = 200;
const LEVEL_BYTES = 40;
const STEP_NODES = 2048;
const STEP_ROWS = 256;
/** An eviction takes the oldest of this many topics. */
const EVICTION_CHOICES = 8;

export interface LastValue {
  readonly topic: string;
  offset: Offset;
  timestampMs: number;
  isSaved: boolean;
}

/** The place of the last message of each topic in one partition, below `next`. */
export class PartitionValues implements ScanPlace {
  readonly key: PartitionKey;
  next: Offset = 0;
  /** A replay has needed it, so it is kept up to date with more time and memory. */
  isAsked = false;
  /** Its lead has ended, so it must not write to the log. */
  hasEnded = false;
  /** An estimate of its memory. */
  bytes = 0;
  readonly #log: GroupLog;
  readonly #tree: LevelTree<LastValue>;
  readonly #onGrown: (bytes: number) => void;
  #savedNext: Offset = 0;
  #evictAt: number = ROOT;

  constructor(key: PartitionKey, log: GroupLog, seed: number, onGrown: (bytes: number) => void) {
    this.key = key;
    this.#log = log;
    this.#tree = new LevelTree(seed, LEVELS_MAX);
    this.#onGrown = onGrown;
  }

  get count(): number {
    return this.#tree.valueCount;
  }

  /** The offsets that a new leader would read again. */
  get unsavedOffsets(): number {
    return this.next - this.#savedNext;
  }

  /** @returns whether the topic is new. */
  note(topic: string, offset: Offset, timestampMs: number, isSaved = false): boolean {
    const known = this.#tree.get(topic);
    if (known === undefined) {
      this.#tree.set(topic, { topic, offset, timestampMs, isSaved });
      this.#grow(bytesOf(topic));
    } else if (offset > known.offset) {
      known.offset = offset;
      known.timestampMs = timestampMs;
      known.isSaved = false;
    }
    return known === undefined;
  }

  restoreValue(topic: string, row: Uint8Array): void {
    const view = new DataView(row.buffer, row.byteOffset, row.length);
    this.note(topic, view.getFloat64(0), view.getFloat64(8), true);
  }

  restorePlace(row: Uint8Array): void {
    this.next = new DataView(row.buffer, row.byteOffset, row.length).getFloat64(0);
    this.#savedNext = this.next;
    this.isAsked = row[8] === 1;
  }

  *find(filter: string, visit: (value: LastValue) => void): Task {
    const tree = this.#tree;
    const nodes = matchingNodes(tree, filter, STEP_NODES);
    for (const value of nodes?.flatMap((node) => tree.valueOf(node) ?? []) ?? []) visit(value);
    if (nodes === null) yield* this.#each(STEP_NODES, (value) => matchesFilter(filter, value.topic) && visit(value));
  }

  /** Writes the topics that have changed, and removes those whose messages are below `logStart`. */
  *save(logStart: Offset): Task {
    const { next } = this;
    yield* this.#each(STEP_ROWS, (value) => {
      if (this.hasEnded) return;
      if (value.offset < logStart) this.#remove(value);
      else if (!value.isSaved) this.#log.table(VALUES_TABLE).put(`${this.key}/${value.topic}`, rowOf(value.offset, value.timestampMs));
      value.isSaved = true;
    });
    if (this.hasEnded) return;
    this.#log.table(PLACES_TABLE).put(String(this.key), Uint8Array.of(...rowOf(next), Number(this.isAsked)));
    this.#savedNext = next;
  }

  /** Removes the topics whose messages are below `logStart`. */
  *expire(logStart: Offset): Task {
    yield* this.#each(STEP_ROWS, (value) => value.offset < logStart && !this.hasEnded && this.#remove(value));
  }

  /** Removes all topics and rows. */
  *clear(): Task {
    this.#log.table(PLACES_TABLE).delete(String(this.key));
    yield* this.expire(Number.POSITIVE_INFINITY);
  }

  /** Removes a topic that has been silent for long. */
  evict(): void {
    const tree = this.#tree;
    let oldest: LastValue | undefined;
    for (let choices = Math.min(EVICTION_CHOICES, this.count), looks = 0; choices > 0 && looks < STEP_NODES; looks += 1) {
      this.#evictAt = (this.#evictAt + 1) % tree.nodeLimit;
      const value = tree.valueOf(this.#evictAt);
      if (value === undefined) continue;
      choices -= 1;
      if (oldest === undefined || value.offset < oldest.offset) oldest = value;
    }
    if (oldest !== undefined) this.#remove(oldest);
  }

  /** It goes by the numbers of the nodes, so the tree may change between the steps. */
  *#each(stepNodes: number, visit: (value: LastValue) => unknown): Task {
    for (let node = ROOT + 1; node < this.#tree.nodeLimit; node += 1) {
      const value = this.#tree.valueOf(node);
      if (value !== undefined) visit(value);
      if (node % stepNodes === 0) yield;
    }
  }

  #remove({ topic }: LastValue): void {
    this.#tree.delete(topic);
    this.#log.table(VALUES_TABLE).delete(`${this.key}/${topic}`);
    this.#grow(-bytesOf(topic));
  }

  #grow(bytes: number): void {
    this.bytes += bytes;
    this.#onGrown(bytes);
  }
}

function bytesOf(topic: string): number {
  return TOPIC_BYTES + 2 * topic.length + LEVEL_BYTES * topic.split('/', LEVELS_MAX).length;
}

function rowOf(...numbers: readonly number[]): Uint8Array {
  const row = Buffer.alloc(numbers.length * Float64Array.BYTES_PER_ELEMENT);
  for (const [at, number] of numbers.entries()) row.writeDoubleBE(number, at * Float64Array.BYTES_PER_ELEMENT);
  return row;
}

import { BoundedQueue } from '../../../base/bounded-queue.js';
import type { StoredRun } from '../messages/stored-run.js';
import { JoinedRuns } from './joined-runs.js';

/** A viewer that has not taken a message within this time is behind, and gets only the newest of each topic. */
const KEPT_MS = 500;
const BYTES_MAX = 4 * 1024 * 1024;
const BLOCKS_MAX = 4096;

export interface Block {
  /** Null: stored values were revealed here, which viewers take from their slots. */
  readonly run: StoredRun | null;
  /** The version of the values after this block. */
  readonly version: number;
  /** By the monotonic clock. */
  readonly atMs: number;
}

/** Every message of a filter's last moments, in numbered blocks that all viewers share. */
export class RecentMessages {
  bytes = 0;
  readonly #blocks = new BoundedQueue<Block>(BLOCKS_MAX);
  readonly #open = new JoinedRuns();
  #openVersion = 0;
  #first = 0;

  /** The number of the next block. */
  get end(): number {
    return this.#first + this.#blocks.length;
  }

  get isEmpty(): boolean {
    return this.#blocks.isEmpty;
  }

  /** Whether this block and all later ones are still here. */
  hasFrom(number: number): boolean {
    return number >= this.#first;
  }

  at(number: number): Block | undefined {
    return number < this.end ? this.#blocks.at(number - this.#first) : undefined;
  }

  add(run: StoredRun, version: number, nowMs: number): void {
    if (!this.#open.takes(run)) this.seal(nowMs);
    this.#open.add(run);
    this.#openVersion = version;
  }

  addRevealed(version: number, nowMs: number): void {
    this.seal(nowMs);
    this.#push({ run: null, version, atMs: nowMs });
  }

  /** Puts the messages that were added into a block. */
  seal(nowMs: number): void {
    if (!this.#open.isEmpty) this.#push({ run: this.#open.finish(), version: this.#openVersion, atMs: nowMs });
  }

  dropOld(nowMs: number): void {
    while ((this.#blocks.peek()?.atMs ?? nowMs) < nowMs - KEPT_MS) this.#dropFirst();
  }

  dropAll(): void {
    while (!this.#blocks.isEmpty) this.#dropFirst();
  }

  #push(block: Block): void {
    while (this.#blocks.isFull || this.bytes > BYTES_MAX) this.#dropFirst();
    this.#blocks.push(block);
    this.bytes += block.run?.bytes.length ?? 0;
  }

  #dropFirst(): void {
    this.bytes -= this.#blocks.shift()?.run?.bytes.length ?? 0;
    this.#first += 1;
  }
}

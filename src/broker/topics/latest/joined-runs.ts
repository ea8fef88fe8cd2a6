import type { StoredRun } from '../messages/stored-run.js';

/** The limits of a joined run. A viewer's first window takes one. */
export const JOINED_BYTES_MAX: number = 16 * 1024;
export const JOINED_MESSAGES_MAX = 64;

/** Collects runs of any topics that can be sent as one block. */
export class JoinedRuns {
  #runs: StoredRun[] = [];
  #count = 0;
  #bytes = 0;

  get isEmpty(): boolean {
    return this.#runs.length === 0;
  }

  /** An expiry interval counts down for each message by itself, so such a message stays alone. */
  takes(run: StoredRun): boolean {
    const first = this.#runs.at(0);
    if (first === undefined) return true;
    if (first.expiryOffset >= 0 || run.expiryOffset >= 0 || first.version !== run.version || first.bytes[0] !== run.bytes[0]) return false;
    return this.#count + run.count <= JOINED_MESSAGES_MAX && this.#bytes + run.bytes.length <= JOINED_BYTES_MAX;
  }

  add(run: StoredRun): void {
    this.#runs.push(run);
    this.#count += run.count;
    this.#bytes += run.bytes.length;
  }

  /** Returns all that was added as one run, and begins again. */
  finish(): StoredRun {
    const runs = this.#runs;
    const count = this.#count;
    const bytes = runs.length === 1 ? runs[0].bytes : new Uint8Array(this.#bytes);
    this.#runs = [];
    this.#count = 0;
    this.#bytes = 0;
    if (runs.length === 1) return runs[0];
    let offset = 0;
    for (const run of runs) {
      bytes.set(run.bytes, offset);
      offset += run.bytes.length;
    }
    return { bytes, count, version: runs[0].version, receivedAtMs: runs[0].receivedAtMs, expiresAtMs: 0, expiryOffset: -1, holders: 0 };
  }
}

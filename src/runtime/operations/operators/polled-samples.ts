import { setTimeout as delay } from 'node:timers/promises';
import type { NodeSample } from '../../../admin/ports.js';
import type { Clock } from '../../../base/clock.js';
import { BrokerError } from '../../../base/errors.js';

/** Shards answer within a few milliseconds. */
const WAIT_MS = 250;

/** Samples for `/metrics` that the shards must be asked for. If a shard hangs, a scrape waits briefly and then gets the last samples. */
export class PolledSamples {
  readonly #read: () => Promise<readonly NodeSample[]>;
  readonly #clock: Clock;
  readonly #freshMs: number;
  #readAtMs: number = Number.NEGATIVE_INFINITY;
  #last: readonly NodeSample[] = [];
  #reading: Promise<void> | null = null;

  /** @param freshMs time for which samples are reused without asking the shards. */
  constructor(read: () => Promise<readonly NodeSample[]>, clock: Clock, freshMs = 0) {
    this.#read = read;
    this.#clock = clock;
    this.#freshMs = freshMs;
  }

  async samples(): Promise<readonly NodeSample[]> {
    if (this.#clock.monotonicMs() - this.#readAtMs < this.#freshMs) return this.#last;
    this.#reading ??= this.#readOn();
    const abort = new AbortController();
    await Promise.race([this.#reading, delay(WAIT_MS, undefined, { signal: abort.signal }).catch(() => {})]);
    abort.abort();
    return this.#last;
  }

  async #readOn(): Promise<void> {
    try {
      this.#last = await this.#read();
      this.#readAtMs = this.#clock.monotonicMs();
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error; // A shard could not answer: the last samples stay.
    } finally {
      this.#reading = null;
    }
  }
}

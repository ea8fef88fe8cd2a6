import { setTimeout as delay } from 'node:timers/promises';
import type { NodeSample } from '../../admin/ports.js';
import { BrokerError } from '../../base/errors.js';

/** Shards answer within a few milliseconds. */
const WAIT_MS = 250;

/** Samples for `/metrics` that the shards must be asked for. If a shard hangs, a scrape waits briefly and then gets the last samples. */
export class PolledSamples {
  readonly #read: () => Promise<readonly NodeSample[]>;
  #last: readonly NodeSample[] = [];
  #reading: Promise<void> | null = null;

  constructor(read: () => Promise<readonly NodeSample[]>) {
    this.#read = read;
  }

  async samples(): Promise<readonly NodeSample[]> {
    this.#reading ??= this.#readOn();
    const abort = new AbortController();
    await Promise.race([this.#reading, delay(WAIT_MS, undefined, { signal: abort.signal }).catch(() => {})]);
    abort.abort();
    return this.#last;
  }

  async #readOn(): Promise<void> {
    try {
      this.#last = await this.#read();
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error; // A shard could not answer: the last samples stay.
    } finally {
      this.#reading = null;
    }
  }
}

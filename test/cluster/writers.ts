import type { MetadataClient } from '../../src/metadata/client/metadata-client.js';
import { pass } from '../resilience/deadline.js';
import { put } from './catalogue-scene.js';

const WRITE_MS_MAX = 30_000;
/** Of each: a load that leaves the machine something to elect a leader with. */
const PAUSE_MS = 100;

/** Callers that write one setting after the other, each under a key of its own, and note what was acknowledged and when. */
export class Writers {
  readonly acknowledged: string[] = [];
  readonly failures: string[] = [];
  /** When the last write that was acknowledged had been sent, and when it was acknowledged. */
  lastSentMs = 0;
  #isOn = true;
  readonly #running: Promise<void>[];

  /** @param name what their keys begin with. */
  constructor(client: MetadataClient, count: number, name: string) {
    this.#running = Array.from({ length: count }, (_, writer) => this.#run(client, `${name}-${writer}`));
  }

  async stop(): Promise<void> {
    this.#isOn = false;
    await Promise.all(this.#running);
  }

  async #run(client: MetadataClient, writer: string): Promise<void> {
    for (let number = 0; this.#isOn; number += 1) {
      const key = `${writer}-${number}`;
      const sentMs = performance.now();
      try {
        await put(client, key, String(number), WRITE_MS_MAX);
        this.acknowledged.push(key);
        this.lastSentMs = Math.max(this.lastSentMs, sentMs);
      } catch (error) {
        this.failures.push(`${key}: ${error instanceof Error ? error.message : String(error)}`);
      }
      await pass(PAUSE_MS);
    }
  }
}

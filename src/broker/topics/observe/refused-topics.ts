import type { DropName } from '../../../telemetry/metrics/drops.js';

const TOPICS_MAX = 1024;
const TOPIC_LENGTH_MAX = 512;
/** An older refusal explains nothing about the present. */
const KEPT_MS = 15 * 60_000;

/** The refused publishes to one topic. The client and the reason are those of the last one. */
export interface RefusedTopic {
  clientId: string;
  why: DropName;
  count: number;
  lastAtMs: number;
}

/** The topics to which this shard has refused publishes lately, so that their subscribers can learn why nothing arrives. */
export class RefusedTopics {
  /** By routing name. The topic that was first refused longest ago makes room. */
  readonly #topics = new Map<string, RefusedTopic>();

  note(routing: string, clientId: string, why: DropName, count: number, nowMs: number): void {
    const known = this.of(routing, nowMs);
    if (known !== null) {
      known.clientId = clientId;
      known.why = why;
      known.count += count;
      known.lastAtMs = nowMs;
    } else if (routing.length <= TOPIC_LENGTH_MAX) {
      if (this.#topics.size >= TOPICS_MAX) this.#topics.delete(this.#topics.keys().next().value ?? '');
      this.#topics.set(routing, { clientId, why, count, lastAtMs: nowMs });
    }
  }

  of(routing: string, nowMs: number): RefusedTopic | null {
    const known = this.#topics.get(routing);
    return known !== undefined && nowMs - known.lastAtMs < KEPT_MS ? known : null;
  }
}

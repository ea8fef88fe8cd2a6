import type { TopicId } from '../../../transport/ports.js';

/** Topics that a client's rights are remembered for. */
const TOPICS_MAX = 1024;
const WAYS = 6;
/** Whether a client may publish to a topic: asked once for each topic and way. */
export class PublishMemory {
  /** By topic number: generation * 4096 + which ways are known * 64 + which of them are allowed. */
  readonly #known: Map<TopicId, number> = new Map();

  /** 1 allowed, 0 not, -1 not known yet. */
  recall(topic: TopicId, generation: number, way: number): -1 | 0 | 1 {
    const entry = this.#known.get(topic);
    if (entry === undefined || Math.floor(entry / 4096) !== generation) return -1;
    const bits = entry % 4096;
    if (((bits >> (WAYS + way)) & 1) === 0) return -1;
    return ((bits >> way) & 1) as 0 | 1;
  }

  note(topic: TopicId, generation: number, way: number, isAllowed: boolean): void {
    const entry = this.#known.get(topic);
    const isCurrent = entry !== undefined && Math.floor(entry / 4096) === generation;
    const others = isCurrent ? (entry % 4096) & ~(1 << way) : 0;
    const bits = others | (1 << (WAYS + way)) | (isAllowed ? 1 << way : 0);
    if (entry === undefined && this.#known.size >= TOPICS_MAX) this.#known.clear();
    this.#known.set(topic, generation * 4096 + bits);
  }

  clear(): void {
    this.#known.clear();
  }
}

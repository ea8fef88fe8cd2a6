import type { TopicId } from '../../../transport/ports.js';

/** Topics that are remembered for one connection. */
const TOPICS_MAX = 8;
const TOPIC_LENGTH_MAX = 512;
/** A full list takes at most one new topic in this time, so a client with many topics costs two comparisons for each run. */
const REPLACE_EVERY_MS = 1000;
/** An entry's key is the topic number times this, plus twice the QoS, plus the retain flag. */
const WAYS = 8;

export interface PublishedTopic {
  readonly topic: string;
  readonly qos: 0 | 1 | 2;
  readonly isRetained: boolean;
}

interface PublishedRun {
  /** Read only for a new topic, because it has to be decoded. */
  readonly topic: string;
  readonly qos: number;
  readonly retain: number;
}

/** A sample of the topics that one connection publishes to. It has all of them if there are at most eight. */
export class PublishedTopics {
  /** The connection may have published to more topics than these. */
  isCut = false;
  readonly #keys: number[];
  readonly #topics: string[];
  #lastKey: number;
  #next = 0;
  /** While the list is full, runs before this time are ignored. */
  #quietUntilMs = 0;

  /** Takes the first run. Arrays that start with their element stay small, and most devices use one topic. */
  constructor(topic: TopicId, { topic: name, qos, retain }: PublishedRun) {
    const isKept = name.length <= TOPIC_LENGTH_MAX;
    this.#lastKey = topic * WAYS + qos * 2 + retain;
    this.#keys = isKept ? [this.#lastKey] : [];
    this.#topics = isKept ? [name] : [];
    this.isCut = !isKept;
  }

  /** Called for each run. */
  note(topic: TopicId, run: PublishedRun, nowMs: number): void {
    const key = topic * WAYS + run.qos * 2 + run.retain;
    if (key === this.#lastKey || nowMs < this.#quietUntilMs) return;
    this.#lastKey = key;
    const keys = this.#keys;
    for (let at = 0; at < keys.length; at += 1) if (keys[at] === key) return;
    this.#add(key, run.topic, nowMs);
  }

  list(): PublishedTopic[] {
    return this.#topics.map((topic, at) => {
      const way = this.#keys[at] % WAYS;
      return { topic, qos: way < 2 ? 0 : way < 4 ? 1 : 2, isRetained: way % 2 === 1 };
    });
  }

  has(topic: string): boolean {
    return this.#topics.includes(topic);
  }

  #add(key: number, name: string, nowMs: number): void {
    const isFull = this.#keys.length === TOPICS_MAX;
    if (isFull || name.length > TOPIC_LENGTH_MAX) this.isCut = true;
    if (name.length > TOPIC_LENGTH_MAX) return;
    const at = isFull ? this.#next : this.#keys.length;
    this.#keys[at] = key;
    this.#topics[at] = name;
    if (!isFull) return;
    this.#next = (at + 1) % TOPICS_MAX;
    this.#quietUntilMs = nowMs + REPLACE_EVERY_MS;
  }
}

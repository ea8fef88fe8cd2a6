import type { WeighedGroup } from './requests.js';

/** What the leaders of a session's groups have told so far. */
export interface Backlog {
  /** How many have yet to answer. */
  awaited: number;
  messages: number;
  bytes: number;
  /** Null: it is only counted. */
  readonly weighed: WeighedGroup[] | null;
}

/**
 * What the limits of a session's queue leave of what waited for it (`mqtt.queue_messages_max`, `queue_bytes_max`, `queue_overflow`). Asked for each
 * message, in the order of publishing.
 */
export class QueueRoom {
  readonly #dropsOldest: boolean;
  #messages: number;
  #bytes: number;

  /** @param dropsOldest then so many messages and bytes are too much, and the first go; else there is room for so many, and the others go. */
  constructor(dropsOldest: boolean, messages: number, bytes: number) {
    this.#dropsOldest = dropsOldest;
    this.#messages = messages;
    this.#bytes = bytes;
  }

  /** @param bytes of its topic, properties and payload. */
  admits(bytes: number): boolean {
    if (this.#dropsOldest) {
      if (this.#messages <= 0 && this.#bytes <= 0) return true;
      this.#messages -= 1;
      this.#bytes -= bytes;
      return false;
    }
    if (this.#messages <= 0 || this.#bytes < bytes) {
      this.#messages = 0; // What comes later is no exception because it is short.
      return false;
    }
    this.#messages -= 1;
    this.#bytes -= bytes;
    return true;
  }
}

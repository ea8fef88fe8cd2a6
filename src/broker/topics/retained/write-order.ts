import { NO_NODE } from '../routes/level-tree.js';

/** The memory of one generation of deleted topics, and the overhead of each entry. */
const GENERATION_BYTES = 1024 * 1024;
const ENTRY_BYTES = 64;
/** A smaller generation ends too once it is old. Otherwise a steady trickle of deletions would make the broker grow for many hours. */
const OLD_GENERATION_BYTES = 64 * 1024;
const GENERATION_US = 300_000_000;

interface LastWrite {
  readonly way: number;
  readonly orderUs: number;
}

/**
 * Finds retained messages that were overtaken. A QoS 0 message goes straight to its store, while a logged one takes a commit and an outbox,
 * so the messages of one client can arrive in the wrong order. Writes that take the same way keep the order of that way, which is the
 * order of the log. Among different ways the time of publishing decides. A way is the source group of an outbox, or a negative number for
 * direct writes. The last write of every stored message is remembered. A deletion is remembered for five minutes after it was published,
 * unless 1 MiB of others (about ten thousand) follow it sooner. The last 64 KiB of deletions are always kept.
 */
export class WriteOrder {
  /** The last writes of the stored messages, by their nodes in the store. */
  #ways: Int32Array = new Int32Array(0);
  #ordersUs: Float64Array = new Float64Array(0);
  #deleted = new Map<string, LastWrite>();
  #deletedEarlier = new Map<string, LastWrite>();
  #deletedBytes = 0;
  /** The latest time of publishing among all deletions. */
  #latestUs = 0;
  /** The value of `#latestUs` when the current generation began. */
  #generationStartUs = 0;

  /** Whether a later write of the topic has arrived already. @param node of the topic's message in the store, or NO_NODE. */
  isOvertaken(topic: string, node: number, way: number, orderUs: number): boolean {
    if (node !== NO_NODE) return this.#ways[node] !== way && this.#ordersUs[node] > orderUs;
    const last = this.lastDeletionOf(topic);
    return last !== undefined && last.way !== way && last.orderUs > orderUs;
  }

  lastDeletionOf(topic: string): LastWrite | undefined {
    return this.#deleted.get(topic) ?? this.#deletedEarlier.get(topic);
  }

  /** The message at this node has expired. It still outranks the earlier writes that are on their way. */
  noteExpired(topic: string, node: number): void {
    this.noteDeleted(topic, this.#ways[node], this.#ordersUs[node]);
  }

  noteStored(node: number, way: number, orderUs: number): void {
    if (node >= this.#ways.length) {
      const ways = new Int32Array(2 * node + 1);
      const ordersUs = new Float64Array(ways.length);
      ways.set(this.#ways);
      ordersUs.set(this.#ordersUs);
      this.#ways = ways;
      this.#ordersUs = ordersUs;
    }
    this.#ways[node] = way;
    this.#ordersUs[node] = orderUs;
  }

  noteDeleted(topic: string, way: number, orderUs: number): void {
    if (!this.#deleted.has(topic)) this.#deletedBytes += topic.length + ENTRY_BYTES;
    this.#deleted.set(topic, { way, orderUs });
    this.#latestUs = Math.max(this.#latestUs, orderUs);
    const isOld = this.#latestUs - this.#generationStartUs > GENERATION_US;
    if (this.#deletedBytes <= (isOld ? OLD_GENERATION_BYTES : GENERATION_BYTES)) return;
    this.#generationStartUs = this.#latestUs;
    this.#deletedEarlier = this.#deleted;
    this.#deleted = new Map();
    this.#deletedBytes = 0;
  }
}

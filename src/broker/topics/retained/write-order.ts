/** The memory of one generation of topics, and what a topic counts beside its name. */
const GENERATION_BYTES = 512 * 1024;
const ENTRY_BYTES = 64;

interface LastWrite {
  way: number;
  orderUs: number;
}

/**
 * Finds retained messages that were overtaken. A QoS 0 message goes straight to its store, while a logged one takes a commit and an outbox,
 * so the messages of one client can arrive in the wrong order. Writes that take the same way keep the order of that way, which is the
 * order of the log. Among different ways the time of publishing decides. Only the recent writes are remembered.
 */
export class WriteOrder {
  #recent = new Map<string, LastWrite>();
  #older = new Map<string, LastWrite>();
  #bytes = 0;

  /**
   * Notes a write, unless it was overtaken.
   * @param way the source group of its outbox, or any other number for a direct write.
   * @returns false if a later write of the topic has arrived already.
   */
  admit(topic: string, way: number, orderUs: number): boolean {
    const last = this.#recent.get(topic) ?? this.#older.get(topic);
    if (last !== undefined && last.way !== way && last.orderUs > orderUs) return false;
    this.note(topic, way, orderUs);
    return true;
  }

  /** Notes a write that is stored. */
  note(topic: string, way: number, orderUs: number): void {
    const known = this.#recent.get(topic);
    if (known !== undefined) {
      known.way = way;
      known.orderUs = orderUs;
      return;
    }
    this.#recent.set(topic, { way, orderUs });
    this.#bytes += topic.length + ENTRY_BYTES;
    if (this.#bytes > GENERATION_BYTES) {
      this.#older = this.#recent;
      this.#recent = new Map();
      this.#bytes = 0;
    }
  }
}

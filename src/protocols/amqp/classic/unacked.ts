import type { Channel, Delivery } from '../model/ports.js';
import type { Consumer } from './consumer.js';

export type Verdict = Parameters<Channel['settle']>[1];

export const ACCEPT: Verdict = { kind: 'accept' };
export const REJECT: Verdict = { kind: 'reject' };
export const RELEASE: Verdict = { kind: 'release', isFailure: false, delayMs: 0 };
export const RELEASE_AS_FAILED: Verdict = { kind: 'release', isFailure: true, delayMs: 0 };

/** A delivery that the client has to acknowledge. */
export interface Sent {
  readonly tag: number;
  readonly delivery: Delivery;
  /** Null after `basic.get`. */
  readonly consumer: Consumer | null;
}

/** The unacknowledged deliveries of a channel, by their tags. */
export class Unacked {
  #byTag = new Map<number, Sent>();
  /** No delivery has a tag outside of these, unless there is none at all. */
  #lowest = 0;
  #highest = 0;

  add(sent: Sent): void {
    // V8 links the outgrown tables of a Map, so an old one keeps every later delivery alive until a full collection.
    if (this.#byTag.size === 0) this.#byTag = new Map();
    if (this.#byTag.size === 0 || sent.tag < this.#lowest) this.#lowest = sent.tag;
    if (sent.tag > this.#highest) this.#highest = sent.tag;
    this.#byTag.set(sent.tag, sent);
  }

  /** Removes what an acknowledgement covers, and returns it in the order of the tags. @returns null if the tag is unknown. */
  take(tag: number, isMultiple: boolean): Sent[] | null {
    if (isMultiple && tag === 0) return this.takeAll();
    const sent = this.#byTag.get(tag);
    if (sent === undefined) return null;
    if (isMultiple) return this.#takeUpTo(tag);
    this.#byTag.delete(tag);
    if (tag === this.#lowest) this.#lowest += 1;
    return [sent];
  }

  takeAll(): Sent[] {
    return this.#byTag.size === 0 ? [] : this.#takeUpTo(this.#highest);
  }

  #takeUpTo(last: number): Sent[] {
    const byTag = this.#byTag;
    const taken: Sent[] = [];
    if (last - this.#lowest <= 4 * byTag.size) {
      for (let tag = this.#lowest; tag <= last; tag += 1) {
        const sent = byTag.get(tag);
        if (sent !== undefined) taken.push(sent);
      }
    } else {
      // An old delivery has stayed open while many later ones were acknowledged.
      for (const sent of byTag.values()) if (sent.tag <= last) taken.push(sent);
      taken.sort((a, b) => a.tag - b.tag);
    }
    for (const sent of taken) byTag.delete(sent.tag);
    this.#lowest = last + 1;
    return taken;
  }
}

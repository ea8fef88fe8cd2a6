import type { GroupId, Sequence } from '../../../journal/ports.js';
import type { PushGap } from '../cursors/push-gap.js';
import type { Delivery } from '../messages/stored-run.js';

/** The limits of one page, which is read with one request to each log group. */
export const PAGE_MESSAGES = 512;
export const PAGE_BYTES: number = 512 * 1024;
/** A page of large messages has few of them, so its columns grow from this length. */
const FIRST_LENGTH = 8;

export type Form = Pick<Delivery, 'qos' | 'retain' | 'identifiers' | 'copies'>;

/** The positions of consecutive messages for one session, in columns. */
export class OverflowPage {
  /** The last gap before its messages were pushed. */
  readonly gap: PushGap;
  readonly forms: Form[] = [];
  #sequences = new Float64Array(FIRST_LENGTH);
  /** The group and the hash of the topic of each message. */
  #words = new Int32Array(FIRST_LENGTH * 2);
  #bytes = 0;

  constructor(gap: PushGap) {
    this.gap = gap;
  }

  get isFull(): boolean {
    return this.forms.length >= PAGE_MESSAGES || this.#bytes >= PAGE_BYTES;
  }

  add(group: GroupId, sequence: Sequence, topicHash: number, form: Form, bytes: number): void {
    const at = this.forms.length;
    if (at === this.#sequences.length) this.#grow();
    this.#sequences[at] = sequence;
    this.#words[at * 2] = group;
    this.#words[at * 2 + 1] = topicHash;
    this.forms.push(form);
    this.#bytes += bytes;
  }

  groupAt(at: number): GroupId {
    return this.#words[at * 2];
  }

  sequenceAt(at: number): Sequence {
    return this.#sequences[at];
  }

  /** As a signed 32-bit integer. */
  topicHashAt(at: number): number {
    return this.#words[at * 2 + 1];
  }

  /** Whether the group is in memory and has begun again, so that the sequences of this page now belong to other records. */
  hasRestarted(group: GroupId): boolean {
    for (let gap = this.gap.next; gap !== null; gap = gap.next) if (gap.restarted.includes(group)) return true;
    return false;
  }

  #grow(): void {
    const sequences = new Float64Array(this.#sequences.length * 2);
    const words = new Int32Array(this.#words.length * 2);
    sequences.set(this.#sequences);
    words.set(this.#words);
    this.#sequences = sequences;
    this.#words = words;
  }
}

import type { Outcome } from '../message/ports.js';
import type { Receipts } from '../model/ports.js';
import type { Lane } from './ports.js';

/** Publisher confirms. The outcomes of a turn are sent together, with one `multiple` ack for all that lie below the first hole. */
export class Confirms implements Receipts {
  readonly #lane: Lane;
  #last = 0;
  /** No sequence number from this one on has an outcome. */
  #openFrom = 1;
  /** Open sequence numbers that were passed by a later outcome, in ascending order. The model's back pressure limits their number. */
  readonly #passed = new Set<number>();
  #acks: number[] = [];
  #nacks: number[] = [];

  constructor(lane: Lane) {
    this.#lane = lane;
  }

  get unconfirmed(): number {
    return this.#passed.size + this.#last + 1 - this.#openFrom;
  }

  /** Numbers a message. */
  next(): number {
    this.#last += 1;
    return this.#last;
  }

  onOutcome(sequence: number, outcome: Outcome): void {
    if (sequence < this.#openFrom) this.#passed.delete(sequence);
    else {
      for (let open = this.#openFrom; open < sequence; open += 1) this.#passed.add(open);
      this.#openFrom = sequence + 1;
    }
    if (outcome === 'accepted' || outcome === 'released') this.#acks.push(sequence);
    else this.#nacks.push(sequence);
  }

  onOutcomesEnd(): void {
    const acks = this.#acks;
    const nacks = this.#nacks;
    this.#acks = [];
    this.#nacks = [];
    const { host, number, isOpen } = this.#lane;
    if (!isOpen) return;

    let hole: number = this.#passed.values().next().value ?? this.#openFrom;
    for (const sequence of nacks) hole = Math.min(hole, sequence);
    let highest = 0;
    let count = 0;
    for (const sequence of acks) {
      if (sequence > hole) continue;
      highest = Math.max(highest, sequence);
      count += 1;
    }
    if (count > 0) host.output.addConfirm(number, highest, true, count > 1);
    for (const sequence of nacks) host.output.addConfirm(number, sequence, false, false);
    if (count < acks.length) for (const sequence of acks) if (sequence > hole) host.output.addConfirm(number, sequence, true, false);
    host.output.flush();
  }
}

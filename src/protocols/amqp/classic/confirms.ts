import type { Outcome } from '../message/ports.js';
import type { Receipts } from '../model/ports.js';
import type { Lane } from './ports.js';

/** Publisher confirms. The outcomes of a turn are sent together, with one `multiple` ack for all that lie below the first hole. */
export class Confirms implements Receipts {
  readonly #lane: Lane;
  #last = 0;
  /** In ascending order. The model's back pressure limits their number. */
  readonly #open = new Set<number>();
  #acks: number[] = [];
  #nacks: number[] = [];

  constructor(lane: Lane) {
    this.#lane = lane;
  }

  get unconfirmed(): number {
    return this.#open.size;
  }

  /** Numbers a message. */
  next(): number {
    this.#last += 1;
    this.#open.add(this.#last);
    return this.#last;
  }

  onOutcome(sequence: number, outcome: Outcome): void {
    this.#open.delete(sequence);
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

    let hole: number = this.#open.values().next().value ?? this.#last + 1;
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

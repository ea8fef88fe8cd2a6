import { assert } from '../../../base/assert.js';
import type { Delivery } from '../messages/stored-run.js';

/** A run, of which the frames from number `frame` on, which begins at byte `offset`, are still here: `remaining` of them. */
interface Arrival {
  readonly delivery: Delivery;
  /** When each frame was published; one number: all of them together. */
  readonly orders: Float64Array;
  frame: number;
  offset: number;
  remaining: number;
}

const NOTHING: Arrival[] = [];

/**
 * Messages of one log that a session has read, and that wait until nothing earlier can come from another log (merge.ts). Their sequences rise.
 * When each was published is said by `base/arrival-clock.ts`; within a log the log's order counts, whatever that says.
 */
export class Arrivals {
  /** The same empty one for all that have none, which are most. */
  #entries: Arrival[] = NOTHING;
  #first = 0;
  /** Messages. */
  length = 0;

  /** When the first of them was published; infinite if there is none. */
  get order(): number {
    return this.length === 0 ? Number.POSITIVE_INFINITY : orderAt(this.#head, this.#head.frame);
  }

  get delivery(): Delivery {
    return this.#head.delivery;
  }

  /** Number of the first in its run. */
  get frame(): number {
    return this.#head.frame;
  }

  /** Where the first begins. */
  get offset(): number {
    return this.#head.offset;
  }

  push(delivery: Delivery, orders: Float64Array): void {
    const { count } = delivery.run;
    if (this.#entries === NOTHING) this.#entries = [];
    this.#entries.push({ delivery, orders, frame: 0, offset: 0, remaining: count });
    this.length += count;
  }

  /** How many of the first run were published until then: at least one. */
  countUntil(order: number): number {
    const head = this.#head;
    if (head.orders.length === 1) return head.remaining;
    let count = 1;
    while (count < head.remaining && orderAt(head, head.frame + count) <= order) count += 1;
    return count;
  }

  /** The first `count` of the first run, `bytes` long, are gone from here. */
  shift(count: number, bytes: number): void {
    const head = this.#head;
    assert(count <= head.remaining, 'no more is taken than there is');
    head.frame += count;
    head.offset += bytes;
    head.remaining -= count;
    this.length -= count;
    if (head.remaining > 0) return;
    this.#first += 1;
    if (this.#first < this.#entries.length) return;
    this.#entries = NOTHING;
    this.#first = 0;
  }

  clear(): void {
    for (let i = this.#first; i < this.#entries.length; i += 1) {
      const { delivery, remaining } = this.#entries[i];
      delivery.run.memory?.release(remaining);
    }
    this.#entries = NOTHING;
    this.#first = 0;
    this.length = 0;
  }

  get #head(): Arrival {
    const head = this.#entries[this.#first];
    assert(head !== undefined, 'something is there');
    return head;
  }
}

function orderAt({ orders }: Arrival, frame: number): number {
  return orders.length === 1 ? orders[0] : orders[frame];
}

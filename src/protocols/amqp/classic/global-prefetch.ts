import type { Message } from '../message/ports.js';
import type { Delivery } from '../model/ports.js';
import type { Consumer } from './consumer.js';

/** A pass looks at every consumer. With more consumers than this, one pass in a later turn serves all changes until then. */
const EAGER_CONSUMERS_MAX = 16;
/** The requests that one pass sends to queues. A further pass follows for the rest. */
const PASS_REQUESTS_MAX = 512;

export interface Parked {
  readonly consumer: Consumer;
  readonly delivery: Delivery;
  /** A copy, because the bytes of the delivery are gone. */
  readonly message: Message;
}

export interface PrefetchOwner {
  /** The deliveries to consumers that the client has and that are not settled. */
  readonly outstanding: number;
  readonly mayGrant: boolean;
  sendParked(parked: readonly Parked[]): void;
  renew(consumer: Consumer): void;
  later(work: () => void): void;
}

/**
 * Shares the limit of `basic.qos` with `global` among the consumers of a channel. Their queues may be on other threads, and credit that
 * lies at an empty queue is missing at a full one. So the consumers take turns: each gets a part of the free room, and gives back at once
 * what its queue cannot use. A consumer whose queue was empty keeps a credit of one, to learn of the next message, until the channel is
 * full. If two such messages come for one free place, the second is parked here and sent first when there is room.
 */
export class GlobalPrefetch {
  limit: number;
  readonly #owner: PrefetchOwner;
  /** The consumers that acknowledge. The one whose turn is next comes first. */
  readonly #turns = new Set<Consumer>();
  #parked: Parked[] = [];
  #pass: 'none' | 'running' | 'again' = 'none';
  #isPassDue = false;
  #requestsLeft = 0;

  constructor(owner: PrefetchOwner, limit: number) {
    this.#owner = owner;
    this.limit = limit;
  }

  /** How many deliveries may be sent now. */
  get room(): number {
    return this.#parked.length > 0 ? 0 : Math.max(0, this.limit - this.#owner.outstanding);
  }

  add(consumer: Consumer): void {
    if (consumer.needsAcks) this.#turns.add(consumer);
  }

  /** @returns its parked deliveries. */
  remove(consumer: Consumer): Delivery[] {
    this.#turns.delete(consumer);
    const own = this.#parked.filter((parked) => parked.consumer === consumer);
    this.#parked = this.#parked.filter((parked) => parked.consumer !== consumer);
    return own.map(({ delivery }) => delivery);
  }

  park(consumer: Consumer, delivery: Delivery): void {
    const { exchange, routingKey, properties, body } = delivery.message;
    const message = { exchange, routingKey, properties: Buffer.from(properties), body: Buffer.from(body), sections: null };
    this.#parked.push({ consumer, delivery, message });
  }

  /** The limit is lifted. */
  end(): void {
    this.#turns.clear();
    this.#owner.sendParked(this.#parked.splice(0));
  }

  /** Call it after every change. The model may call back within a pass, which then leads to another. */
  share(): void {
    if (this.#turns.size <= EAGER_CONSUMERS_MAX) this.#shareNow();
    else if (!this.#isPassDue) {
      this.#isPassDue = true;
      this.#owner.later(() => {
        this.#isPassDue = false;
        this.#shareNow();
        if (this.#requestsLeft < 0) this.share();
      });
    }
  }

  #mayRequest(): boolean {
    this.#requestsLeft -= 1;
    return this.#requestsLeft >= 0;
  }

  #shareNow(): void {
    if (this.#pass !== 'none') {
      this.#pass = 'again';
      return;
    }
    do {
      this.#pass = 'running';
      this.#shareOnce();
    } while (this.#pass !== 'running');
    this.#pass = 'none';
  }

  #shareOnce(): void {
    const owner = this.#owner;
    this.#requestsLeft = PASS_REQUESTS_MAX;
    if (this.#parked.length > 0) owner.sendParked(this.#parked.splice(0, Math.max(0, this.limit - owner.outstanding)));
    const { room } = this;
    const consumers = [...this.#turns];
    const creditMax = consumers.length === 1 ? room : Math.min(room, 1);
    let free = room;
    for (const consumer of consumers) {
      if (room === 0) consumer.isIdle = false;
      if (consumer.credit > creditMax && !consumer.isDraining && this.#mayRequest()) this.#drain(consumer);
      if (consumer.isDraining) free -= consumer.credit;
    }
    if (room === 0 || !owner.mayGrant || this.#pass === 'again') return;
    if (consumers.length === 1) {
      consumers[0].grant(Math.min(consumers[0].room, room - consumers[0].credit));
      return;
    }

    const ready = consumers.filter((consumer) => consumer.credit === 0 && consumer.room > 0);
    const busy = ready.filter((consumer) => !consumer.isIdle);
    for (const consumer of ready) if (consumer.isIdle && this.#mayRequest()) consumer.grant(1);
    for (const [index, consumer] of busy.entries()) {
      const part = Math.min(consumer.room, Math.ceil(free / (busy.length - index)));
      if (part <= 0 || !this.#mayRequest() || !this.#turns.delete(consumer)) continue;
      free -= part;
      this.#turns.add(consumer);
      consumer.grant(part);
      this.#drain(consumer);
    }
  }

  #drain(consumer: Consumer): void {
    consumer.isDraining = true;
    consumer.subscription?.drain(() => {
      consumer.isDraining = false;
      consumer.isIdle = consumer.credit > 0;
      consumer.credit = 0;
      this.#owner.renew(consumer);
    });
  }
}

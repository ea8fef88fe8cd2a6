import { pack, unpack } from 'msgpackr';
import type { GroupLog, Sequence, StateTable } from '../../../journal/ports.js';

/*
  A QoS 2 message of a queue must go to one session only (MQTT-4.8.2-4), but the queue and the session commit in different log groups.
  So the queue commits an offer before a persistent session gets the message, in a table of the queue's group:

    shared-offer    "<sequence> <key of the queue>" -> msgpack [key of the session, its number]

  The offer ends when the session's home says that the session has taken the message, or when the session gives it back. An empty value
  means that it is taken and still has to be settled. A clean member gets such an offer: it can give the message back during this lead,
  but a later leader cannot know what became of it, and counts it as `in-doubt`. The migration to format 9 also writes those
  for the claims of older sessions.
*/
const TABLE = 'shared-offer';
const TAKEN: Uint8Array = new Uint8Array(0);

/** A persistent session. Its number tells it from earlier and later sessions of the same client. */
export type SessionName = readonly [key: string, uid: number];

export interface Offer {
  /** Null: the message is taken. */
  readonly session: SessionName | null;
  /** The member that got the message during this lead; 0 if the offer is from an earlier lead. */
  readonly consumer: number;
}

/** The offers of one queue in one log group. */
export class Offers {
  readonly #table: StateTable;
  readonly #key: string;
  readonly #bySequence = new Map<Sequence, Offer>();
  /** Finds the offers of a member that leaves, without visiting those of all others. */
  readonly #byConsumer = new Map<number, Map<Sequence, Offer>>();

  constructor(log: GroupLog, key: string) {
    this.#table = log.table(TABLE);
    this.#key = key;
  }

  /** Reads the rows of a group into the offers of its queues, and deletes those of queues that no longer exist. */
  static restore(log: GroupLog, offersOf: (key: string) => Offers | undefined): void {
    const table = log.table(TABLE);
    for (const [name, value] of [...table.entries()]) {
      const space = name.indexOf(' ');
      const offers = offersOf(name.slice(space + 1));
      if (offers === undefined) table.delete(name);
      else offers.#add(Number(name.slice(0, space)), { session: sessionOf(value), consumer: 0 });
    }
  }

  get isEmpty(): boolean {
    return this.#bySequence.size === 0;
  }

  get(sequence: Sequence): Offer | undefined {
    return this.#bySequence.size === 0 ? undefined : this.#bySequence.get(sequence);
  }

  hasAnyTo(consumer: number): boolean {
    return this.#byConsumer.has(consumer);
  }

  /** Returns a copy of the offers to one consumer. */
  to(consumer: number): (readonly [Sequence, Offer])[] {
    return [...(this.#byConsumer.get(consumer) ?? [])];
  }

  put(sequence: Sequence, offer: Offer): void {
    this.#remove(sequence);
    this.#add(sequence, offer);
    this.#table.put(`${sequence} ${this.#key}`, offer.session === null ? TAKEN : pack(offer.session));
  }

  delete(sequence: Sequence): void {
    if (this.#remove(sequence)) this.#table.delete(`${sequence} ${this.#key}`);
  }

  clear(): void {
    for (const sequence of this.#bySequence.keys()) this.delete(sequence);
  }

  #add(sequence: Sequence, offer: Offer): void {
    this.#bySequence.set(sequence, offer);
    const own = this.#byConsumer.get(offer.consumer);
    if (own === undefined) this.#byConsumer.set(offer.consumer, new Map([[sequence, offer]]));
    else own.set(sequence, offer);
  }

  /** @returns whether the message was on offer. */
  #remove(sequence: Sequence): boolean {
    const offer = this.get(sequence);
    if (offer === undefined) return false;
    this.#bySequence.delete(sequence);
    const own = this.#byConsumer.get(offer.consumer);
    own?.delete(sequence);
    if (own?.size === 0) this.#byConsumer.delete(offer.consumer);
    return true;
  }
}

/** A row that cannot be read names a session that does not exist, so its message is given again. */
function sessionOf(value: Uint8Array): SessionName | null {
  if (value.length === 0) return null;
  try {
    const name: unknown = unpack(value);
    if (Array.isArray(name) && typeof name[0] === 'string' && typeof name[1] === 'number') return [name[0], name[1]];
    return ['', 0];
  } catch {
    return ['', 0];
  }
}

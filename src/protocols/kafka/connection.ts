import type { Rights, RightsBook } from '../../auth/ports.js';
import { assert } from '../../base/assert.js';
import type { Cause } from '../../broker/cause.js';
import { Connection } from '../../broker/clients/connection.js';
import type { CommandSink, ConnectionId } from '../../transport/ports.js';
import { type Client, KnownRights, tenantOf } from './client.js';
import { Login } from './login.js';

/** So many requests of a connection may be unanswered; clients have five. Then it is not read on. */
const UNANSWERED_MAX = 64;
/** What is still to be written is, for so long. */
const LINGER_MS = 2000;

/** The place of an answer among those of its connection. */
export interface Place {
  /** Undefined: not known yet. Null: the client expects none. */
  bytes: Uint8Array | null | undefined;
}

/** One connection. Answers leave in the order of the requests, whichever is ready first: clients match them by that. */
export class KafkaConnection extends Connection implements Client {
  readonly version = 0;
  readonly login: Login = new Login();
  /** Of the client. */
  readonly address: string;
  /** Requests that came while somebody finds out whose they are; null: nobody does. */
  held: Uint8Array[] | null = null;
  readonly #commands: CommandSink;
  readonly #places: Place[] = [];
  #isFull = false;
  readonly #rights = new KnownRights();

  constructor(id: ConnectionId, listener: number, address: string, commands: CommandSink) {
    super(id, listener);
    this.address = address;
    this.#commands = commands;
  }

  get isClosing(): boolean {
    return this.phase === 'closing';
  }

  get tenantName(): string {
    return tenantOf(this.identity);
  }

  rightsBy(book: RightsBook): Rights {
    assert(this.identity !== null, 'who is not let in asks for nothing');
    return this.#rights.of(this.identity, book);
  }

  /** Requests wait from now on until `serveHeld`. */
  hold(): void {
    if (this.held !== null) return;
    this.held = [];
    this.#pause();
  }

  /** In the order in which they came. One of them may make the rest wait again. */
  serveHeld(serve: (frame: Uint8Array) => void): void {
    const frames = this.held ?? [];
    this.held = null;
    this.#resume();
    for (const frame of frames) {
      if (this.isClosing) return;
      serve(frame);
    }
  }

  /** A request came. */
  expectAnswer(): Place {
    const place: Place = { bytes: undefined };
    this.#places.push(place);
    if (this.#places.length >= UNANSWERED_MAX && !this.#isFull) {
      this.#isFull = true;
      this.#pause();
    }
    return place;
  }

  /** @param parts of the whole frame, good during the call alone; null: no answer is sent. */
  answer(place: Place, parts: readonly Uint8Array[] | null): void {
    if (this.isClosing) return;
    if (place !== this.#places[0]) {
      place.bytes = parts === null ? null : Buffer.concat(parts);
      return;
    }
    this.#places.shift();
    if (parts !== null) this.#commands.sendParts(this.id, parts);
    for (let next = this.#places.at(0); next?.bytes !== undefined; next = this.#places.at(0)) {
      this.#places.shift();
      if (next.bytes !== null) this.#commands.sendParts(this.id, [next.bytes]);
    }
    if (!this.#isFull || this.#places.length * 2 > UNANSWERED_MAX) return;
    this.#isFull = false;
    this.#resume();
  }

  close(): void {
    if (this.isClosing) return;
    this.phase = 'closing';
    this.login.abandon();
    this.#places.length = 0;
    this.#commands.close(this.id, LINGER_MS);
  }

  /** Kafka has no words for it. */
  override end(_cause: Cause, _sentence: string): void {
    this.close();
  }

  #pause(): void {
    this.pauses += 1;
    if (this.pauses === 1) this.#commands.pauseReading(this.id);
  }

  #resume(): void {
    this.pauses -= 1;
    if (this.pauses === 0 && !this.isClosing) this.#commands.resumeReading(this.id);
  }

  /* Records come as whole batches, which are answered by whoever stored them. */

  override get receiveMax(): number {
    return 0;
  }

  override acceptRun(): void {
    assert(false, 'it publishes no runs');
  }

  override refuseRun(): void {
    assert(false, 'it publishes no runs');
  }

  override acknowledge(): void {
    assert(false, 'it publishes no runs');
  }

  override refuse(): void {
    assert(false, 'it publishes no runs');
  }
}

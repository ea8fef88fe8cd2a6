import dns, { type LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { type Clock, SystemClock } from './clock.js';
import { systemCodeOf } from './errors.js';

/*
  A look-up takes 5 s for each name server that is down (resolv.conf(5)), and it cannot be cancelled. If each attempt to connect made its
  own, none would meet a shorter deadline, and the abandoned look-ups would pile up in the thread pool. So attempts share one look-up for
  each name, and its answer also serves later attempts for as long as the name servers are slow.
*/

/** How long a caller waits for a new answer before it gets the previous one. */
const WAIT_MS_MAX = 250;
/** An older answer is not used, because its addresses may belong to another machine by now. */
const ANSWER_AGE_MS_MAX = 60_000;
const ANSWERS_MAX = 1024;

type Resolve = (host: string, hints: number) => Promise<LookupAddress[]>;

export class HostLookups {
  readonly #resolve: Resolve;
  readonly #clock: Clock;
  readonly #running = new Map<string, Promise<LookupAddress[]>>();
  /** The oldest answer comes first. */
  readonly #answers = new Map<string, { readonly addresses: LookupAddress[]; readonly atMs: number }>();

  constructor(resolve: Resolve, clock: Clock) {
    this.#resolve = resolve;
    this.#clock = clock;
  }

  /** @param hints the flags of getaddrinfo. @returns at least one address. */
  addressesOf(host: string, hints = 0): Promise<LookupAddress[]> {
    const key = `${hints} ${host}`;
    const running = this.#running.get(key) ?? this.#lookUp(key, host, hints).finally(() => this.#running.delete(key));
    this.#running.set(key, running);
    const previous = this.#answers.get(key);
    if (previous === undefined || this.#clock.monotonicMs() - previous.atMs > ANSWER_AGE_MS_MAX) return running;
    return new Promise((resolve, reject) => {
      const timer = setTimeout(resolve, WAIT_MS_MAX, previous.addresses);
      void running.then(resolve, reject).finally(() => clearTimeout(timer));
    });
  }

  async #lookUp(key: string, host: string, hints: number): Promise<LookupAddress[]> {
    try {
      const addresses = await this.#resolve(host, hints);
      this.#answers.delete(key);
      const [oldest] = this.#answers.keys();
      if (this.#answers.size >= ANSWERS_MAX) this.#answers.delete(oldest);
      this.#answers.set(key, { addresses, atMs: this.#clock.monotonicMs() });
      return addresses;
    } catch (error) {
      if (systemCodeOf(error) === 'ENOTFOUND') this.#answers.delete(key);
      throw error;
    }
  }
}

/** All connections of a thread share its look-ups. */
export const HOST_LOOKUPS: HostLookups = new HostLookups(
  (host, hints) => dns.promises.lookup(host, { all: true, hints }),
  new SystemClock(),
);

/** The option `lookup` for a socket that accepts both address families. */
export const sharedLookup: LookupFunction = (host, { all, hints }, done) => {
  HOST_LOOKUPS.addressesOf(host, hints).then(
    (addresses) => (all === true ? done(null, addresses) : done(null, addresses[0].address, addresses[0].family)),
    (error: NodeJS.ErrnoException) => done(error, []),
  );
};

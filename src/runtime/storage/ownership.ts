import type { Clock } from '../../base/clock.js';
import type { Logger } from '../../base/logger.js';
import { ObjectError } from '../../storage/objects/ports.js';
import { claimIdentity, identityName, identityText, readIdentity, type StoreIdentity } from './identity.js';
import type { StoreFault } from './status.js';
import type { StoreRequests } from './store-requests.js';

const CHECK_MS = 20_000;
/** After a check that failed or found another cluster, the next one comes sooner, so that work resumes soon. */
const RECHECK_MS = 5000;
const FRESH_MS = 60_000;

/**
 * Knows whether the store is this cluster's. An empty store is claimed by the first write and not at the start: a new node is a cluster of its
 * own until it joins another, and must not take that cluster's store meanwhile.
 */
export class Ownership {
  /** Null while the node's cluster is not settled. */
  clusterId: string | null = null;
  readonly #requests: StoreRequests;
  readonly #clock: Clock;
  readonly #log: Logger;
  /** The result of the last check that succeeded, and when it began. */
  #found: StoreIdentity | null = null;
  #foundMs = Number.NEGATIVE_INFINITY;
  #checking: Promise<void> | null = null;
  #nextCheckMs = Number.NEGATIVE_INFINITY;
  #foreign: StoreFault | null = null;

  constructor(requests: StoreRequests, clock: Clock, log: Logger) {
    this.#requests = requests;
    this.#clock = clock;
    this.#log = log;
  }

  get hasChecked(): boolean {
    return Number.isFinite(this.#foundMs);
  }

  /** Null unless the store belongs to another cluster. */
  get foreign(): StoreFault | null {
    const found = this.#found;
    if (found === null || this.clusterId === null || found.cluster === this.clusterId) {
      this.#foreign = null;
      return null;
    }
    const message =
      `the store belongs to cluster ${found.cluster}, so nothing is uploaded or deleted. Give this cluster a storage.remote.url of its own. ` +
      `Only if it replaces that cluster for good, add the object ${identityName(found.number + 1)} with the text ${identityText(this.clusterId)}`;
    if (this.#foreign?.message !== message) {
      this.#log.error('storage.foreign', message);
      this.#foreign = { fault: 'foreign', message, atMs: this.#clock.nowMs() };
    }
    return this.#foreign;
  }

  /** Resolves if the store was found to be this cluster's within the last minute. It rejects with an ObjectError otherwise. */
  async confirm(): Promise<void> {
    if (!this.#isKnown()) await this.#checking;
    if (!this.#isKnown()) await this.#check(true);
    const { foreign } = this;
    if (foreign !== null) {
      this.#requests.counts.failures.foreign += 1;
      throw new ObjectError('foreign', foreign.message);
    }
    if (this.#found?.cluster !== this.clusterId) throw new ObjectError('unavailable', 'this node does not know its cluster yet');
    if (!this.#isKnown()) throw new ObjectError('timeout', 'the store took more than a minute to say whose it is');
  }

  /** Makes the next tick check. */
  checkSoon(): void {
    this.#nextCheckMs = Number.NEGATIVE_INFINITY;
  }

  /** The regular checks also notice an outage while nothing else uses the store. */
  tick(): void {
    if (this.#checking !== null || this.#clock.monotonicMs() < this.#nextCheckMs) return;
    this.#check(false).catch(() => {}); // StoreHealth has the fault.
  }

  #isKnown(): boolean {
    return this.#found !== null && this.#clock.monotonicMs() - this.#foundMs < FRESH_MS;
  }

  #check(claims: boolean): Promise<void> {
    this.#checking ??= this.#readOrClaim(claims).finally(() => {
      this.#checking = null;
    });
    return this.#checking;
  }

  async #readOrClaim(claims: boolean): Promise<void> {
    const call = this.#requests.begin('check');
    let pauseMs = RECHECK_MS;
    try {
      [this.#foundMs, this.#found] = await this.#requests.retrying(call, async (store, signal) => {
        const startMs = this.#clock.monotonicMs();
        const found = await readIdentity(store, signal);
        const cluster = this.clusterId;
        const lost = this.#found?.cluster === cluster ? this.#found : null;
        if (found !== null || cluster === null || (!claims && lost === null)) return [startMs, found] as const;
        if (lost !== null) this.#log.warn('storage.identity-lost', 'the identity has vanished from the remote store, and is written again');
        return [startMs, await claimIdentity(store, lost ?? { number: 1, cluster }, signal)] as const;
      });
      this.#requests.succeed(call);
      if (this.foreign === null && !call.wasSlow) pauseMs = CHECK_MS;
    } finally {
      this.#nextCheckMs = this.#clock.monotonicMs() + pauseMs;
    }
  }
}

import type { Clock } from '../../../base/clock.js';
import type { Logger } from '../../../base/logger.js';
import type { Random } from '../../../base/random.js';
import { ObjectError } from '../../../storage/objects/ports.js';
import { type AskCatalogue, Claims } from './claims.js';
import { claimIdentity, identityName, identityText, readIdentity, type StoreIdentity } from './identity.js';
import type { StoreFault } from './status.js';
import type { StoreRequests } from './store-requests.js';

const CHECK_MS = 20_000;
/** After a check that failed or found another cluster, the next one comes sooner, so that work resumes soon. */
const RECHECK_MS = 5000;
const FRESH_MS = 60_000;

export interface OwnershipParts {
  readonly requests: StoreRequests;
  /** Undefined in a restore, which has no catalogue yet. Its cluster id is new, so no copy can have it. */
  readonly askCatalogue: AskCatalogue | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Called whenever `mayEvict` may have changed. */
  readonly onChecked: () => void;
}

/**
 * Knows whether the store is this cluster's. An empty store is claimed by the first write and not at the start: a new node is a cluster of its
 * own until it joins another, and must not take that cluster's store meanwhile. The identity tells clusters apart, and `Claims` tells a
 * cluster from its copies.
 */
export class Ownership {
  /** Null while the node's cluster is not settled. */
  clusterId: string | null = null;
  readonly #parts: OwnershipParts;
  readonly #requests: StoreRequests;
  readonly #clock: Clock;
  readonly #log: Logger;
  /** The result of the last check that succeeded, and when it began. */
  #found: StoreIdentity | null = null;
  #foundMs = Number.NEGATIVE_INFINITY;
  #checking: Promise<void> | null = null;
  #nextCheckMs = Number.NEGATIVE_INFINITY;
  #foreign: StoreFault | null = null;
  #hasFailed = false;
  #lastClaims: Claims | null = null;

  constructor(parts: OwnershipParts) {
    this.#parts = parts;
    this.#requests = parts.requests;
    this.#clock = parts.clock;
    this.#log = parts.log;
  }

  get hasChecked(): boolean {
    return Number.isFinite(this.#foundMs);
  }

  /**
   * The owner of a store may delete any object, so no other broker may give up its local records. A store that cannot be reached does not
   * stop evictions, because the disk would fill up.
   */
  get mayEvict(): boolean {
    if (this.foreign !== null) return false;
    if (!this.hasChecked) return this.#hasFailed;
    return this.#found === null || (this.clusterId !== null && this.#claims?.hasTried !== false);
  }

  /** Null unless the store belongs to another cluster, or to another copy of this one. */
  get foreign(): StoreFault | null {
    const found = this.#found;
    if (found === null || this.clusterId === null || (found.cluster === this.clusterId && this.#claims?.isForeign !== true)) {
      this.#foreign = null;
      return null;
    }
    const takeOver = `add the object ${identityName(found.number + 1)} with the text ${identityText(this.clusterId)}`;
    const message =
      found.cluster === this.clusterId
        ? 'another copy of this data directory has used the store since the two were the same, so nothing is uploaded, deleted or evicted. ' +
          `Stop this broker if it is the copy or is outdated. Only if it replaces the other for good, stop the other and ${takeOver}`
        : `the store belongs to cluster ${found.cluster}, so nothing is uploaded or deleted. Give this cluster a storage.remote.url of its own. ` +
          `Only if it replaces that cluster for good, ${takeOver}`;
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
    await this.#claims?.confirm();
    this.#refuseIfForeign();
    if (this.#found?.cluster !== this.clusterId) throw new ObjectError('unavailable', 'this node does not know its cluster yet');
    if (!this.#isKnown()) throw new ObjectError('timeout', 'the store took more than a minute to say whose it is');
  }

  /** Rejects with an ObjectError if a copy of this broker has claimed the store before this call. Call `confirm` first. */
  async confirmClaim(): Promise<void> {
    await this.#claims?.confirmNow();
    this.#refuseIfForeign();
  }

  /** The store has new records, which a copy of the data directory would not know. */
  onRecordsUploaded(): void {
    this.#claims?.onUploaded();
  }

  /** Makes the next tick check. */
  checkSoon(): void {
    this.#nextCheckMs = Number.NEGATIVE_INFINITY;
  }

  /** The regular checks also notice an outage while nothing else uses the store. */
  tick(): void {
    this.#claims?.tick();
    // An operator who hands the store over to this copy adds an identity, which should be noticed soon.
    if (this.#claims?.isForeign === true) this.#nextCheckMs = Math.min(this.#nextCheckMs, this.#clock.monotonicMs() + RECHECK_MS);
    if (this.#checking !== null || this.#clock.monotonicMs() < this.#nextCheckMs) return;
    this.#check(false).catch(() => {}); // StoreHealth has the fault.
  }

  /** Null unless the store's identity names this cluster. */
  get #claims(): Claims | null {
    const { askCatalogue } = this.#parts;
    const found = this.#found;
    if (askCatalogue === undefined || found === null || found.cluster !== this.clusterId) return null;
    if (this.#lastClaims?.identity !== found.number) this.#lastClaims = new Claims(found.number, { ...this.#parts, askCatalogue });
    return this.#lastClaims;
  }

  #refuseIfForeign(): void {
    const { foreign } = this;
    if (foreign === null) return;
    this.#requests.counts.failures.foreign += 1;
    throw new ObjectError('foreign', foreign.message);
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
      this.#claims?.tick();
    } catch (error) {
      this.#hasFailed = true;
      throw error;
    } finally {
      this.#nextCheckMs = this.#clock.monotonicMs() + pauseMs;
      this.#parts.onChecked();
    }
  }
}

import type { Clock } from '../../../base/clock.js';
import type { Random } from '../../../base/random.js';
import { randomToken } from '../../../journal/tiering/object-names.js';
import { ObjectError } from '../../../storage/objects/ports.js';
import { type Claim, type ClaimListing, createClaim, isSameClaim, listClaims } from './claim-objects.js';
import type { ClaimAnswer, ClaimRequest } from './claim-record.js';
import type { Call, StoreRequests } from './store-requests.js';

/*
  A copy of a data directory has the cluster id of its original, so the store's identity cannot tell the two apart, and each would delete
  the other's new objects as orphans. Therefore a broker uses the store only while its catalogue has the store's newest claim:

    1. read the newest claim, N, from the store; refuse the store unless the catalogue has it
    2. record claim N + 1, with a random token, in the catalogue
    3. create claim N + 1 in the store unless it exists, and read the newest claim again

  Each node does this before its first write, so of two copies only the one that comes first to step 3 goes on. It does it again after
  uploads, which outdates the snapshots that were taken while it ran. The catalogue has both claims from step 2 on, so a crash at any step
  is harmless. The nodes of a cluster share their catalogue, so they accept each other's claims, and a copied cluster loses as a whole.
*/

const CHECK_MS = 20_000;
/** After a check that failed or found the claim of a copy, the next one comes sooner, so that work resumes soon. */
const RECHECK_MS = 5000;
const FRESH_MS = 60_000;
/** A node that keeps uploading renews its claim this often. */
const RENEW_MS = 5000;
/** Limits the rounds of one check. A round is repeated only if another claim was created meanwhile. */
const ROUNDS_MAX = 16;
const DELETIONS_MAX = 8;
const NO_CATALOGUE = 'the claim to the store cannot be checked or recorded, because the catalogue is unavailable';

/** Asks the catalogue about a claim. It never rejects. */
export type AskCatalogue = (request: ClaimRequest) => Promise<ClaimAnswer>;

export interface ClaimsParts {
  readonly requests: StoreRequests;
  readonly askCatalogue: AskCatalogue;
  readonly clock: Clock;
  readonly random: Random;
  /** Called after each check, whatever its outcome. */
  readonly onChecked: () => void;
}

/** Makes and checks this node's claims under one identity of the store, which names this node's cluster. */
export class Claims {
  readonly identity: number;
  /** The last check found that another copy of this broker has made the newest claim. */
  isForeign = false;
  /** At least one check has ended, perhaps with a failure. */
  hasTried = false;
  readonly #parts: ClaimsParts;
  /** This node has made a claim since its thread started, or since the store was last foreign. */
  #hasClaimed = false;
  /** The newest claim at the last check that found it to be this broker's, and when that check began. */
  #own: Claim | null = null;
  #ownMs = Number.NEGATIVE_INFINITY;
  /** The last claim that this node has tried to create. It is used again after a failure, because the request may still arrive. */
  #attempt: Claim | null = null;
  #hasNewUploads = false;
  #nextRenewalMs = Number.NEGATIVE_INFINITY;
  #nextCheckMs = Number.NEGATIVE_INFINITY;
  #checking: Promise<void> | null = null;
  #renewing: Promise<void> | null = null;

  constructor(identity: number, parts: ClaimsParts) {
    this.identity = identity;
    this.#parts = parts;
  }

  /** Resolves when `isForeign` is true, or was found false within the last minute. It rejects with an ObjectError. */
  async confirm(): Promise<void> {
    if (!this.isForeign && !(this.#hasClaimed && this.#parts.clock.monotonicMs() - this.#ownMs < FRESH_MS)) await this.#check();
  }

  /** Like `confirm`, but by a look at the store that begins after this call. */
  async confirmNow(): Promise<void> {
    await this.#checking?.catch(() => {}); // The next check reports a lasting failure.
    await this.#check(this.#own);
  }

  onUploaded(): void {
    this.#hasNewUploads = true;
  }

  /** Call it once a second. */
  tick(): void {
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs >= this.#nextCheckMs) this.#check().catch(() => {}); // The next write reports the failure.
    if (this.#hasClaimed && this.#hasNewUploads && nowMs >= this.#nextRenewalMs) this.#renewing ??= this.#renew();
  }

  /** No write waits for a renewal, so uploads go on while the catalogue has no leader. */
  async #renew(): Promise<void> {
    this.#hasNewUploads = false;
    try {
      await this.#examine(true, null);
    } catch (error) {
      if (!(error instanceof ObjectError)) throw error;
      this.#hasNewUploads = true;
    } finally {
      this.#nextRenewalMs = this.#parts.clock.monotonicMs() + RENEW_MS;
      this.#renewing = null;
    }
  }

  #check(known: Claim | null = null): Promise<void> {
    this.#checking ??= this.#runCheck(known);
    return this.#checking;
  }

  async #runCheck(known: Claim | null): Promise<void> {
    let pauseMs = RECHECK_MS;
    try {
      await this.#examine(!this.#hasClaimed, known);
      if (!this.isForeign) pauseMs = CHECK_MS;
    } finally {
      if (known === null) this.#nextCheckMs = this.#parts.clock.monotonicMs() + pauseMs;
      this.#checking = null;
      this.hasTried = true;
      this.#parts.onChecked();
    }
  }

  /** Finds out whose the newest claim is. @param mustClaim whether it also adds a claim. It always does so in a store without any. */
  async #examine(mustClaim: boolean, known: Claim | null): Promise<void> {
    const { requests, clock, askCatalogue } = this.#parts;
    const call = requests.begin('claim');
    const startMs = clock.monotonicMs();
    let listing = await this.#list(call, known);
    for (let round = 0; round < ROUNDS_MAX; round += 1) {
      const { newest, obsolete } = listing;
      const next = mustClaim || newest === null ? this.#successorOf(newest) : null;
      const answer = await askCatalogue({ newest, next, wasForeign: this.isForeign });
      if (answer === 'unavailable') throw requests.fail(call, new ObjectError('unavailable', NO_CATALOGUE));
      if (answer === 'own' && next === null) return this.#becomeOwn(call, newest, startMs);
      if (answer === 'own' && next !== null)
        await requests.retrying(call, (store, signal) => createClaim(store, this.identity, next, signal));
      listing = await this.#list(call, null);
      // The catalogue forgets a claim when there are newer ones, so its refusal counts only if that claim is still the newest.
      if (answer === 'foreign' && newest !== null && isSameClaim(newest, listing.newest)) return this.#becomeForeign(call);
      if (answer === 'own' && next !== null && isSameClaim(next, listing.newest)) {
        this.#hasClaimed = true;
        this.isForeign = false;
        this.#becomeOwn(call, next, startMs);
        void this.#deleteObsolete(obsolete);
        return;
      }
      // The claim that another node has just made renews this node's as well, if the catalogue has it.
      if (this.#hasClaimed) mustClaim = false;
    }
    throw requests.fail(call, new ObjectError('unavailable', 'the store did not keep the claim of this node'));
  }

  #becomeOwn(call: Call, claim: Claim | null, sinceMs: number): void {
    this.#parts.requests.succeed(call);
    this.#own = claim;
    this.#ownMs = Math.max(this.#ownMs, sinceMs);
  }

  #becomeForeign(call: Call): void {
    this.#parts.requests.succeed(call);
    this.isForeign = true;
    this.#hasClaimed = false;
    this.#own = null;
  }

  #successorOf(newest: Claim | null): Claim {
    const { random } = this.#parts;
    const number = (newest?.number ?? 0) + 1;
    const attempt = this.#attempt;
    if (attempt?.number === number && (newest === null || attempt.chain === newest.chain)) return attempt;
    this.#attempt = { chain: newest?.chain ?? randomToken(random), number, token: randomToken(random) };
    return this.#attempt;
  }

  #list(call: Call, known: Claim | null): Promise<ClaimListing> {
    return this.#parts.requests.retrying(call, (store, signal) => listClaims(store, this.identity, known, signal));
  }

  async #deleteObsolete(names: readonly string[]): Promise<void> {
    const { requests } = this.#parts;
    const call = requests.begin('claim');
    try {
      for (const name of names.slice(0, DELETIONS_MAX)) await requests.once(call, (store, signal) => store.delete(name, signal));
    } catch (error) {
      if (!(error instanceof ObjectError)) throw error; // The next claim deletes what is left.
    }
  }
}

import * as z from 'zod';
import { BrokerError } from '../../../base/errors.js';
import type { Command, CommandOutcome } from '../../../metadata/catalogue/commands.js';
import { STORE_CLAIMS_KEY } from '../../../metadata/cluster-records.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import { type Claim, isSameClaim } from './claim-objects.js';

/*
  The claims that this broker has made or is about to make (see claims.ts):

    setting   scope 0, key "formation.store-claims"   [{"chain":"...","number":7,"token":"..."}, ...], oldest first

  The key is reserved, so gRPC refuses to write it, and nodes leave it out of a restore, so no feature level is needed.
*/

/** A node with a wrong URL has a chain of its own, which must not displace that of the other nodes. All must fit into a setting. */
const CHAINS_MAX = 8;
/** Limits the earlier claims of one chain. Some never reached the store, and others are still the newest in a copy of the store. */
const EARLIER_CLAIMS_MAX = 64;
/** Limits the proposals of one request, which are repeated when another node has changed the record first. */
const PROPOSALS_MAX = 16;
const RECORD = z.array(z.object({ chain: z.string(), number: z.number(), token: z.string() }));

export interface ClaimRequest {
  /** The newest claim in the store; null if it has none. */
  readonly newest: Claim | null;
  /** The claim to record if `newest` is this broker's; null to record nothing. */
  readonly next: Claim | null;
  /** An earlier answer was `foreign`, so the node's own copy of the catalogue is enough to repeat it. */
  readonly wasForeign: boolean;
}

/** `own`: the catalogue has `newest`, and now also `next`. `unavailable`: the catalogue has no leader or cannot be written. */
export type ClaimAnswer = 'own' | 'foreign' | 'unavailable';

export interface ClaimCatalogue {
  readonly catalogue: { readonly reader: Pick<CatalogueReader, 'get'> };
  /** Resolves when `catalogue` has the commands and all earlier ones. It rejects with a BrokerError. */
  propose(commands: readonly Command[]): Promise<readonly CommandOutcome[]>;
}

/** Answers a request of the storage thread, on the main thread. */
export async function answerClaimRequest(metadata: ClaimCatalogue, { newest, next, wasForeign }: ClaimRequest): Promise<ClaimAnswer> {
  let isCurrent = wasForeign;
  try {
    for (let proposals = 0; proposals < PROPOSALS_MAX; proposals += 1) {
      const record = metadata.catalogue.reader.get('setting', STORE_CLAIMS_KEY);
      const { data: claims = [] } = RECORD.safeParse(JSON.parse(record?.value ?? '[]'));
      const isOwn = newest === null || claims.some((claim) => isSameClaim(claim, newest));
      if (isOwn && (next === null || claims.some((claim) => isSameClaim(claim, next)))) return 'own';
      if (!isOwn && isCurrent) return 'foreign';
      // This node's copy may lag behind the node that made the claim. Writing the record unchanged brings the copy up to date.
      const value = JSON.stringify(isOwn && next !== null ? withClaim(claims, newest, next) : claims);
      const expected = record?.revision ?? 0;
      const [outcome] = await metadata.propose([{ kind: 'put-setting', value: { ...STORE_CLAIMS_KEY, value }, expected }]);
      if (isOwn && outcome.isOk) return 'own';
      isCurrent = true;
    }
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
  }
  return 'unavailable';
}

function withClaim(claims: readonly Claim[], newest: Claim | null, next: Claim): Claim[] {
  const others = claims.filter(({ chain }) => chain !== next.chain);
  const keptChains = new Set([...new Set(others.map(({ chain }) => chain))].slice(1 - CHAINS_MAX));
  const earlier = claims.filter((claim) => claim.chain === next.chain && !isSameClaim(claim, newest));
  return [
    ...others.filter(({ chain }) => keptChains.has(chain)),
    ...earlier.slice(-EARLIER_CLAIMS_MAX),
    ...(newest === null ? [] : [newest]),
    next,
  ];
}

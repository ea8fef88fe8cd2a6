import { ObjectError, type ObjectPage, type ObjectStore } from '../../../storage/objects/ports.js';

/*
  The claims in the store (see claims.ts). Each identity has a folder of them, so a new identity begins without any. A claim is created and
  never replaced, and the highest number counts.

    claims/IDENTITY/NUMBER    {"format":1,"chain":"<random, the same in all claims of the folder>","token":"<random>"}
*/

const FORMAT = 1;
const BYTES_MAX = 4096;
/** It also matches the temporary file that a crash may leave beside a claim. */
const NAME = /\/(\d{12})(\..+)?$/;
const TOKEN = /^[0-9a-f]{1,64}$/;
/** The claims before the newest one stay for a while, because another node may have listed them and be about to read one. */
const CLAIMS_KEPT = 3;
/** Only the operator knows whether a claim that cannot be read is this broker's. */
const DAMAGE_CURE = 'Delete it if no other broker uses the store';

export interface Claim {
  /** Tells the claims of different stores and identities apart. */
  readonly chain: string;
  readonly number: number;
  readonly token: string;
}

export interface ClaimListing {
  /** Null if the folder has no claim. */
  readonly newest: Claim | null;
  /** The objects that are no longer needed once there is a further claim. */
  readonly obsolete: readonly string[];
}

export function isSameClaim(one: Claim, other: Claim | null): boolean {
  return one.chain === other?.chain && one.number === other.number && one.token === other.token;
}

/** @param known is returned without reading its object if it still has the highest number. It rejects with an ObjectError. */
export async function listClaims(store: ObjectStore, identity: number, known: Claim | null, signal: AbortSignal): Promise<ClaimListing> {
  const numbers = new Map<string, number>();
  let number = 0;
  let next: string | null = null;
  do {
    const page: ObjectPage = await store.list(folderOf(identity), next, signal);
    for (const { name } of page.objects) {
      const match = NAME.exec(name);
      if (match === null) continue;
      numbers.set(name, Number(match[1]));
      if (match[2] === undefined) number = Math.max(number, Number(match[1]));
    }
    next = page.next;
  } while (next !== null);
  const obsolete = [...numbers].filter(([, each]) => each <= number + 1 - CLAIMS_KEPT).map(([name]) => name);
  if (number === 0) return { newest: null, obsolete };
  return { newest: number === known?.number ? known : await readClaim(store, identity, number, signal), obsolete };
}

/** Creates the claim unless its number is taken. Only a new listing tells whether it counts. It rejects with an ObjectError. */
export async function createClaim(store: ObjectStore, identity: number, claim: Claim, signal: AbortSignal): Promise<void> {
  const text = JSON.stringify({ format: FORMAT, chain: claim.chain, token: claim.token });
  await store.create(nameOf(identity, claim.number), Buffer.from(text), signal);
}

async function readClaim(store: ObjectStore, identity: number, number: number, signal: AbortSignal): Promise<Claim> {
  const name = nameOf(identity, number);
  const pieces: Uint8Array[] = [];
  let bytes = 0;
  const take = (piece: Uint8Array): void => {
    bytes += piece.length;
    if (bytes <= BYTES_MAX) pieces.push(piece);
  };
  try {
    await store.get(name, null, take, signal);
  } catch (error) {
    if (!(error instanceof ObjectError && error.fault === 'missing')) throw error;
    throw new ObjectError('unavailable', `the object ${name} was deleted after it was listed`, { cause: error });
  }
  const claim = bytes > BYTES_MAX ? null : parseClaim(Buffer.concat(pieces).toString(), number);
  if (claim === null) throw new ObjectError('damaged', `the object ${name} is damaged, or a newer version wrote it. ${DAMAGE_CURE}`);
  return claim;
}

function parseClaim(text: string, number: number): Claim | null {
  try {
    const { format, chain, token }: Readonly<Record<string, unknown>> = JSON.parse(text);
    return format === FORMAT && isToken(chain) && isToken(token) ? { chain, number, token } : null;
  } catch {
    return null;
  }
}

function isToken(value: unknown): value is string {
  return typeof value === 'string' && TOKEN.test(value);
}

function folderOf(identity: number): string {
  return `claims/${String(identity).padStart(8, '0')}/`;
}

function nameOf(identity: number, number: number): string {
  return folderOf(identity) + String(number).padStart(12, '0');
}

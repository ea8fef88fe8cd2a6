import { ObjectError, type ObjectListing, type ObjectPage, type ObjectStore } from '../../../storage/objects/ports.js';

/*
  Whose store it is. The objects `identity/00000001`, `identity/00000002` and so on each name a cluster, and the highest number counts.
  They are created and never replaced, so of two clusters that race for a number only one wins.

    {"format":1,"cluster":"<the cluster id of the catalogue>"}
*/

export const IDENTITY_FOLDER = 'identity/';
const NAME = /^identity\/(\d{8})$/;
const FORMAT = 1;
const BYTES_MAX = 4096;

export interface StoreIdentity {
  readonly number: number;
  readonly cluster: string;
}

export function identityName(number: number): string {
  return IDENTITY_FOLDER + String(number).padStart(8, '0');
}

export function identityText(cluster: string): string {
  return JSON.stringify({ format: FORMAT, cluster });
}

/** The store's time of the latest identity after the first one; 0 if the store has never changed hands. */
export function lastHandOverMs(identities: readonly ObjectListing[]): number {
  const added = identities.filter(({ name }) => NAME.test(name) && name !== identityName(1));
  return Math.max(0, ...added.map(({ modifiedMs }) => modifiedMs));
}

/** @returns null if no cluster has claimed the store. It rejects with an ObjectError. */
export async function readIdentity(store: ObjectStore, signal: AbortSignal): Promise<StoreIdentity | null> {
  let number = 0;
  let next: string | null = null;
  do {
    const page: ObjectPage = await store.list(IDENTITY_FOLDER, next, signal);
    for (const { name } of page.objects) number = Math.max(number, Number(NAME.exec(name)?.[1] ?? 0));
    next = page.next;
  } while (next !== null);
  if (number === 0) return null;
  const pieces: Uint8Array[] = [];
  let bytes = 0;
  const take = (piece: Uint8Array): void => {
    bytes += piece.length;
    if (bytes <= BYTES_MAX) pieces.push(piece);
  };
  await store.get(identityName(number), null, take, signal);
  const cluster = bytes > BYTES_MAX ? null : clusterIn(Buffer.concat(pieces).toString());
  if (cluster === null) throw new ObjectError('damaged', `the object ${identityName(number)} is damaged, or a newer version wrote it`);
  return { number, cluster };
}

/** Creates an identity unless its number is taken. @returns the identity that counts afterwards, which may be another cluster's. */
export async function claimIdentity(store: ObjectStore, { number, cluster }: StoreIdentity, signal: AbortSignal): Promise<StoreIdentity> {
  await store.create(identityName(number), Buffer.from(identityText(cluster)), signal);
  const found = await readIdentity(store, signal);
  if (found === null || found.number < number)
    throw new ObjectError('damaged', `the store accepted the object ${identityName(number)}, but does not have it`);
  return found;
}

function clusterIn(text: string): string | null {
  try {
    const { format, cluster }: Readonly<Record<string, unknown>> = JSON.parse(text);
    return format === FORMAT && typeof cluster === 'string' && /^[\w.-]{1,128}$/.test(cluster) ? cluster : null;
  } catch {
    return null;
  }
}

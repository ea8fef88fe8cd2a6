import type { SubscribeRequest, SubscriptionOptions } from '../../core/model.js';
import { NO_NUMBER } from '../tenants/tenants.js';
import type { SessionRow } from './rows.js';

/*
  The usual row of a session as a msgpack array, which is a quarter as long as the map (format 19):

    [uid, owner, isSuperuser, claimedAtMs, version, expirySeconds, endsAtMs, [filter, options, filter, options, ...],
     isOwnerStored, tenantNumber, [sinceMs of each subscription], lastSeenMs or null]

    options = qos | noLocal << 2 | retainAsPublished << 3 | retainHandling << 4 | isExclusive << 6, plus 128 times the identifier

  The last four fields came with format 22.
*/

export type ShortRow = readonly [
  uid: number,
  owner: string | null,
  isSuperuser: boolean,
  claimedAtMs: number,
  version: 4 | 5,
  expirySeconds: number,
  endsAtMs: number,
  subscriptions: readonly (string | number)[],
  isOwnerStored?: boolean,
  tenantNumber?: number,
  sinceMs?: readonly number[],
  lastSeenMs?: number | null,
];

const IDENTIFIER_UNIT = 128;

/** Returns null if the row has a field that only the map can store. */
export function shortRowOf(row: SessionRow): ShortRow | null {
  if (row.will !== null || row.roles !== undefined || row.protocol !== undefined || row.unfinishedRetained !== undefined) return null;
  const subscriptions: (string | number)[] = [];
  for (const { filter, options } of row.subscriptions) subscriptions.push(filter, numberOf(options));
  return [
    row.uid,
    row.owner ?? null,
    row.isSuperuser === true,
    row.claimedAtMs,
    row.version,
    row.expirySeconds,
    row.endsAtMs,
    subscriptions,
    row.isOwnerStored === true,
    row.tenantNumber ?? NO_NUMBER,
    row.subscriptions.map(({ options, sinceMs = 0 }) => (options.qos === 0 ? 0 : sinceMs)),
    row.lastSeenMs ?? null,
  ];
}

export function fromShortRow(short: ShortRow): SessionRow {
  const [uid, owner, isSuperuser, claimedAtMs, version, expirySeconds, endsAtMs, flat, isOwnerStored = false, tenantNumber = NO_NUMBER] =
    short;
  const { 10: sinceMs = [], 11: lastSeenMs = null } = short;
  const subscriptions: SubscribeRequest[] = [];
  for (let at = 0; at < flat.length; at += 2)
    subscriptions.push({ filter: String(flat[at]), options: optionsOf(Number(flat[at + 1])), sinceMs: sinceMs.at(at / 2) ?? 0 });
  const row = { uid, owner, isSuperuser, claimedAtMs, version, expirySeconds, endsAtMs, subscriptions, will: null, willAtMs: 0 };
  return {
    ...row,
    ...(isOwnerStored ? { isOwnerStored } : {}),
    ...(tenantNumber === NO_NUMBER ? {} : { tenantNumber }),
    ...(lastSeenMs === null ? {} : { lastSeenMs }),
  };
}

function numberOf({ qos, noLocal, retainAsPublished, retainHandling, identifier, isExclusive }: SubscriptionOptions): number {
  const flags = qos | (Number(noLocal) << 2) | (Number(retainAsPublished) << 3) | (retainHandling << 4) | (isExclusive === true ? 64 : 0);
  return flags + identifier * IDENTIFIER_UNIT;
}

function optionsOf(number: number): SubscriptionOptions {
  const flags = number % IDENTIFIER_UNIT;
  const options = {
    qos: (flags & 3) as 0 | 1 | 2,
    noLocal: (flags & 4) !== 0,
    retainAsPublished: (flags & 8) !== 0,
    retainHandling: ((flags >> 4) & 3) as 0 | 1 | 2,
    identifier: Math.floor(number / IDENTIFIER_UNIT),
  };
  return (flags & 64) === 0 ? options : { ...options, isExclusive: true };
}

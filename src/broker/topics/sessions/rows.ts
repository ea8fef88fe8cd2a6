import { pack, unpack, unpackMultiple } from 'msgpackr';
import type { Identity, QueueLimits } from '../../../auth/ports.js';
import { rolesField } from '../../../base/client-roles.js';
import type { GroupId, Sequence } from '../../../journal/ports.js';
import type { GroupPositions, SubscribeRequest } from '../../core/model.js';
import { DEFAULT_PROTOCOL } from '../clients/protocol.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { Cursors } from '../cursors/cursors.js';
import type { SettledStretch } from '../cursors/taken-sequences.js';
import { noteRecord } from '../cursors/turn.js';
import { NOT_LOGGED } from '../ports.js';
import { NO_NUMBER } from '../tenants/tenants.js';
import type { DurableSession, RestoredFlight } from './durable-session.js';
import { unpackFlights } from './packed-flights.js';
import { fromShortRow, type ShortRow, shortRowOf } from './short-row.js';
import { countersOf, type StoredCounters } from './stored-counters.js';
import { flightsToStore, packFlights, storesQos1 } from './stored-flights.js';
import type { Will } from './will.js';

/*
  What is kept of a session, in two tables of its home (homes/home-rows.ts). The values are msgpack:

    session    what changes with its connections and subscriptions: SessionRow, or its short form (short-row.ts)
    progress   what changes with its messages: ProgressRow

  Since format 22 the home may give a long session row with an Amendment behind it, as a second value.
*/

/** Only a will is kept: the session ends with its connection. */
export const TRANSIENT = 0;
const NONE_SETTLED: readonly Sequence[] = [];

/** The parts of a client's identity that its row does not have otherwise. The access rules need them when its will is due. */
export type WillLogin = Pick<Identity, 'address' | 'source' | 'rules' | 'loggedInAs'>;

export interface SessionRow {
  readonly uid: number;
  /** The user that opened it; not there in rows of earlier versions. */
  readonly owner?: string | null;
  /** See `Session.isOwnerStored`. Since format 22, and only if it is true. */
  readonly isOwnerStored?: true;
  /** See `Tenants.numberToStore`. Since format 22, and only if there is one. */
  readonly tenantNumber?: number;
  readonly isSuperuser?: boolean;
  /** See `Session.sourceRoles`. Since format 15, and only if there are some. */
  readonly roles?: readonly string[];
  /** That it speaks; not there: MQTT. */
  readonly protocol?: string;
  readonly claimedAtMs: number;
  readonly version: 4 | 5;
  readonly expirySeconds: number;
  /** Milliseconds since the epoch; 0: it was on line. Infinity: never. */
  readonly endsAtMs: number;
  /** When its client was last connected. Since format 22, and only if that does not follow from the expiry: see `lastSeenOf`. */
  readonly lastSeenMs?: number;
  /** They have their `sinceMs` since format 22. */
  readonly subscriptions: readonly SubscribeRequest[];
  /** Of the connection, or one that waits for its delay. */
  readonly will: Will | null;
  /** Since format 22, and only with a will. */
  readonly willLogin?: WillLogin;
  /** When the will is due, if it waits. */
  readonly willAtMs: number;
  /** The filters whose retained messages the client may not have completely. Since format 9, and only if there are some. */
  readonly unfinishedRetained?: readonly string[];
  /** Since format 20, and only for a bridge. */
  readonly queueLimits?: QueueLimits;
}

/** All fields of the row as they are now, but only the new or changed subscriptions, and then the filters that are gone. */
type Amendment = readonly [row: SessionRow | ShortRow, removed: readonly string[]];

export interface ProgressRow {
  /** Group, floor, and sequences beyond it that are settled: single ones, and stretches, which are not there in rows of earlier versions. */
  readonly cursors: readonly (readonly [GroupId, Sequence, readonly Sequence[], (readonly SettledStretch[])?])[];
  readonly since: readonly (readonly [filter: string, readonly (readonly [GroupId, Sequence])[]])[];
  readonly flights: readonly RestoredFlight[];
  readonly nextPacketId: number;
  /** See `DurableSession.newestLeadMs`. Rows of earlier versions lack it. */
  readonly newestLeadMs?: number;
  /** The entries of `SentRetained`. Since format 15, and only if there are some. */
  readonly sentRetained?: readonly number[];
  /** Only in the row with which a session falls asleep, and since format 22 in each row of a session that has lost messages. */
  readonly counters?: StoredCounters;
}

interface StoredProgress extends ProgressRow {
  /** Takes the place of `flights`, which is then empty. Since format 17. */
  readonly packedFlights?: Uint8Array;
}

/** Filters whose messages are kept while the client is away. */
export function isKept({ filter, options }: SubscribeRequest): boolean {
  return options.qos > 0 && !filter.startsWith('$share/');
}

/** When the client of an offline session was last connected, by its row; 0 if that is unknown. */
export function lastSeenOf({ lastSeenMs, endsAtMs, expirySeconds }: Pick<SessionRow, 'lastSeenMs' | 'endsAtMs' | 'expirySeconds'>): number {
  return lastSeenMs ?? (endsAtMs > 0 && Number.isFinite(endsAtMs) ? endsAtMs - expirySeconds * 1000 : 0);
}

export function encodeSession(context: ShardContext, session: Session, durable: DurableSession): Uint8Array {
  return pack(storedRowOf(context, session, durable, context.broker.subscriptionsOf(session)));
}

/** Encodes what differs from the session's last whole row, of whose subscriptions only those of these filters have changed. */
export function encodeAmendment(context: ShardContext, session: Session, durable: DurableSession, filters: Iterable<string>): Uint8Array {
  const subscriptions: SubscribeRequest[] = [];
  const removed: string[] = [];
  for (const filter of filters) {
    const held = context.broker.subscriptionOf(session, filter);
    if (held === undefined) removed.push(filter);
    else subscriptions.push({ filter, options: held.options, sinceMs: held.sinceMs });
  }
  return pack([storedRowOf(context, session, durable, subscriptions), removed] satisfies Amendment);
}

function storedRowOf(
  context: ShardContext,
  session: Session,
  durable: DurableSession,
  subscriptions: readonly SubscribeRequest[],
): SessionRow | ShortRow {
  const unfinishedRetained = [...(session.retainedDelivery?.unfinished ?? [])];
  const will = session.connection?.will ?? session.pendingWill;
  const row: SessionRow = {
    uid: durable.uid,
    ...userFieldsOf(context, session),
    ...protocolOf(session),
    claimedAtMs: session.claimedAtMs,
    version: session.version,
    expirySeconds: session.expirySeconds,
    endsAtMs: session.endsAtMs,
    ...(session.connection !== null || durable.lastSeenMs === lastSeenOf(session) ? {} : { lastSeenMs: durable.lastSeenMs }),
    subscriptions,
    will,
    ...(will === null ? {} : willLoginOf(session)),
    willAtMs: session.pendingWill === null ? 0 : session.pendingWillAtMs,
    ...(unfinishedRetained.length === 0 ? {} : { unfinishedRetained }),
  };
  durable.queueLimits = session.identity?.queueLimits ?? durable.queueLimits;
  if (durable.queueLimits !== null) return { ...row, queueLimits: durable.queueLimits };
  return shortRowOf(row) ?? row;
}

/** A session that ends with its connection is kept as long as its will is. */
export function encodeTransient(context: ShardContext, session: Session, will: Will): Uint8Array {
  const { version } = session;
  const nothing = { claimedAtMs: 0, expirySeconds: 0, endsAtMs: 0, subscriptions: [], willAtMs: 0 };
  const row: SessionRow = {
    uid: TRANSIENT,
    ...userFieldsOf(context, session),
    ...protocolOf(session),
    version,
    will,
    ...willLoginOf(session),
    ...nothing,
  };
  return pack(row);
}

function userFieldsOf(
  { tenants }: ShardContext,
  session: Session,
): Pick<SessionRow, 'owner' | 'isOwnerStored' | 'tenantNumber' | 'isSuperuser' | 'roles'> {
  const tenantNumber = tenants.numberToStore(session.tenant);
  return {
    owner: session.owner,
    ...(session.isOwnerStored ? { isOwnerStored: true } : {}),
    ...(tenantNumber === NO_NUMBER ? {} : { tenantNumber }),
    isSuperuser: session.isSuperuser,
    ...rolesField(session.sourceRoles),
  };
}

function willLoginOf({ identity }: Session): Pick<SessionRow, 'willLogin'> {
  if (identity === null) return {};
  const { address, source, rules, loggedInAs } = identity;
  return { willLogin: loggedInAs === undefined ? { address, source, rules } : { address, source, rules, loggedInAs } };
}

function protocolOf({ protocol }: Session): { readonly protocol?: string } {
  return protocol.name === DEFAULT_PROTOCOL ? {} : { protocol: protocol.name };
}

export function encodeProgress(context: ShardContext, session: Session, durable: DurableSession, fallsAsleep = false): Uint8Array {
  durable.forgetSince();
  const packedFlights = durable.restored === null ? packFlights(session) : null;
  const flights = packedFlights === null ? flightsToStore(context, session).concat(durable.restored?.flights ?? []) : [];
  durable.hasFlightsBesideCursors = flights.some(({ group, copy }) => group === NOT_LOGGED || copy !== undefined);
  durable.hasStoredFlights = packedFlights !== null || flights.length > 0;
  const sentRetained = durable.sentRetained?.entries(storesQos1(session)) ?? [];
  const row: StoredProgress = {
    cursors: cursorRowsOf(durable.cursors),
    since: [...durable.latePositions(), ...durable.coming.filter(([, since]) => since.length > 0)],
    flights,
    nextPacketId: durable.restored?.nextPacketId ?? session.outbound?.nextPacketId ?? 1,
    newestLeadMs: durable.newestLeadMs,
    ...(packedFlights === null ? {} : { packedFlights }),
    ...(fallsAsleep || session.drops !== null ? { counters: countersOf(session) } : {}),
  };
  return pack(sentRetained.length > 0 ? { ...row, sentRetained } : row);
}

function cursorRowsOf(cursors: Cursors): ProgressRow['cursors'] {
  const rows: ProgressRow['cursors'][number][] = cursors.restingPositions().map(([group, floor]) => [group, floor, NONE_SETTLED]);
  for (const cursor of cursors.open.values()) {
    const settled: Sequence[] = [];
    cursor.forEach((sequence, isSettled) => {
      if (isSettled) settled.push(sequence);
    });
    const { group, floor, stretches } = cursor;
    rows.push(stretches.length === 0 ? [group, floor, settled] : [group, floor, settled, stretches]);
  }
  return rows;
}

/** Null if the row has another form than any version gave it. */
export function sessionRowOf(value: Uint8Array): SessionRow | null {
  try {
    const [stored, amendment] = unpackMultiple(value) as [unknown, Amendment?];
    const row = checkedRowOf(stored);
    return row === null || amendment === undefined ? row : amended(row, amendment);
  } catch {
    return null; // No msgpack.
  }
}

function checkedRowOf(stored: unknown): SessionRow | null {
  const row = Array.isArray(stored) ? fromShortRow(stored as unknown as ShortRow) : stored; // The check below covers both.
  return isSessionRow(row) ? row : null;
}

function amended(whole: SessionRow, [stored, removed]: Amendment): SessionRow | null {
  const row = checkedRowOf(stored);
  if (row === null) return null;
  const byFilter = new Map([...whole.subscriptions, ...row.subscriptions].map((request) => [request.filter, request]));
  for (const filter of removed) byFilter.delete(filter);
  return { ...row, subscriptions: [...byFilter.values()] };
}

/** What all versions wrote. */
function isSessionRow(row: unknown): row is SessionRow {
  if (typeof row !== 'object' || row === null) return false;
  const { uid, claimedAtMs, expirySeconds, endsAtMs, subscriptions, willAtMs } = row as Partial<Record<keyof SessionRow, unknown>>;
  return [uid, claimedAtMs, expirySeconds, endsAtMs, willAtMs].every((field) => typeof field === 'number') && Array.isArray(subscriptions);
}

/** @throws if the row is damaged. */
export function progressRowOf(value: Uint8Array): ProgressRow {
  const row = unpack(value) as StoredProgress;
  return row.packedFlights === undefined ? row : { ...row, flights: unpackFlights(row.packedFlights) };
}

/** The filters of a session row whose messages are kept. A damaged row has none. */
export function keptFiltersOf(session: Uint8Array): string[] {
  return keptFiltersIn(sessionRowOf(session));
}

export function keptFiltersIn(row: SessionRow | null): string[] {
  try {
    return (row?.subscriptions ?? []).filter(isKept).map(({ filter }) => filter);
  } catch {
    return [];
  }
}

/** The groups in which a progress row has a cursor. A damaged row has none. */
export function cursorGroupsOf(progress: Uint8Array): GroupId[] {
  return floorsOf(progress).map(([group]) => group);
}

/** The floors of the cursors in a progress row. A damaged row has none. */
export function floorsOf(progress: Uint8Array): GroupPositions {
  try {
    return progressRowOf(progress).cursors.map(([group, floor]) => [group, floor]);
  } catch {
    return [];
  }
}

/** Stores the row of a session that is durable or has a will. */
export function storeSessionRow(context: ShardContext, session: Session): void {
  const will = session.connection?.will ?? null;
  if (session.durable !== null) noteRecord(context, session);
  else if (will !== null) {
    const unsaved = context.holder.unsavedOf(session);
    if (unsaved !== null) unsaved.transientRow = encodeTransient(context, session, will);
  }
}

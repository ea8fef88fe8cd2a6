import { pack, unpack } from 'msgpackr';
import type { GroupId, GroupLog, Sequence } from '../../journal/ports.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { DEFAULT_PROTOCOL } from '../context.js';
import type { SettledStretch } from '../cursors/group-cursor.js';
import type { SubscribeRequest } from '../model.js';
import { groupOfPlace, isShared, shareOf } from '../shared/places.js';
import type { Claim } from '../shared/shares.js';
import type { DurableSession, RestoredFlight } from './durable-session.js';
import { AWAITS_PUBCOMP, AWAITS_PUBREC } from './outbound.js';
import type { Will } from './will.js';

/*
  What is kept of a session, in two tables of the group of its shard. Keys are those of sessions (base/tenant-names.ts), values are of msgpack:

    session    what changes with its connections and subscriptions: SessionRow
    progress   what changes with its messages: ProgressRow
*/
const SESSION_TABLE = 'session';
const PROGRESS_TABLE = 'progress';

/** Only a will is kept: the session ends with its connection. */
export const TRANSIENT = 0;

export interface SessionRow {
  readonly uid: number;
  /** The user that opened it; not there in rows of earlier versions. */
  readonly owner?: string | null;
  readonly isSuperuser?: boolean;
  /** That it speaks; not there: MQTT. */
  readonly protocol?: string;
  readonly claimedAtMs: number;
  readonly version: 4 | 5;
  readonly expirySeconds: number;
  /** Milliseconds since the epoch; 0: it was on line. Infinity: never. */
  readonly endsAtMs: number;
  readonly subscriptions: readonly SubscribeRequest[];
  /** Of the connection, or one that waits for its delay. */
  readonly will: Will | null;
  /** When the will is due, if it waits. */
  readonly willAtMs: number;
  /** The filters whose retained messages the client may not have completely. Since format 9, and only if there are some. */
  readonly unfinishedRetained?: readonly string[];
}

export interface ProgressRow {
  /** Group, floor, and sequences beyond it that are settled: single ones, and stretches, which are not there in rows of earlier versions. */
  readonly cursors: readonly (readonly [GroupId, Sequence, readonly Sequence[], (readonly SettledStretch[])?])[];
  readonly since: readonly (readonly [filter: string, readonly (readonly [GroupId, Sequence])[]])[];
  readonly flights: readonly RestoredFlight[];
  readonly nextPacketId: number;
  /** Messages of shared subscriptions that are the session's: their queues may not know it. Not there in rows of earlier versions. */
  readonly claims?: readonly Claim[];
}

export function writeSession(context: ShardContext, session: Session, durable: DurableSession): void {
  const unfinishedRetained = [...(session.retainedDelivery?.unfinished ?? [])];
  const row: SessionRow = {
    uid: durable.uid,
    owner: session.owner,
    isSuperuser: session.isSuperuser,
    ...protocolOf(session),
    claimedAtMs: session.claimedAtMs,
    version: session.version,
    expirySeconds: session.expirySeconds,
    endsAtMs: session.endsAtMs,
    subscriptions: context.broker.subscriptionsOf(session),
    will: session.connection?.will ?? session.pendingWill,
    willAtMs: session.pendingWill === null ? 0 : session.pendingWillAtMs,
    ...(unfinishedRetained.length === 0 ? {} : { unfinishedRetained }),
  };
  durable.home.table(SESSION_TABLE).put(session.key, pack(row));
}

/** A session that ends with its connection is kept as long as its will is. */
export function writeTransient(home: GroupLog, session: Session, will: Will): void {
  const { key, version, owner, isSuperuser } = session;
  const nothing = { claimedAtMs: 0, expirySeconds: 0, endsAtMs: 0, subscriptions: [], willAtMs: 0 };
  const row: SessionRow = { uid: TRANSIENT, owner, isSuperuser, ...protocolOf(session), version, will, ...nothing };
  home.table(SESSION_TABLE).put(key, pack(row));
}

function protocolOf({ protocol }: Session): { readonly protocol?: string } {
  return protocol.name === DEFAULT_PROTOCOL ? {} : { protocol: protocol.name };
}

export function writeProgress(session: Session, durable: DurableSession): void {
  durable.forgetSince();
  const flights: RestoredFlight[] = [];
  session.outbound?.forEachPlace((packetId, state, group, sequence) => {
    if (state !== AWAITS_PUBREC && state !== AWAITS_PUBCOMP) return;
    const shared = isShared(group) ? session.shares?.at(shareOf(group))?.key : undefined;
    flights.push({ packetId, state, group: groupOfPlace(group), sequence, ...(shared === undefined ? {} : { shared }) });
  });
  for (const flight of durable.restored?.flights ?? []) flights.push(flight);
  const row: ProgressRow = {
    cursors: [...durable.cursors.values()].map((cursor): ProgressRow['cursors'][number] => {
      const settled: Sequence[] = [];
      cursor.forEach((sequence, isSettled) => {
        if (isSettled) settled.push(sequence);
      });
      const { group, floor, stretches } = cursor;
      return stretches.length === 0 ? [group, floor, settled] : [group, floor, settled, stretches];
    }),
    since: durable.positions().filter(([, since]) => since.length > 0),
    flights,
    nextPacketId: durable.restored?.nextPacketId ?? session.outbound?.nextPacketId ?? 1,
    ...(session.shares === null || session.shares.claims.size === 0 ? {} : { claims: [...session.shares.claims.values()] }),
  };
  durable.home.table(PROGRESS_TABLE).put(session.key, pack(row));
}

export function deleteRows(home: GroupLog, clientId: string): void {
  home.table(SESSION_TABLE).delete(clientId);
  home.table(PROGRESS_TABLE).delete(clientId);
}

/** With null where the row has another form than any version gave it. */
export function* readSessions(home: GroupLog): Generator<readonly [clientId: string, row: SessionRow | null]> {
  for (const [clientId, value] of [...home.table(SESSION_TABLE).entries()]) yield [clientId, sessionRowOf(value)];
}

function sessionRowOf(value: Uint8Array): SessionRow | null {
  try {
    const row: unknown = unpack(value);
    return isSessionRow(row) ? row : null;
  } catch {
    return null; // No msgpack.
  }
}

/** What all versions wrote. */
function isSessionRow(row: unknown): row is SessionRow {
  if (typeof row !== 'object' || row === null) return false;
  const { uid, claimedAtMs, expirySeconds, endsAtMs, subscriptions, willAtMs } = row as Partial<Record<keyof SessionRow, unknown>>;
  return [uid, claimedAtMs, expirySeconds, endsAtMs, willAtMs].every((field) => typeof field === 'number') && Array.isArray(subscriptions);
}

export function readSession(home: GroupLog, clientId: string): SessionRow | null {
  const value = home.table(SESSION_TABLE).get(clientId);
  return value === undefined ? null : sessionRowOf(value);
}

export function readProgress(home: GroupLog, clientId: string): ProgressRow | null {
  const value = home.table(PROGRESS_TABLE).get(clientId);
  return value === undefined ? null : (unpack(value) as ProgressRow);
}

import { runTask } from '../../base/task.js';
import { plainFilter } from '../../base/tenant-names.js';
import type { GroupId, Sequence } from '../../journal/ports.js';
import type { SubscribeRequest } from '../core/model.js';
import { CAUSE } from '../topics/cause.js';
import { EXPIRY_NEVER, type Session } from '../topics/clients/session.js';
import type { ShardContext } from '../topics/context.js';
import { forecastExcess } from '../topics/cursors/forecast.js';
import { whenSaved } from '../topics/cursors/turn.js';
import type { StoredSession } from '../topics/homes/ports.js';
import { latestOf } from '../topics/latest/latest-of.js';
import { excessSentence } from '../topics/observe/findings.js';
import type { DurableSession } from '../topics/sessions/durable-session.js';
import { withSession } from '../topics/sessions/find-session.js';
import type { SessionView } from '../topics/sessions/from-rows.js';
import { lastSeenOf, sessionRowOf } from '../topics/sessions/rows.js';
import { endSession } from '../topics/sessions/session-end.js';
import { dropsNow } from './drops-now.js';
import { FirstKeys, firstRows } from './first-keys.js';
import { forEachSession, type SessionPatterns, viewOf } from './matching-sessions.js';
import type { PlaceInOrder, SessionSort, SessionStateFilter } from './ports.js';

/* What an operator sees of the sessions of this shard, and the end of one by his hand. */

/** Who acknowledges sooner is not behind. */
const SILENCE_MS = 1000;
/** The last time that a date can have. */
const TIME_MS_MAX = 8.64e15;

/** Where a session is in the logs of all shards, as far as it is behind. */
export interface SessionPosition {
  readonly filters: readonly (readonly [filter: string, since: readonly (readonly [GroupId, Sequence])[]])[];
  /** `taken`: of those from `next` on the session has so many already. */
  readonly groups: readonly (readonly [group: GroupId, next: Sequence, taken: number])[];
}

/** `isMore`: counting ended there. */
export interface Backlog {
  readonly count: number;
  readonly isMore: boolean;
  /** The messages that have left the logs, and that the session will count as dropped when it reads on. */
  readonly lost?: number;
}

export interface SessionSummary {
  /** By which the tables know it: base/tenant-names.ts. */
  readonly key: string;
  readonly clientId: string;
  readonly tenant: string;
  readonly state: 'connected' | 'connecting' | 'away';
  /** When its client connected, or was last connected. Milliseconds since the epoch; null: not known. */
  readonly sinceMs: number | null;
  /** Seconds that it outlives its connection; null: for ever. */
  readonly expirySeconds: number | null;
  /** Milliseconds since the epoch, where the client is away; null: not yet, or never. */
  readonly endsAtMs: number | null;
  readonly version: 4 | 5;
  readonly isDurable: boolean;
  readonly subscriptions: number;
  /** Messages in the memory of the shard that wait for the client. */
  readonly queued: number;
  readonly inFlight: number;
  /** Messages that it did not get. */
  readonly drops: number;
  /** How old the oldest message is that waits for it, to a twentieth; null: none waits. */
  readonly behindMs: number | null;
  readonly position: SessionPosition | null;
}

export interface SessionDetails extends SessionSummary {
  readonly queuedBytes: number;
  /** Present if the client would not get all that waits if it returned now. */
  readonly excess?: { readonly messages: number; readonly sentence: string };
  readonly filters: readonly SubscribeRequest[];
  readonly cursors: readonly {
    readonly group: GroupId;
    readonly floor: Sequence;
    readonly next: Sequence;
    readonly taken: number;
    readonly isLive: boolean;
  }[];
  readonly will: {
    readonly topic: string;
    readonly qos: number;
    readonly retain: boolean;
    readonly delaySeconds: number;
    readonly bytes: number;
  } | null;
  /** `received`: QoS 2 publishes of the client before their PUBREL. `gap`: messages that went by while nobody could keep them. */
  readonly counters: { readonly acknowledged: number; readonly received: number; readonly gap: number };
}

export interface SessionsAsk extends PlaceInOrder, SessionPatterns {
  readonly sort: SessionSort;
  /** A node of 0.11 leaves it out. */
  readonly state?: SessionStateFilter;
  readonly limit: number;
}

export interface SessionsFound {
  /** `rank`: by which it is in this place; `name`: 0. */
  readonly sessions: readonly (SessionSummary & { readonly rank: number })[];
  /** That match, on whatever page. */
  readonly total: number;
}

interface SessionSite {
  readonly context: ShardContext;
  readonly inTurn: (run: () => void) => void;
}

/** Lists the first matching sessions after the cursor. */
async function listSessions({ context }: SessionSite, { ask }: { readonly ask: SessionsAsk }): Promise<SessionsFound> {
  const { after, afterValue, limit, sort, state = '' } = ask;
  const { survey } = context.cursors;
  if (sort === 'queued' || sort === 'behindMs') await survey.known(context);
  let total = 0;
  const find = async (count: number): Promise<FirstKeys> => {
    const first = new FirstKeys(after, count, afterValue);
    total = 0;
    const offer = (key: string, rank: number): void => {
      total += 1;
      first.offer(key, rank);
    };
    await forEachSession(
      context,
      ask,
      (session) => {
        if (state === '' || (state === 'offline') === (session.connection === null)) offer(session.key, rankOf(context, session, sort));
      },
      state === 'connected' ? null : (key) => offer(key, rankOfSleeping(context, key, sort)),
    );
    // Other orders need no survey of all sessions, which takes seconds in a large fleet.
    if (sort !== 'queued' && sort !== 'behindMs') await survey.refresh(context, first.keys);
    return first;
  };
  const { rows } = await firstRows(limit, find, (key) => {
    const view = viewOf(context, key);
    if (view === null) return null;
    const { durable } = view.session;
    const backlog = survey.ofSleeping(key);
    if (durable !== null && backlog !== undefined) {
      durable.noteSurvey(backlog.waiting, backlog.oldestMs);
    }
    return { ...summaryOf(context, view), rank: rankOf(context, view.session, sort) };
  });
  return { sessions: rows, total };
}

function rankOfSleeping({ homes, cursors: { survey } }: ShardContext, key: string, sort: SessionSort): number {
  switch (sort) {
    case 'name':
      return 0;
    case 'queued':
      return survey.ofSleeping(key)?.waiting ?? 0;
    case 'drops':
      return homes.sleeping.sleepOf(key)?.drops ?? 0;
    case 'behindMs':
      return TIME_MS_MAX - Math.min(TIME_MS_MAX, survey.ofSleeping(key)?.oldestMs ?? TIME_MS_MAX);
    case 'lastSeen':
      return TIME_MS_MAX - (homes.sleeping.lastSeenMsOf(key) ?? lastSeenInRows(homes.sleeping.rowsOf(key)));
  }
}

/** Reads the time of a session that fell asleep before format 22. */
function lastSeenInRows(stored: StoredSession | null): number {
  const row = stored === null ? null : sessionRowOf(stored.session);
  return row === null ? 0 : lastSeenOf(row);
}

function rankOf(context: ShardContext, session: Session, sort: SessionSort): number {
  const { durable, queue } = session;
  switch (sort) {
    case 'name':
      return 0;
    case 'queued':
      return (queue?.length ?? 0) + (durable === null || durable.isLive ? 0 : durable.waitingInLogs);
    case 'drops':
      return dropsNow(context, session);
    case 'behindMs':
      return TIME_MS_MAX - Math.min(TIME_MS_MAX, behindSince(context, session)); // An age would grow from one page to the next.
    case 'lastSeen':
      return session.connection === null ? TIME_MS_MAX - (durable?.lastSeenMs ?? 0) : 0;
  }
}

/** When the oldest message came that waits for the client, or that it has not acknowledged for a while; Infinity: there is none. */
function behindSince({ nowMs }: ShardContext, { durable, queue, outbound, silentSinceMs }: Session): number {
  let sinceMs = queue?.peek()?.delivery.run.receivedAtMs ?? Number.POSITIVE_INFINITY;
  if (durable !== null && !durable.isLive && durable.waitingInLogs > 0) sinceMs = Math.min(sinceMs, durable.oldestInLogsMs);
  if (outbound !== null && outbound.inFlight > 0 && nowMs - silentSinceMs > SILENCE_MS) sinceMs = Math.min(sinceMs, silentSinceMs);
  return sinceMs;
}

export function behindOf(context: ShardContext, session: Session): number | null {
  const sinceMs = behindSince(context, session);
  return sinceMs === Number.POSITIVE_INFINITY ? null : Math.max(0, context.nowMs - sinceMs);
}

function showSession({ context, inTurn }: SessionSite, { clientId: key }: { readonly clientId: string }): Promise<SessionDetails | null> {
  const show = (session: Session | undefined): Promise<SessionDetails> | null => {
    if (session === undefined) return null;
    const details = detailsOf(context, session);
    return new Promise((resolve) =>
      runTask(context, forecastExcess(context, session), undefined, (excess) =>
        resolve(excess === null ? details : { ...details, excess: { messages: excess.messages, sentence: excessSentence(excess) } }),
      ),
    );
  };
  return new Promise((resolve) => inTurn(() => resolve(withSession(context, key, show))));
}

function detailsOf(context: ShardContext, session: Session): SessionDetails {
  const subscriptions = context.broker.subscriptionsOf(session);
  const { durable } = session;
  const will = session.connection?.will ?? session.pendingWill;
  return {
    ...summaryOf(context, { session, subscriptions }),
    queuedBytes: session.queue?.bytes ?? 0,
    filters: [...subscriptions.map(({ filter, options }) => ({ filter: plainFilter(filter), options })), ...latestOf(context, session)],
    cursors: (durable?.cursors.views() ?? []).map(({ group, floor, next, length, isLive }) => {
      return { group, floor, next, taken: length, isLive };
    }),
    will:
      will === null
        ? null
        : { topic: will.topic, qos: will.qos, retain: will.retain, delaySeconds: will.delaySeconds, bytes: will.payload.length },
    counters: { acknowledged: session.acknowledged, received: session.received?.toArray().length ?? 0, gap: durable?.gap ?? 0 },
  };
}

/** How much the indexes of this shard's logs have for each of the sessions. */
function countBacklogs(
  { context }: SessionSite,
  { positions, countMax }: { readonly positions: readonly SessionPosition[]; readonly countMax: number },
): readonly Backlog[] {
  return positions.map(({ filters, groups }) => {
    let count = 0;
    let isMore = false;
    let lost = 0;
    for (const [group, next, taken] of groups) {
      const wanted = context.led.get(group)?.partitions.countIndexed(filters, next, countMax + taken);
      if (wanted === undefined) continue;
      count += Math.max(0, wanted.count - taken);
      isMore ||= wanted.isCut;
      lost += context.led.get(group)?.partitions.countLost(filters, next) ?? 0;
    }
    return { count, isMore, lost };
  });
}

/** Ends a session as if it had expired, and resolves when that is durable. @returns false if this shard has no such session. */
function deleteSession({ context, inTurn }: SessionSite, { clientId }: { readonly clientId: string }): Promise<boolean> {
  return new Promise((resolve) => {
    inTurn(() => {
      if (!endSessionByOperator(context, clientId, () => resolve(true))) resolve(false);
    });
  });
}

function endSessionByOperator(context: ShardContext, key: string, done: () => void): boolean {
  const session = context.sessions.get(key);
  if (session === undefined) return false;
  const isDurable = session.durable !== null;
  // The session's next change is its last one, which deletes its rows.
  if (isDurable) whenSaved(context, session, done);
  if (session.connection !== null) session.connection.end(CAUSE.administrative, 'an operator ended the session');
  endSession(context, session);
  if (!isDurable) done();
  return true;
}

function summaryOf(context: ShardContext, { session, subscriptions }: SessionView): SessionSummary {
  const { durable, endsAtMs, expirySeconds } = session;
  const isAway = session.connection === null;
  const isForEver = expirySeconds === EXPIRY_NEVER;
  return {
    key: session.key,
    clientId: session.clientId,
    tenant: session.tenant,
    state: session.slot >= 0 ? 'connected' : isAway ? 'away' : 'connecting',
    sinceMs: isAway ? durable?.lastSeenMs || null : session.claimedAtMs,
    expirySeconds: isForEver ? null : expirySeconds,
    endsAtMs: isAway && Number.isFinite(endsAtMs) ? endsAtMs : null,
    version: session.version,
    isDurable: durable !== null,
    subscriptions: subscriptions.length + context.latest.subscriptionsOf(session).length,
    queued: session.queue?.length ?? 0,
    inFlight: (session.outbound?.inFlight ?? 0) + (durable?.restored?.flights.length ?? 0),
    drops: dropsNow(context, session),
    behindMs: behindOf(context, session),
    position: durable === null ? null : positionOf(context, durable),
  };
}

function positionOf(_context: ShardContext, durable: DurableSession): SessionPosition | null {
  const groups = durable.cursors.views().flatMap((cursor) => {
    if (cursor.isLive) return []; // What is committed is pushed to it.
    let taken = 0;
    cursor.forEach((sequence) => {
      if (sequence >= cursor.next) taken += 1;
    });
    for (const [first, , count] of cursor.stretches) if (first >= cursor.next) taken += count;
    return [[cursor.group, cursor.next, taken] as const];
  });
  if (groups.length === 0 || durable.filters.size === 0) return null;
  return { filters: [...durable.filters].map(([filter, since]) => [filter, [...since]] as const), groups };
}

export const SESSION_QUERIES = [
  { name: 'sessions', on: 'all', isRepeatable: true, run: listSessions },
  { name: 'session', on: 'all', isRepeatable: true, run: showSession },
  { name: 'backlogs', on: 'lanes', isRepeatable: true, run: countBacklogs },
  { name: 'end-session', on: 'all', run: deleteSession },
] as const;

import { askAll } from '../../../base/ask-all.js';
import { runTask, type Task } from '../../../base/task.js';
import type { GroupId } from '../../../journal/ports.js';
import { homeOf } from '../../core/leadership/ports.js';
import type { SubscribeRequest } from '../../core/model.js';
import type { FrontKind, RequestKind } from '../../core/peers/ports.js';
import { eachSession } from '../clients/passes.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { noteRecord } from '../cursors/turn.js';
import { ExclusiveFilters, type ExclusiveParts } from './exclusive-filters.js';
import { dropFilter } from './kept-filters.js';
import { sessionRowOf } from './rows.js';

/*
  Exclusive subscriptions: of all sessions that subscribe to `$exclusive/<filter>`, one has it at a time, on the whole node; it gets what a
  subscription to the filter gets. The filter is the key: `a/+` and `a/b` are two. The filter's home decides (exclusive-filters.ts).
*/

export const EXCLUSIVE_PREFIX = '$exclusive/';
/** A claim is refused if the filter's home takes longer, as it does on a disk without any room. */
const CLAIM_MS_MAX = 10_000;

type Claim = readonly [filter: string, key: string];

const CLAIM: RequestKind<Claim, boolean> = { name: 'exclusive-claim', whenLeadEnds: 'ask-again', failsWhenDown: true };
const RELEASE: RequestKind<string, never> = { name: 'exclusive-release', whenLeadEnds: 'unknown' };
/** Asks a front whether a session has a filter. If the session is not there, its home answers from its row. */
const IS_HELD_HERE: FrontKind<Claim, boolean | 'absent'> = { name: 'exclusive-held' };
const IS_HELD_BY_ROW: RequestKind<Claim, boolean> = { name: 'exclusive-held', whenLeadEnds: 'ask-again', failsWhenDown: true };

export function isExclusive(filter: string): boolean {
  return filter.startsWith(EXCLUSIVE_PREFIX);
}

/** The filter that is subscribed to. */
export function withoutExclusive(filter: string): string {
  return isExclusive(filter) ? filter.slice(EXCLUSIVE_PREFIX.length) : filter;
}

export function serveExclusive(context: ShardContext): void {
  const { journal, leadership, peers } = context;
  const isHeld: ExclusiveParts['isHeld'] = (filter, [key, front], done) => {
    const onFront = (answer: boolean | 'absent' | null): void => {
      if (typeof answer === 'boolean') done(answer);
      else peers.ask(IS_HELD_BY_ROW, homeOf(journal, key), [filter, key], (isInRow) => done(isInRow !== false));
    };
    peers.askFront(IS_HELD_HERE, front, [filter, key], onFront);
  };
  const parts: ExclusiveParts = { leads: leadership, isHeld, later: (run) => context.later(run) };
  const homes = leadership.add((log) => new ExclusiveFilters(parts, log), 'on-disk');
  peers.serve(CLAIM, ([filter, key], call) =>
    homes.get(call.log.id)?.claim(filter, [key, call.from], (granted) => context.whenLeadConfirmed(call.log, () => call.answer(granted))),
  );
  peers.serve(RELEASE, (filter, { log }) => homes.get(log.id)?.check(filter));
  peers.serve(IS_HELD_BY_ROW, ([filter, key], call) => {
    const stored = context.homes.rowsOf(call.log, key);
    call.answer(stored !== null && has(sessionRowOf(stored.session)?.subscriptions ?? [], filter));
  });
  peers.serveFront(IS_HELD_HERE, ([filter, key], answer) => {
    const session = context.sessions.get(key);
    if (session === undefined || session.hasEnded) answer('absent');
    else answer(session.claimedFilters?.includes(filter) === true || isExclusiveOf(context, session, filter));
  });
  peers.onFrontLost(() => {
    for (const home of homes.values()) home.sweep();
  });
  // While this front had no link, the home may have given its filters to other sessions.
  peers.onNewLeader({ after: (groups) => peers.isClustered && runTask(context, claimAgain(context, groups)) });
}

function claimAgain(context: ShardContext, homes: readonly GroupId[]): Task {
  return eachSession(context, (session) => {
    if (session.claimedFilters === null) return;
    const requests = context.broker.subscriptionsOf(session).filter(({ filter }) => homes.includes(homeOf(context.journal, filter)));
    restoreExclusive(context, session, requests);
  });
}

/** Claims what is exclusive of these. `done` says which the session may not have, and subscribes to the others within its call. */
export function claimExclusive(
  context: ShardContext,
  session: Session,
  requests: readonly SubscribeRequest[],
  done: (isRefused: (request: SubscribeRequest) => boolean) => void,
): void {
  // What becomes a plain subscription is anybody's again.
  for (const { filter, options } of requests) if (options.isExclusive !== true) releaseExclusive(context, session, filter);
  const claimed = requests.filter(({ options }) => options.isExclusive === true);
  if (claimed.length === 0) {
    if (!session.hasEnded) done(() => false);
    return;
  }
  const refused = new Set(claimed);
  const filters = claimed.map(({ filter }) => filter);
  const claiming = session.claimedFilters ?? [];
  session.claimedFilters = claiming;
  for (const filter of filters) claiming.push(filter);
  const finish = (): void => {
    if (!session.hasEnded) done((request) => refused.has(request));
    for (const filter of filters) claiming.splice(claiming.indexOf(filter), 1);
  };
  const isInTime = context.flow.patience.awaitRows(finish, CLAIM_MS_MAX);
  const claimOne = (request: SubscribeRequest, settle: () => void): void =>
    void context.peers.ask(CLAIM, homeOf(context.journal, request.filter), [request.filter, session.key], (isGranted) => {
      if (isGranted === true) refused.delete(request);
      settle();
    });
  askAll(claimed, claimOne, () => {
    const isWanted = isInTime();
    if (isWanted) finish();
    if (!isWanted || session.hasEnded) for (const filter of filters) release(context, filter);
  });
}

/** The session is here with what it held, after a restart or from another shard. Its row may be older than another session's claim. */
export function restoreExclusive(context: ShardContext, session: Session, requests: readonly SubscribeRequest[]): void {
  for (const { filter, options } of requests) {
    if (options.isExclusive !== true) continue;
    session.claimedFilters ??= [];
    const claiming = session.claimedFilters;
    claiming.push(filter);
    // The claim may be answered at once, so it waits until the session has its subscriptions.
    context.later(() =>
      context.peers.ask(CLAIM, homeOf(context.journal, filter), [filter, session.key], (isGranted) => {
        claiming.splice(claiming.indexOf(filter), 1);
        // A home that is down gets the claim again when it is back.
        if (isGranted === false) onExclusiveLost(context, session, filter);
      }),
    );
  }
}

/** The filter is unsubscribed from, becomes a plain subscription, or was not granted after all. */
export function releaseExclusive(context: ShardContext, session: Session, filter: string): void {
  if (session.claimedFilters !== null) release(context, filter);
}

/** The session ends here, or moves. Before its subscriptions are forgotten. */
export function leaveExclusive(context: ShardContext, session: Session): void {
  if (session.claimedFilters === null) return;
  for (const { filter, options } of context.broker.subscriptionsOf(session)) if (options.isExclusive === true) release(context, filter);
}

/** The home asks back whether the session still has the filter, so it is told when this turn's changes are made. */
function release(context: ShardContext, filter: string): void {
  context.later(() => context.peers.tell(RELEASE, homeOf(context.journal, filter), filter));
}

function has(subscriptions: readonly SubscribeRequest[], filter: string): boolean {
  return subscriptions.some((request) => request.filter === filter && request.options.isExclusive === true);
}

function isExclusiveOf({ broker }: ShardContext, session: Session, filter: string): boolean {
  return broker.subscriptionOf(session, filter)?.options.isExclusive === true;
}

function onExclusiveLost(context: ShardContext, session: Session, filter: string): void {
  if (session.hasEnded || !isExclusiveOf(context, session, filter)) return;
  context.broker.unsubscribe(session, [filter]);
  dropFilter(session, filter);
  noteRecord(context, session);
}

import type { SubscribeRequest, SubscribeResult } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { isRowStored, noteRecord, whenSaved } from '../cursors/turn.js';
import { dropRetainedReplay, subscribeInOrder } from '../retained/retained-replay.js';
import { leaveShared } from '../shared/membership.js';
import { claimExclusive, releaseExclusive } from './exclusive.js';
import { addFilters, announceFilters, dropFilter, isRepeated } from './kept-filters.js';
import { OpenSubscribes } from './open-subscribes.js';

type WhenReady = (goOn: () => void) => void;

const NOT_GRANTED: SubscribeResult = { status: 'quota-exceeded', isNew: false, retained: [], more: [] };

/**
 * Subscribes a session to filters that its protocol has checked and its rights allow. `done` when every shard routes by them, and the rows of a session
 * that outlives its connection are durable; or, on a full disk, after a second, with what can be promised: nothing new. Results in order of the requests.
 * @param whenReady calls back when the caller's own part of the answer is ready. Retained messages stay in order while it waits.
 */
export function subscribeSession(
  context: ShardContext,
  session: Session,
  requests: readonly SubscribeRequest[],
  done: (results: readonly SubscribeResult[]) => void,
  whenReady: WhenReady = (goOn) => goOn(),
): void {
  claimExclusive(context, session, requests, (isRefused) => {
    const free = requests.filter((request) => !isRefused(request));
    if (free.length === requests.length) {
      subscribeFree(context, session, requests, whenReady, done);
      return;
    }
    subscribeFree(context, session, free, whenReady, (results) => {
      const byRequest = new Map(free.map((request, i) => [request, results[i]]));
      done(requests.map((request) => byRequest.get(request) ?? NOT_GRANTED));
    });
  });
}

/** Of filters that nobody else has alone. */
function subscribeFree(
  context: ShardContext,
  session: Session,
  requests: readonly SubscribeRequest[],
  whenReady: WhenReady,
  done: (results: readonly SubscribeResult[]) => void,
): void {
  const changesNothing = session.durable !== null && requests.every((request) => isRepeated(context, session, request));
  session.openSubscribes ??= new OpenSubscribes();
  const open = session.openSubscribes;
  for (const { filter } of requests) open.begin(filter);
  /** @returns the filters that the session must give up. */
  const close = (isGranted: boolean): string[] => {
    const fresh = requests.map(({ filter }) => filter).filter((filter) => open.end(filter, isGranted));
    if (open.isEmpty && session.openSubscribes === open) session.openSubscribes = null;
    return fresh;
  };
  announceFilters(session, requests);
  subscribeInOrder(context, session, requests, (results, endDelivery) => {
    const answer = (given: readonly SubscribeResult[]): void =>
      whenReady(() => {
        done(given);
        endDelivery();
      });
    for (const [i, { status, isNew }] of results.entries()) {
      if (status === 'granted' && isNew) open.noteNew(requests[i].filter);
      if (status === 'granted') continue;
      releaseExclusive(context, session, requests[i].filter);
      session.durable?.endOpening(requests[i].filter);
    }
    // The row lists the filters whose retained messages the client is still owed.
    if (changesNothing && (session.retainedDelivery?.unfinished.size ?? 0) > 0) noteRecord(context, session);
    if (changesNothing && isRowStored(session)) {
      close(true);
      answer(results);
      return;
    }
    const refuse = (): void => {
      // Each of the two waits may end first.
      endWait();
      isInTime();
      isRefused = true;
      // The disk has no room for what would be promised. What the session had before stays.
      unsubscribeSession(context, session, close(false));
      answer(results.map((result) => ({ ...result, status: 'quota-exceeded' })));
    };
    let isRefused = false;
    const isInTime = context.flow.patience.awaitRows(refuse);
    const endWait = context.streamChanges.stalls.wait(refuse, () => !session.hasEnded);
    const grant = (): void => {
      endWait();
      if (!isInTime() || isRefused) return;
      close(true);
      answer(results);
    };
    const granted = changesNothing ? [] : requests.filter((_, i) => results[i].status === 'granted');
    addFilters(context, session, granted, () => {
      if (session.durable === null) grant();
      else whenSaved(context, session, grant); // What is promised here outlives this process: the rows first.
    });
  });
}

/** @param filters routing names. @returns which of them the session had. */
export function unsubscribeSession(context: ShardContext, session: Session, filters: readonly string[]): readonly boolean[] {
  context.gathering.flushFor(filters);
  const existed = context.broker.unsubscribe(session, filters);
  for (const filter of filters) {
    dropRetainedReplay(session, filter);
    releaseExclusive(context, session, filter);
    leaveShared(context, session, filter);
    dropFilter(session, filter);
  }
  noteRecord(context, session);
  return existed;
}

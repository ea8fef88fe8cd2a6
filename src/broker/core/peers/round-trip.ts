import { askAll } from '../../../base/ask-all.js';
import type { GroupId } from '../../../journal/ports.js';
import type { ShardCore } from '../shard-core.js';
import type { GroupRequests, RequestKind } from './ports.js';

const ROUND_TRIP: RequestKind<null, true> = { name: 'round-trip', whenLeadEnds: 'ask-again' };
const TRIP_UNLESS_DOWN: typeof ROUND_TRIP = { ...ROUND_TRIP, failsWhenDown: true };
/** A deposed leader does not answer this one. */
const CONFIRMED_TRIP: RequestKind<null, true> = { name: 'confirmed-round-trip', whenLeadEnds: 'ask-again', failsWhenDown: true };

export function serveRoundTrips(core: ShardCore): void {
  core.peers.serve(ROUND_TRIP, (_request, call) => call.answer(true));
  core.peers.serve(CONFIRMED_TRIP, (_request, call) => core.whenLeadConfirmed(call.log, () => call.answer(true)));
}

/**
 * Calls `done` when each of the groups has a leader that serves. By then that leader has read what this shard sent it before, and this
 * shard has read what the leader sent before.
 */
export function afterRoundTrip(peers: GroupRequests, groups: readonly GroupId[], done: () => void): void {
  askAll(groups, (group, settle) => peers.ask(ROUND_TRIP, group, null, settle), done);
}

/** Like `afterRoundTrip`, but it does not wait for lanes that are down. Their links ended long ago, so nothing is in flight on them. */
export function afterLinksFlushed(peers: GroupRequests, groups: readonly GroupId[], done: () => void): void {
  askAll(groups, (group, settle) => peers.ask(TRIP_UNLESS_DOWN, group, null, settle), done);
}

/**
 * While this front was cut off or paused, a client may have gone on through another node, and its old requests must not be repeated. The
 * home of its session ends such a connection before it answers, so `done` can tell by the connection.
 */
export function afterHomeHasAnswered(peers: GroupRequests, home: GroupId | undefined, done: () => void): void {
  if (home === undefined) done();
  else peers.ask(CONFIRMED_TRIP, home, null, () => done());
}

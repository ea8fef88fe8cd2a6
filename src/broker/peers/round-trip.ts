import { askAll } from '../../base/ask-all.js';
import type { GroupId } from '../../journal/ports.js';
import type { GroupRequests, RequestKind } from './ports.js';

const ROUND_TRIP: RequestKind<null, true> = { name: 'round-trip', whenLeadEnds: 'ask-again' };

export function serveRoundTrips(peers: GroupRequests): void {
  peers.serve(ROUND_TRIP, (_request, call) => call.answer(true));
}

/**
 * Calls `done` when each of the groups has a leader that serves. By then that leader has read what this shard sent it before, and this
 * shard has read what the leader sent before.
 */
export function afterRoundTrip(peers: GroupRequests, groups: readonly GroupId[], done: () => void): void {
  askAll(groups, (group, settle) => peers.ask(ROUND_TRIP, group, null, settle), done);
}

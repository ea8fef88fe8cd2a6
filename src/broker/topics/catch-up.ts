import { askAll } from '../../base/ask-all.js';
import type { Front, FrontKind, FrontRequests } from '../core/peers/ports.js';

type CatchUp = { readonly awaitsCounts: true } | null;

/** The answer proves that the front has read what was sent to it before, and has given back the shared messages that it could not use. */
export const CATCH_UP: FrontKind<CatchUp, true> = { name: 'shared-catch-up' };

interface CatchingUpFront {
  readonly peers: FrontRequests;
  readonly doneLines: { flush(): void };
  readonly leftoverCounts: { whenCounted(done: () => void): void };
}

export function serveCatchUp(context: CatchingUpFront): void {
  context.peers.serveFront(CATCH_UP, (request, answer) => {
    context.doneLines.flush();
    if (request === null) answer(true);
    else context.leftoverCounts.whenCounted(() => answer(true));
  });
}

/** Calls back when each of these fronts has read what this shard has sent it, or has died. */
export function whenFrontsCaughtUp(peers: FrontRequests, fronts: readonly Front[], done: () => void): void {
  askAll(fronts, (front, settle) => peers.askFront(CATCH_UP, front, null, settle), done);
}

/** Calls back when each of these fronts has counted the messages of the sessions that have ended there so far, or has died. */
export function whenLeftoversCounted(peers: FrontRequests, fronts: readonly Front[], done: () => void): void {
  askAll(fronts, (front, settle) => peers.askFront(CATCH_UP, front, { awaitsCounts: true }, settle), done);
}

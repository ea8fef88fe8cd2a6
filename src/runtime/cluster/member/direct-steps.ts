import type { NodeId } from '../../../raft/messages.js';
import type { ClusterPlan } from '../formation/ports.js';

/*
  A *route* is the way of one thread's frames to another thread. It begins at the hub, and moves to a pipe (hub/ports.ts) while it is busy.
  The two threads agree on that with frames of the kind `pipe`, which always go through the hub:

    sender                        receiver
      offer, with the ticket -->
                             <--  accept
      start                  -->             Later frames take the pipe. The receiver holds them back until it has this step.
                             <--  lost       The pipe could not be opened, or has broken.
      end, with a count      -->             Later frames take the hub. If a packet of the pipe is missing, the session is reset.

  So the frames of a route keep their order, and have no gap within a session. A thread that dies takes no step, so its pipes reset no
  session. They are dropped when its successor announces itself.
*/
export const STEP = { offer: 1, accept: 2, start: 3, lost: 4, end: 5 } as const;

/** A route has the number of the other thread. Fills have routes of their own, with this number added, so that no commit waits behind them. */
export const FILLS = 256;

export type SendStep = (step: number, route: number, id: number, packets?: number, ticket?: Uint8Array) => void;

/** The host:port at which a node accepts pipes, or null if it is not in the plan. */
export function pipeAddressOf({ nodes }: ClusterPlan, node: NodeId): string | null {
  return nodes.find(({ id }) => id === node)?.linkAddress ?? null;
}

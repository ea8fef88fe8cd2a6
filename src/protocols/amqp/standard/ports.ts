import type { Channel, Client } from '../model/ports.js';
import type { Socket } from '../ports.js';
import type { Composite } from './codec/composites.js';
import type { Value } from './codec/values.js';
import type { Fault } from './errors.js';
import type { Output } from './output.js';
import type { Transfers } from './transfers.js';

/* What a connection offers its sessions, and a session its links. */

/** The roles of a link's ends, as the field `role` has them. */
export const SENDER = false;
export const RECEIVER = true;

export const SETTLE_MODE = { unsettled: 0, settled: 1, mixed: 2 } as const;
export const RECEIVER_SETTLE_MODE = { first: 0, second: 1 } as const;

export interface OpenConnection {
  readonly socket: Socket;
  readonly client: Client;
  readonly output: Output;
  /** No further frame is read until the returned function is called, so that requests take effect in their order. */
  pauseInput(): () => void;
  /** Calls back when the model is ready, unless the connection has closed by then. */
  whenReady(done: () => void): void;
  /** Counts work beyond the decoding of a frame, in steps of a loop. The connection yields its turn after too many. */
  spend(steps: number): void;
  fail(fault: Fault): void;
}

export type LinkFlow = Pick<Composite<'flow'>, 'handle' | 'deliveryCount' | 'linkCredit' | 'drain'>;

export interface OpenSession {
  readonly connection: OpenConnection;
  readonly transfers: Transfers;
  openChannel(unconfirmed: () => number): Channel;
  /** Both do nothing once the session has ended. */
  send(performative: Composite): void;
  sendFlow(link: LinkFlow): void;
  /** Sends the state of the deliveries, in as few ranges as possible. It sorts the ids. */
  sendDispositions(role: boolean, ids: number[], state: Value, isSettled: boolean): void;
  links(): Iterable<Link>;
  /** Detaches the link with an error. */
  failLink(link: Link, fault: Fault): void;
  fail(fault: Fault): void;
}

export interface Link {
  readonly handle: number;
  /** Null for the links of the management node, which neither publish nor consume. */
  readonly channel: Channel | null;
  /** The queue that is deleted with the link. */
  readonly temporaryQueue: string | null;
  onFlow(flow: Composite<'flow'>): void;
  /** The cause that blocked the link may have ended: an alarm, a congested socket or the session's window. */
  resume(): void;
  /** It is the last call. The session closes the channel. */
  onDetached(): void;
}

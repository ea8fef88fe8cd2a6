import type { ConnectionId } from '../../../transport/ports.js';
import type { Cause } from '../cause.js';
import type { Will } from '../sessions/will.js';
import { Connection } from './connection.js';
import { type Receipt, UnacknowledgedRuns } from './receipts.js';
import type { Session } from './session.js';

/** The connection of a client that has a session and publishes to topics. A session owns no sockets and no timers; this is where the two meet. */
export abstract class TopicConnection extends Connection {
  /** When it was opened (base/arrival-clock.ts). A run that came earlier is from a predecessor with the same `id`. */
  openedUs: number = Number.POSITIVE_INFINITY;
  /** 100 ms ticks of silence after which the client counts as dead; 0: it may be silent for ever. */
  silenceTicksMax = 0;
  /** Deliveries that the client takes before it acknowledges the first. */
  receiveMaximum = 65535;
  will: Will | null = null;
  /**
   * Takes the place of `will` if the rules denied it at CONNECT. The client is let in, as by Mosquitto, whose own bridges have a will under
   * `$SYS`. It is not stored unless the rules allow it when the connection ends, so a crash cannot publish it.
   */
  deniedWill: Will | null = null;
  /** The rows of its session were committed before the client was let in. On a full disk they are not. */
  wasSavedAtEntry = false;
  /** Starts another attempt to get the session. Null unless the client is waiting for its CONNACK. */
  claimAgain: (() => void) | null = null;
  readonly unacknowledged: UnacknowledgedRuns = new UnacknowledgedRuns();
  isHeldByJournal = false;
  /** The session this publisher waits for; null if none. */
  heldBy: Session | null = null;
  /** The ticks for which it has waited for `heldBy`, and the number of messages that waited for that session at the last look. */
  heldTicks = 0;
  heldAtLength = 0;
  isHeldByLink = false;
  /** Its receivers on other shards lag. */
  isHeldByLag = false;
  isHeldByAnswers = false;

  /** Publishes that it may have unacknowledged. */
  abstract get receiveMax(): number;

  /** The run in `context.run` is taken and waits for nothing. @param isUnheard nobody is subscribed. */
  abstract acceptRun(isUnheard: boolean): void;

  /** Nothing of the run in `context.run` was taken. */
  abstract refuseRun(cause: Cause): void;

  /** The frames of the receipt are durable, or were taken where nothing is stored. */
  abstract acknowledge(receipt: Receipt): void;

  /** The frames of the receipt were not taken. */
  abstract refuse(receipt: Receipt, cause: Cause): void;
}

/** Null if the number is unused, or has passed to a connection of another kind. */
export function topicConnectionAt(connections: readonly (Connection | null)[], id: ConnectionId): TopicConnection | null {
  const connection = connections[id];
  return connection instanceof TopicConnection ? connection : null;
}

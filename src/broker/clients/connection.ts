import type { Identity } from '../../auth/ports.js';
import type { Clock } from '../../base/clock.js';
import type { ConnectionId } from '../../transport/ports.js';
import type { Cause } from '../cause.js';
import type { ConnectionMeter } from '../flow/meter.js';
import { ClientActivity } from '../observe/client-activity.js';
import type { ConnectionRates } from '../observe/connection-rates.js';
import type { PublishedTopics } from '../observe/published-topics.js';
import type { Will } from '../sessions/will.js';
import type { Tenant } from '../tenants/tenants.js';
import { type PendingRun, UnacknowledgedRuns } from './pending-runs.js';
import type { ActivityLog, ObservedConnection } from './ports.js';
import type { Session } from './session.js';

/**
 * waiting: for its first packet. authenticating: it has said who it is, and that is being checked. claiming: the session is being fetched.
 * closing: nothing the peer sends counts any more.
 */
export type Phase = 'waiting' | 'authenticating' | 'claiming' | 'connected' | 'closing';

/** One network connection of a client, as the broker sees it. A session owns no sockets and no timers; this is where the two meet. */
export abstract class Connection implements ObservedConnection {
  readonly id: ConnectionId;
  /** Tag of the listener that it came by, for its gauge. */
  readonly listener: number;
  phase: Phase = 'waiting';
  /** When it was opened (base/arrival-clock.ts). A run that came earlier is from a predecessor with the same `id`. */
  openedUs: number = Number.POSITIVE_INFINITY;
  /** Of its protocol. */
  abstract readonly version: number;
  /** 100 ms ticks of silence after which the client counts as dead; 0: it may be silent for ever. */
  silenceTicksMax = 0;
  session: Session | null = null;
  /** Of a client without a session; the session has that of others. */
  identity: Identity | null = null;
  /** Of its tenant; null before that is known. */
  tenant: Tenant<Session> | null = null;
  /** Deliveries that the client takes before it acknowledges the first. */
  receiveMaximum = 65535;
  will: Will | null = null;
  /** The rows of its session were committed before the client was let in. On a full disk they are not. */
  wasSavedAtEntry = false;
  /** How many reasons there are to leave its bytes in the kernel. */
  pauses = 0;
  readonly unacknowledged: UnacknowledgedRuns = new UnacknowledgedRuns();
  isHeldByJournal = false;
  /** The session this publisher waits for; null if none. */
  heldBy: Session | null = null;
  isHeldByLink = false;
  isHeldByMeter = false;
  isHeldByAnswers = false;
  /** Null: nothing of it is limited by rate. */
  meter: ConnectionMeter | null = null;
  /** Rows of quotas that it holds, and those that count it. */
  readonly heldRows: number[] = [];
  readonly countedRows: number[] = [];
  /** Milliseconds since the epoch when its credentials end; 0: never. */
  expiresAtMs = 0;
  /** Null until it publishes to an MQTT topic. */
  published: PublishedTopics | null = null;
  /** Null unless its protocol has called `observe`. */
  activity: ClientActivity | null = null;
  software = '';

  constructor(id: ConnectionId, listener: number) {
    this.id = id;
    this.listener = listener;
  }

  abstract get protocol(): string;

  get protocolVersion(): string {
    return '';
  }

  get isOpen(): boolean {
    return true;
  }

  /** Begins to record what the client does, for protocols whose messages the transport does not count. See ports.ts. */
  observe({ rates, clock }: { readonly rates: ConnectionRates; readonly clock: Clock }): ActivityLog {
    rates.begin(this.id, clock.monotonicMs());
    this.activity = new ClientActivity(clock.nowMs());
    return this.activity;
  }

  /** Publishes that it may have unacknowledged. */
  abstract get receiveMax(): number;

  /** Tells the client why, as far as its protocol has words for it, and closes. */
  abstract end(cause: Cause, sentence: string): void;

  /** The run in `context.run` is taken and waits for nothing. @param isUnheard nobody is subscribed. */
  abstract acceptRun(isUnheard: boolean): void;

  /** Nothing of the run in `context.run` was taken. */
  abstract refuseRun(cause: Cause): void;

  /** The run is ours: durable, or taken where nothing is to be kept. */
  abstract acknowledge(run: PendingRun): void;

  /** The run was not taken. */
  abstract refuse(run: PendingRun, cause: Cause): void;
}

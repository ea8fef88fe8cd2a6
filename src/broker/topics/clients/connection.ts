import type { Identity } from '../../../auth/ports.js';
import type { Clock } from '../../../base/clock.js';
import type { ConnectionId } from '../../../transport/ports.js';
import type { Cause } from '../cause.js';
import type { ConnectionMeter } from '../flow/meter.js';
import { ClientActivity } from '../observe/client-activity.js';
import type { ConnectionRates } from '../observe/connection-rates.js';
import type { PublishedTopics } from '../observe/published-topics.js';
import type { Tenant } from '../tenants/tenants.js';
import type { ActivityLog, ObservedConnection } from './ports.js';
import type { Session } from './session.js';

/**
 * waiting: for its first packet. authenticating: it has said who it is, and that is being checked. claiming: the session is being fetched.
 * closing: nothing the peer sends counts any more.
 */
export type Phase = 'waiting' | 'authenticating' | 'claiming' | 'connected' | 'closing';

/** One network connection of a client of any protocol: its identity, tenant and quotas, and how it is paused and ended. */
export abstract class Connection implements ObservedConnection {
  readonly id: ConnectionId;
  /** Tag of the listener that it came by, for its gauge. */
  readonly listener: number;
  phase: Phase = 'waiting';
  /** Of its protocol. */
  abstract readonly version: number;
  /** Null unless it is a `TopicConnection`. */
  session: Session | null = null;
  /** Of a client without a session; the session has that of others. */
  identity: Identity | null = null;
  /** Who has logged in, if its protocol names the tenant after the credentials. `onChanged` follows a change of `identity`. */
  deferred: { account: Identity | null; onChanged: () => void } | null = null;
  /** Of its tenant; null before that is known. */
  tenant: Tenant | null = null;
  /** How many reasons there are to leave its bytes in the kernel. */
  pauses = 0;
  /** When the last pause ended, on the monotonic clock. See `silenceMsMax`. */
  resumedAtMs: number = Number.NEGATIVE_INFINITY;
  /** When the last pause began, and the length of all pauses that have ended. See `pausedMs`. */
  pausedAtMs = 0;
  earlierPausesMs = 0;
  isHeldByMeter = false;
  /** Null: nothing of it is limited by rate. */
  meter: ConnectionMeter | null = null;
  /** Rows of quotas that it holds, and those that count it. */
  readonly heldRows: number[] = [];
  readonly countedRows: number[] = [];
  /** Milliseconds since the epoch when its credentials end; 0: never. */
  expiresAtMs = 0;
  /** Null until it publishes to an MQTT topic. */
  published: PublishedTopics | null = null;
  /** Null unless it logged in without a session. */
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

  /** The longest time for which the client can have been silent. The broker could not hear it during a pause, so that time does not count. */
  silenceMsMax(monotonicMs: number): number {
    return this.pauses > 0 ? 0 : monotonicMs - this.resumedAtMs;
  }

  /** The whole time in which the broker has not read this connection. */
  pausedMs(monotonicMs: number): number {
    return this.earlierPausesMs + (this.pauses > 0 ? monotonicMs - this.pausedAtMs : 0);
  }

  /** Begins to record what the client does, for protocols whose messages the transport does not count. See ports.ts. */
  observe(rates: ConnectionRates, clock: Clock): ActivityLog {
    rates.begin(this.id, clock.monotonicMs());
    this.activity = new ClientActivity(clock.nowMs());
    return this.activity;
  }

  /** A pause for a rate of deliveries has begun, or a pause for any rate is over. */
  onMeterChanged(): void {}

  /** Tells the client why, as far as its protocol has words for it, and closes. */
  abstract end(cause: Cause, sentence: string): void;
}

import type { Clock } from '../../../base/clock.js';
import type { NodeId } from '../../../raft/messages.js';
import type { BrokerAddresses, ListenerAddress } from './directory-port.js';

/**
 * Other brokers are named as leaders and coordinators from the moment that a broker departs. This time is longer than librdkafka's longest
 * pause between two attempts to connect (`reconnect.backoff.max.ms`, 10 s). It is bounded because admin clients ask every listed broker.
 */
export const LISTED_MS_MAX: number = 15_000;

/** A departed broker, and for how long it is still listed. It crosses between nodes, in the field `departed` of a thread's state. */
export type Departure = readonly [node: NodeId, addresses: readonly ListenerAddress[], remainingMs: number];

/**
 * Remembers the brokers that have recently died or stopped, so that Kafka's Metadata goes on listing them. librdkafka ends the thread of a
 * broker that is no longer listed, and a transaction that waits for that broker as its group coordinator then waits for ever
 * (confluentinc/librdkafka#5511). While the broker is listed, each failed connection makes the client look for the coordinator again.
 */
export class DepartedBrokers {
  readonly #clock: Clock;
  #live: readonly BrokerAddresses[] = [];
  /** No node is both here and in `#live`. The times are monotonic. */
  readonly #departed = new Map<NodeId, { readonly addresses: readonly ListenerAddress[]; readonly untilMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Takes the brokers that serve clients now. It must be called after each change of them. */
  onBrokers(live: readonly BrokerAddresses[]): void {
    const untilMs = this.#clock.monotonicMs() + LISTED_MS_MAX;
    for (const { node, addresses } of this.#live) this.#departed.set(node, { addresses, untilMs });
    for (const { node } of live) this.#departed.delete(node);
    this.#live = live;
  }

  /** Takes the departures that another thread announces, because a thread that has just started has not seen them. */
  onAnnounced(departures: unknown): void {
    if (!Array.isArray(departures)) return;
    const nowMs = this.#clock.monotonicMs();
    for (const [node, addresses, remainingMs] of departures.filter(isDeparture)) {
      if (this.#departed.has(node) || this.#live.some((broker) => broker.node === node)) continue;
      this.#departed.set(node, { addresses, untilMs: nowMs + Math.min(remainingMs, LISTED_MS_MAX) });
    }
  }

  list(): Departure[] {
    const nowMs = this.#clock.monotonicMs();
    for (const [node, { untilMs }] of this.#departed) if (untilMs <= nowMs) this.#departed.delete(node);
    return Array.from(this.#departed, ([node, { addresses, untilMs }]) => [node, addresses, Math.floor(untilMs - nowMs)]);
  }
}

function isDeparture(value: unknown): value is Departure {
  if (!Array.isArray(value)) return false;
  const [node, addresses, remainingMs] = value;
  return Number.isSafeInteger(node) && Array.isArray(addresses) && addresses.every(isAddress) && Number.isSafeInteger(remainingMs);
}

function isAddress(value: unknown): value is ListenerAddress {
  return Array.isArray(value) && typeof value[0] === 'string' && typeof value[1] === 'string' && Number.isSafeInteger(value[2]);
}

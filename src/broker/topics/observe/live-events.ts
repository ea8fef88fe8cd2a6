import { matchesFilter } from '../../../base/filter-match.js';
import { frameLength } from '../../../wire/frame/frame.js';
import { decodePublishProperties, PublishView } from '../../../wire/frame/frame-view.js';
import type { Session } from '../clients/session.js';
import type { RunView } from '../messages/run-view.js';
import { OWN_FRONT } from '../ports.js';
import { EventBudget, MESSAGE_BYTES_EACH_SECOND, MESSAGES_EACH_SECOND } from './event-budget.js';

/*
  What clients of this shard do and publish, while somebody listens. While nobody does, `context.live` is null, and plans have no taps.

    what they do (protocols/mqtt/client-events.ts) --.
                                                      +--> here, up to a budget for each second --> main, each tick --> listeners
    what they publish (publish/spread.ts) -----------'
*/

/** What listeners want of all shards. */
export interface EventWants {
  readonly clients: boolean;
  readonly taps: readonly MessageTap[];
}

/** Messages that a subscriber with this filter would get. */
export interface MessageTap {
  readonly number: number;
  readonly tenant: string;
  readonly filter: string;
}

export interface ClientEvent {
  readonly what: 'connected' | 'disconnected' | 'subscribed' | 'unsubscribed';
  readonly clientId: string;
  readonly tenant: string;
  readonly address: string;
  readonly reason: string;
  readonly atMs: number;
}

export interface TappedMessage {
  /** Their numbers. */
  readonly taps: readonly number[];
  readonly topic: string;
  /** Empty: no client, or one that is gone. */
  readonly clientId: string;
  readonly qos: 0 | 1 | 2;
  readonly retain: boolean;
  /** Its beginning. */
  readonly payload: Uint8Array;
  /** Of the whole payload. */
  readonly bytes: number;
  readonly atMs: number;
}

/** What a shard has since the last time. */
export interface EventPart {
  readonly clients: readonly ClientEvent[];
  readonly messages: readonly TappedMessage[];
  /** Events above the budget: of clients by tenant, of messages by tap. */
  readonly skippedClients: readonly (readonly [tenant: string, count: number])[];
  readonly skippedMessages: readonly (readonly [tap: number, count: number])[];
}

const CLIENTS_EACH_SECOND = 500;
const PAYLOAD_BYTES_MAX = 64 * 1024;
const BUDGET_MS = 1000;

const NOTHING_SKIPPED = { skippedClients: [], skippedMessages: [] };

const view = new PublishView();

/** A tap on this shard, and what it may still take. */
export interface OpenTap extends MessageTap {
  readonly budget: EventBudget;
}

export class LiveEvents {
  readonly #hearsClients: boolean;
  readonly #taps: readonly OpenTap[];
  readonly #clientBudget: EventBudget = new EventBudget(CLIENTS_EACH_SECOND);
  readonly #skippedClients: Map<string, number> = new Map();
  #clients: ClientEvent[] = [];
  #messages: TappedMessage[] = [];
  #renewedMs = 0;

  constructor({ clients, taps }: EventWants) {
    this.#hearsClients = clients;
    this.#taps = taps.map((tap) => ({ ...tap, budget: new EventBudget(MESSAGES_EACH_SECOND, MESSAGE_BYTES_EACH_SECOND) }));
  }

  get hasTaps(): boolean {
    return this.#taps.length > 0;
  }

  /** For the plan of a topic: null if there are none. */
  tapsOf(tenant: string, topic: string): readonly OpenTap[] | null {
    const taps = this.#taps.filter((tap) => tap.tenant === tenant && matchesFilter(tap.filter, topic));
    return taps.length === 0 ? null : taps;
  }

  onClient(what: ClientEvent['what'], { clientId, tenant, identity }: Session, reason: string, atMs: number): void {
    if (!this.#hearsClients) return;
    if (this.#clientBudget.take(0)) this.#clients.push({ what, clientId, tenant, address: identity?.address ?? '', reason, atMs });
    else this.#skippedClients.set(tenant, (this.#skippedClients.get(tenant) ?? 0) + 1);
  }

  /** A run that subscribers get now. */
  onRun(taps: readonly OpenTap[], topic: string, run: RunView, atMs: number): void {
    const { bytes, offset, count, version, session } = run;
    if (run.publisher >= 0 && run.publisherFront !== OWN_FRONT) return; // The shard of its client tells it: it knows the name.
    const clientId = session?.clientId ?? '';
    let at = offset;
    for (let left = count; left > 0; left -= 1) {
      if (taps.every(({ budget }) => budget.isSpent)) {
        for (const { budget } of taps) budget.skip(left);
        return;
      }
      const length = frameLength(bytes, at);
      decodePublishProperties(bytes, at, length, version, view);
      const { qos, isRetained, payloadOffset, payloadLength } = view;
      const payload = bytes.slice(payloadOffset, payloadOffset + Math.min(payloadLength, PAYLOAD_BYTES_MAX));
      const numbers = taps.filter(({ budget }) => budget.take(payload.length)).map(({ number }) => number);
      this.#messages.push({ taps: numbers, topic, clientId, qos, retain: isRetained, payload, bytes: payloadLength, atMs });
      at += length;
    }
  }

  /** What there is since the last time; null: nothing. Each tick. @param nowMs of a clock that never goes back. */
  take(nowMs: number): EventPart | null {
    const part = {
      clients: this.#clients,
      messages: this.#messages,
      ...(nowMs - this.#renewedMs < BUDGET_MS ? NOTHING_SKIPPED : this.#renew(nowMs)),
    };
    this.#clients = [];
    this.#messages = [];
    return Object.values(part).every(({ length }) => length === 0) ? null : part;
  }

  /** @returns what the second that is over had no room for. */
  #renew(nowMs: number): Pick<EventPart, 'skippedClients' | 'skippedMessages'> {
    this.#renewedMs = nowMs;
    const skippedClients = [...this.#skippedClients];
    this.#skippedClients.clear();
    this.#clientBudget.renew();
    const skippedMessages = this.#taps.map(({ number, budget }) => [number, budget.renew()] as const).filter(([, count]) => count > 0);
    return { skippedClients, skippedMessages };
  }
}

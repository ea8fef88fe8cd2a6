import type { Sequence } from '../../../journal/ports.js';
import type { Offer, SessionName } from './offers.js';
import type { SharedQueueHost } from './ports.js';
import type { QueuePart } from './queue-part.js';
import type { SharedQueue } from './shared-queue.js';

/**
 * A recall is lost if the session's front dies or the session moves, so it is repeated. Its messages wait until then, also for a member
 * that is back, so the pause stays short however long the outage was.
 */
const RETRY_MS_MIN = 500;
const RETRY_MS_MAX = 2000;

interface Recall {
  readonly queue: SharedQueue;
  readonly part: QueuePart;
  readonly session: SessionName;
  readonly offers: (readonly [Sequence, Offer])[];
  dueMs: number;
  retryMs: number;
}

/**
 * Offers whose members are no longer known: the queue's lead has ended since, or the member's front has died. Only their messages wait.
 * The session's home answers through its outbox, behind every note that the session has taken a message. So what is still offered when
 * the answer comes was not taken, and never will be.
 */
export class Recalls {
  readonly #byTicket = new Map<number, Recall>();

  /** @param consumer names the offers: those to one member, or with 0 those of earlier leads. */
  add(host: SharedQueueHost, queue: SharedQueue, part: QueuePart, consumer: number): void {
    const byUid = new Map<number, Recall>();
    for (const [sequence, offer] of part.offers.to(consumer)) {
      const { session } = offer;
      if (session === null) continue;
      const recall = byUid.get(session[1]) ?? { queue, part, session, offers: [], dueMs: 0, retryMs: RETRY_MS_MIN };
      byUid.set(session[1], recall);
      recall.offers.push([sequence, offer]);
    }
    for (const recall of byUid.values()) this.#byTicket.set(host.takeTicket(), recall);
  }

  onTick(host: SharedQueueHost, nowMs: number): void {
    for (const [ticket, recall] of this.#byTicket) {
      if (nowMs < recall.dueMs) continue;
      recall.dueMs = nowMs + recall.retryMs;
      recall.retryMs = Math.min(2 * recall.retryMs, RETRY_MS_MAX);
      if (openOffers(recall).length === 0) this.#byTicket.delete(ticket);
      else host.recall(recall.session, recall.part.log.id, ticket);
    }
  }

  /** The home has answered. @returns the queue, if it has messages to give again. */
  onRecalled(ticket: number, uid: number, nowMs: number): SharedQueue | null {
    const recall = this.#byTicket.get(ticket);
    if (recall?.session[1] !== uid) return null;
    this.#byTicket.delete(ticket);
    for (const sequence of openOffers(recall)) recall.part.withdraw(sequence, nowMs);
    return recall.queue;
  }
}

function openOffers({ queue, part, offers }: Recall): Sequence[] {
  if (queue.parts.findOpen(part.log.id) !== part) return [];
  return offers.filter(([sequence, offer]) => part.offers.get(sequence) === offer).map(([sequence]) => sequence);
}

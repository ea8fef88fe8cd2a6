import type { Crowd } from '../../simulation/broker/clients/crowd.js';
import type { History } from '../../simulation/broker/history.js';
import type { Step } from '../../simulation/broker/plan.js';

/** A client that has waited for answers for so long without a break gets no more work. */
const WAITING_MS_MAX = 1000;
/** Nobody gets more work while a subscriber receives messages that are older than this. A delayed message is a second old when it is due. */
const AGE_MS_MAX = 4000;
const LOOK_MS = 500;

/** Holds work back while clients are behind. A slow machine would not work off the backlog before the history is judged. */
export class Pace {
  readonly #crowd: Crowd;
  readonly #history: History;
  readonly #waitingSinceMs = new Map<string, number>();
  #lookedMs = 0;
  #areSubscribersBehind = false;

  constructor(crowd: Crowd, history: History) {
    this.#crowd = crowd;
    this.#history = history;
  }

  allows(step: Step, nowMs: number): boolean {
    if (nowMs >= this.#lookedMs + LOOK_MS) this.#look(nowMs);
    if (this.#areSubscribersBehind) return false;
    if (!('client' in step)) return true;
    if (!this.#crowd.isWaiting(step.client)) {
      this.#waitingSinceMs.set(step.client, nowMs);
      return true;
    }
    // A producer runs one transaction at a time.
    return step.kind !== 'transact' && nowMs < (this.#waitingSinceMs.get(step.client) ?? 0) + WAITING_MS_MAX;
  }

  #look(nowMs: number): void {
    const acknowledgedMs = new Map(this.#history.messages.map((message) => [message.name, message.acknowledgedMs]));
    this.#lookedMs = nowMs;
    this.#areSubscribersBehind = this.#history.subscriptions.some(({ received }) => {
      const [name, [receivedMs]] = [...received].at(-1) ?? ['', [0]];
      return receivedMs > nowMs - LOOK_MS && receivedMs > (acknowledgedMs.get(name) ?? nowMs) + AGE_MS_MAX;
    });
  }
}

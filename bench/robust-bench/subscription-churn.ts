import type { CommandSink } from '../../src/transport/ports.js';
import { decodeSuback, encodeSubscribe, encodeUnsubscribe } from './handshake.js';
import { CHURN_IN_FLIGHT_MAX, type LoadPlan } from './load-plan.js';
import type { PublisherSet, Window } from './publisher-set.js';
import { TALLY, type Tally } from './tally.js';

/** Lets the publishers of one thread take turns to subscribe to a filter that matches no message, and to unsubscribe from it. */
export class SubscriptionChurn {
  readonly #plan: LoadPlan;
  readonly #publishers: PublisherSet;
  readonly #window: Window;
  readonly #tally: Tally;
  readonly #changesPerSecond: number;
  #sent = 0;
  #acknowledged = 0;

  constructor(plan: LoadPlan, publishers: PublisherSet, window: Window, tally: Tally) {
    this.#plan = plan;
    this.#publishers = publishers;
    this.#window = window;
    this.#tally = tally;
    this.#changesPerSecond = ((plan.fleet?.churnPerSecond ?? 0) * publishers.count) / plan.publishers;
  }

  /** Sends the changes that are due. @param loadUs microseconds since the load began. */
  pump(loadUs: number, commands: CommandSink): void {
    if (loadUs >= this.#window.toUs) return;
    const publishers = this.#publishers;
    const due = Math.min((loadUs * this.#changesPerSecond) / 1e6, this.#acknowledged + CHURN_IN_FLIGHT_MAX);
    for (; this.#sent < due; this.#sent++) {
      const local = Math.floor(this.#sent / 2) % publishers.count;
      const connection = publishers.connectionOf(local);
      if (connection < 0) continue;
      const filter = `${this.#plan.topicPrefix}-settings/device${publishers.idOf(local)}/#`;
      const encode = this.#sent % 2 === 0 ? encodeSubscribe : encodeUnsubscribe;
      commands.sendCopy(connection, encode(this.#plan, filter, publishers.takePacketId(local)));
    }
  }

  /** Counts a SUBACK or an UNSUBACK. */
  onAcknowledged(frame: Uint8Array, loadUs: number): void {
    this.#acknowledged++;
    if ((decodeSuback(this.#plan, frame) ?? 0) >= 0x80) this.#tally.add(TALLY.churnRefused, 1);
    else if (loadUs >= this.#window.fromUs && loadUs < this.#window.toUs) this.#tally.add(TALLY.windowChurn, 1);
  }
}

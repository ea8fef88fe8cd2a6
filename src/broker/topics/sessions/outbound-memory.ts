import { type BacklogBudget, NEVER_ACKNOWLEDGED } from '../flow/backlog-budget.js';
import type { Delivery } from '../messages/stored-run.js';

/** Table memory for one message in flight. Tables are about half full. */
const SLOT_BYTES = 8;
const KEPT_SLOT_BYTES = 64;
/** Limits of a session's messages and bytes in flight while the backlog budget restricts it. */
const RESTRICTED_WINDOW = 16;
const RESTRICTED_KEPT_BYTES = 16 * 1024;

/** The memory that a session's messages in flight take, and how many more it allows. */
export class OutboundMemory {
  /** The budget's tick at which the client last acknowledged a message. */
  acknowledgedAtTick: number = NEVER_ACKNOWLEDGED;
  readonly #slotBytes: number;
  readonly #keptBytesMax: number;
  #keptBytes = 0;
  #budget: BacklogBudget | null = null;

  constructor(keepsMessages: boolean, keptBytesMax: number) {
    this.#slotBytes = keepsMessages ? KEPT_SLOT_BYTES : SLOT_BYTES;
    this.#keptBytesMax = keptBytesMax;
  }

  /** Returns the part of the window that memory allows. It is never 0 while nothing is in flight. */
  limit(window: number): number {
    if (this.#keptBytes >= this.#keptBytesMax) return 0;
    if (this.#budget === null || !this.#budget.restricts(this.acknowledgedAtTick)) return window;
    return this.#keptBytes >= RESTRICTED_KEPT_BYTES ? 0 : Math.min(window, RESTRICTED_WINDOW);
  }

  /** Moves the charge for all that is in flight to another budget, or to none. */
  chargeTo(budget: BacklogBudget | null, inFlight: number, deliveries: readonly (Delivery | null)[]): void {
    if (budget === this.#budget) return;
    for (const delivery of deliveries) {
      if (delivery === null) continue;
      this.#budget?.release(delivery.run);
      budget?.hold(delivery.run);
    }
    this.addSlots(-inFlight);
    this.#budget = budget;
    this.addSlots(inFlight);
  }

  addSlots(count: number): void {
    if (this.#budget !== null) this.#budget.usedBytes += count * this.#slotBytes;
  }

  onAcknowledged(count: number): void {
    if (this.#budget === null || count === 0) return;
    this.addSlots(-count);
    this.acknowledgedAtTick = this.#budget.tick;
  }

  keep(delivery: Delivery): void {
    this.#keptBytes += shareOf(delivery);
    this.#budget?.hold(delivery.run);
  }

  drop(delivery: Delivery): void {
    this.#keptBytes -= shareOf(delivery);
    this.#budget?.release(delivery.run);
    delivery.run.memory?.release(1);
  }
}

/** Bytes that one message of a run counts for: the mean. All of them together are the run, which stays as long as one of them does. */
function shareOf({ run }: Delivery): number {
  return Math.ceil(run.bytes.length / run.count);
}

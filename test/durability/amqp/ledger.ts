const FAULTS_MAX = 20;

/** What became of a message at one queue. Each state includes those before it. */
const STATE = { unseen: 0, delivered: 1, acknowledged: 2, settled: 3 } as const;

/** A message is named by its publisher's sequence number. `run` counts the connections of that publisher. */
export interface Sent {
  readonly run: number;
  readonly sequence: number;
}

/** Checks what one queue delivers against what its publisher was promised. */
export class QueueLedger {
  readonly queue: string;
  readonly faults: string[] = [];
  acknowledged = 0;
  settled = 0;
  redelivered = 0;
  readonly #states = new Map<number, number>();
  /** The highest sequence number that was delivered in order, by run. */
  readonly #highest = new Map<number, number>();
  readonly #order: 'strict' | 'first-deliveries' | 'none';

  /**
   * @param order `strict`: messages are first seen in the order in which they were sent. `first-deliveries`: that holds only for those
   * that are not marked as redelivered, because a consumer on a dead node may still hold earlier ones.
   */
  constructor(queue: string, order: 'strict' | 'first-deliveries' | 'none') {
    this.queue = queue;
    this.#order = order;
  }

  onDelivered({ run, sequence }: Sent, isRedelivered: boolean): void {
    const state = this.#states.get(sequence) ?? STATE.unseen;
    if (isRedelivered) this.redelivered += 1;
    if (state === STATE.settled) this.fault(`${sequence} came back after its settlement was committed`);
    else if (state !== STATE.unseen && !isRedelivered) this.fault(`${sequence} came again and was not marked as redelivered`);
    if (state !== STATE.unseen) return;
    this.#states.set(sequence, STATE.delivered);
    if (this.#order === 'none' || (this.#order === 'first-deliveries' && isRedelivered)) return;
    const highest = this.#highest.get(run) ?? -1;
    if (sequence < highest) this.fault(`${sequence} came after ${highest}`);
    else this.#highest.set(run, sequence);
  }

  /** The consumer has sent a settlement, which may take effect or not. */
  onAcknowledged(sequence: number): void {
    if (this.#states.get(sequence) !== STATE.delivered) return;
    this.#states.set(sequence, STATE.acknowledged);
    this.acknowledged += 1;
  }

  onSettled(sequence: number): void {
    this.#states.set(sequence, STATE.settled);
    this.settled += 1;
  }

  /** A message that was delivered and never acknowledged must come again, so it counts as missing. */
  missingOf(confirmed: readonly number[]): number[] {
    return confirmed.filter((sequence) => (this.#states.get(sequence) ?? STATE.unseen) < STATE.acknowledged);
  }

  fault(what: string): void {
    if (this.faults.length < FAULTS_MAX) this.faults.push(`${this.queue}: ${what}`);
  }
}

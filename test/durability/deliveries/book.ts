/* The ledger's record of what publishers have sent and what each receiver has got. Times are milliseconds of the clients' clock. */

export const NEVER: number = Number.POSITIVE_INFINITY;

export interface Entry {
  /** The start of the payload, which is unique in a run. */
  readonly id: string;
  /** The position among the messages of its publisher. */
  readonly index: number;
  readonly sentMs: number;
  /** No message is sent twice. One without an acknowledgement may or may not be stored, and no receiver is owed it. */
  acknowledgedMs: number;
  /** The offset that Kafka or RocketMQ has acknowledged, or -1. */
  offset: number;
}

/**
 * Why a receiver may miss a message: the labels of `robustmq_messages_dropped_total`, as `PROTOCOL REASON`, of which one must count it.
 * An empty list means that the message must arrive. `uncounted` is a loss that the protocol itself reports, or that ends with a crash.
 */
export type Excuse = readonly string[] | 'uncounted';

/** One receiver and the messages of the one publisher that it reads. All members of a shared subscription are one receiver. */
export class Account {
  /** The situation of the receiver, which findings name. */
  readonly kind: string;
  readonly name: string;
  readonly entries: Entry[] = [];
  /** When the receiver first took each message, by its id. An MQTT client takes a message by acknowledging it. */
  readonly takenMs: Map<string, number> = new Map();
  /** How often the receiver has taken a message. A message that is delivered again counts again. */
  takes = 0;
  readonly #timesReceived = new Map<string, number>();
  /** Why the receiver must not get a message, by its id. */
  readonly #forbidden = new Map<string, string>();
  excuseOf: (entry: Entry) => Excuse = () => [];
  /** Whether a message may arrive twice with QoS 2. */
  mayRepeat: (entry: Entry) => boolean = () => false;

  constructor(kind: string, name: string) {
    this.kind = kind;
    this.name = name;
  }

  get untaken(): Entry[] {
    return this.entries.filter(({ id }) => !this.takenMs.has(id));
  }

  /** The acknowledged messages that have not arrived although they must. */
  get overdue(): Entry[] {
    return this.untaken.filter((entry) => entry.acknowledgedMs !== NEVER && this.excuseOf(entry).length === 0);
  }

  /** The ids of the messages that have arrived more than once with QoS 2. */
  get repeated(): string[] {
    return this.entries.filter((entry) => (this.#timesReceived.get(entry.id) ?? 0) > 1 && !this.mayRepeat(entry)).map(({ id }) => id);
  }

  /** The forbidden messages that have arrived, with their reasons. */
  get unwanted(): (readonly [id: string, why: string])[] {
    return [...this.#forbidden].filter(([id]) => this.takenMs.has(id));
  }

  /** @param entries may be those of another account. */
  forbid(entries: readonly Entry[], why: string): void {
    for (const { id } of entries) this.#forbidden.set(id, why);
  }

  add(nowMs: number): Entry {
    const index = this.entries.length;
    this.entries.push({ id: `${this.name}.${index}`, index, sentMs: nowMs, acknowledgedMs: NEVER, offset: -1 });
    return this.entries[index];
  }

  take(payload: Buffer | string, nowMs: number): void {
    const id = idOf(payload);
    this.takes += 1;
    if (!this.takenMs.has(id)) this.takenMs.set(id, nowMs);
  }

  /** Notes a message that arrives with QoS 2. */
  receiveOnce(payload: Buffer | string): void {
    const id = idOf(payload);
    this.#timesReceived.set(id, (this.#timesReceived.get(id) ?? 0) + 1);
  }

  /** The age of a message when its receiver took the next one, which is the oldest that it can have been when it was dropped; else 0. */
  ageWhenPassed({ index, sentMs }: Entry): number {
    const next = this.entries.find((later) => later.index > index && this.takenMs.has(later.id));
    return (this.takenMs.get(next?.id ?? '') ?? sentMs) - sentMs;
  }
}

export function idOf(payload: Buffer | string): string {
  return payload.toString().split(' ', 1)[0];
}

export function payloadOf({ id }: Entry, bytes = 0): Buffer {
  return Buffer.from(`${id} `.padEnd(bytes, '.'));
}

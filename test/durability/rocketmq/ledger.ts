import assert from 'node:assert/strict';
import type { Received } from '../../protocols/rocketmq/remoting-frames.js';

/* What the clients of load.ts have been promised, and what they saw. Times are milliseconds since the epoch. */

export interface Fault {
  readonly kind: string;
  readonly text: string;
}

/** `owed`: the message must appear. `banned`: it must not. `open`: its producer never learned the outcome. */
export interface Promised {
  fate: 'owed' | 'banned' | 'open';
  readonly notBeforeMs: number;
  /** The queue and offset in the response to its send. */
  place?: string;
}

interface Popped {
  /** The end of each attempt's lease, unless the consumer has tried to change it. */
  readonly leases: Map<number, number>;
  ackSentMs: number;
  /** The attempt whose acknowledgement the broker has confirmed. */
  ackedAttempt: number;
  /** When it first came at the head of an ordered pop. */
  ledMs: number;
}

const NEVER = Number.POSITIVE_INFINITY;

export function placeOf({ topic, queue, offset }: Pick<Received, 'topic' | 'queue' | 'offset'>): string {
  return `${topic} ${queue} ${offset}`;
}

export class RocketMqLedger {
  readonly faults: Fault[] = [];
  /** By body, which is unique to each send. */
  readonly promises: Map<string, Promised> = new Map();
  /** The bodies whose send-back was confirmed. */
  readonly sentBack: Set<string> = new Set();
  readonly #popped = new Map<string, Popped>();

  report(kind: string, text: string): void {
    this.faults.push({ kind, text });
  }

  promise(body: string, fate: Promised['fate'], notBeforeMs = 0): Promised {
    const promised = { fate, notBeforeMs };
    this.promises.set(body, promised);
    return promised;
  }

  /** @param leads no message of its queue comes before it in an ordered pop. */
  onPopped(message: Received, nowMs: number, untilMs: number, leads: boolean): void {
    const place = placeOf(message);
    const popped = this.#popped.get(place) ?? { leases: new Map(), ackSentMs: NEVER, ackedAttempt: NEVER, ledMs: NEVER };
    this.#popped.set(place, popped);
    if (popped.leases.has(message.retries)) this.report('lease forgotten', `${place} came twice as attempt ${message.retries}`);
    if (nowMs < (popped.leases.get(message.retries - 1) ?? 0)) this.report('lease broken', `${place} came again while it was invisible`);
    popped.leases.set(message.retries, untilMs);
    if (leads) popped.ledMs = Math.min(popped.ledMs, nowMs);
    if (message.retries > popped.ackedAttempt) this.report('acknowledged pop returned', place);
  }

  onLeaseChanged(message: Received, untilMs: number): void {
    this.#of(message).leases.set(message.retries, untilMs);
  }

  onAckSent(message: Received, nowMs: number): void {
    this.#of(message).ackSentMs = Math.min(nowMs, this.#of(message).ackSentMs);
  }

  /** A late acknowledgement also succeeds if that of a later attempt has settled the message, so the latest known attempt counts. */
  onAcked(message: Received): void {
    this.#of(message).ackedAttempt = Math.max(...this.#of(message).leases.keys());
  }

  /** What has still to happen, given the messages of all queues and of the retry topic. */
  missing(log: readonly Received[], retried: readonly Received[]): Fault[] {
    const stored = new Set(log.map(({ body }) => body));
    const copies = new Set(retried.map(({ body }) => body));
    return [
      ...[...this.promises].flatMap(([body, { fate }]) => (fate === 'owed' && !stored.has(body) ? [{ kind: 'lost', text: body }] : [])),
      ...[...this.sentBack].flatMap((body) => (copies.has(body) ? [] : [{ kind: 'retry lost', text: body }])),
      ...log
        .map(placeOf)
        .flatMap((place) => ((this.#popped.get(place)?.ackSentMs ?? NEVER) === NEVER ? [{ kind: 'never consumed', text: place }] : [])),
    ];
  }

  /** @param log each queue in the order of its offsets. */
  judge(log: readonly Received[]): void {
    const seen = new Set<string>();
    for (const [at, message] of log.entries()) {
      const { body, storedMs } = message;
      const place = placeOf(message);
      const promised = this.promises.get(body);
      if (promised === undefined || promised.fate === 'banned') this.report('rolled back or recalled, but seen', body);
      else if (storedMs < promised.notBeforeMs) this.report('early', body);
      else if (place !== (promised.place ?? place)) this.report('moved', `${body} is at ${place}, not ${promised.place}`);
      if (seen.has(body)) this.report('stored twice', body);
      seen.add(body);
      const before = log[at - 1];
      if (before?.topic !== message.topic || before.queue !== message.queue) continue;
      if ((this.#popped.get(placeOf(before))?.ackSentMs ?? NEVER) > (this.#popped.get(place)?.ledMs ?? NEVER))
        this.report('out of order', `${place} came before ${before.offset} was acknowledged`);
    }
  }

  #of(message: Received): Popped {
    return this.#popped.get(placeOf(message)) ?? assert.fail('it has been popped');
  }
}

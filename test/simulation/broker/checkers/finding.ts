import { matchesFilter } from '../../../../src/base/filter-match.js';
import { type History, type Message, NEVER, type Span, type Subscription } from '../history.js';
import type { Qos } from '../plan.js';

/** The broker looks at the free space once a second, so it may treat the disk as full for so much longer than it is. */
export const DISK_LOOK_MS = 1500;

/** When every shard has seen that the disk has room again. A paused shard looks only after its pause. */
export function roomSeenMs(freedMs: number, faults: History['faults']): number {
  let seenMs = freedMs + DISK_LOOK_MS;
  for (const { kind, fromMs, toMs } of faults) {
    if (kind === 'pause-shard' && fromMs <= seenMs && toMs >= freedMs) seenMs = Math.max(seenMs, toMs + DISK_LOOK_MS);
  }
  return seenMs;
}

/** A broken promise. Its span is the time in which a fault can have caused it. */
export interface Finding extends Span {
  /** The checker and the case, such as `lost: will to session`. */
  readonly kind: string;
  readonly text: string;
}

export type Checker = (history: History) => Finding[];

/** One subscription, or all members of a shared one. */
export interface Receiver {
  readonly key: string;
  readonly kind: Subscription['receiver'];
  readonly qos: Qos;
  /** Whether the subscription stood from before the message was sent to the end of the run. */
  isOwed(message: Message): boolean;
  timesOf(message: Message): number[];
}

export function receiversOf({ subscriptions }: History): Receiver[] {
  return [...new Set(subscriptions.map(({ key }) => key))].map((key) => {
    const members = subscriptions.filter((subscription) => subscription.key === key);
    const [{ receiver: kind, qos, filter }] = members;
    const fromMs = members.some(({ isEnded }) => isEnded) ? NEVER : Math.min(...members.map((member) => member.fromMs));
    return {
      key,
      kind,
      qos,
      isOwed: ({ topic, sentMs }) => sentMs > fromMs && matchesFilter(filter, topic),
      timesOf: ({ name }) => members.flatMap(({ received }) => received.get(name) ?? []).sort((a, b) => a - b),
    };
  });
}

export function describeMessage({ name, topic, qos, sentMs, acknowledgedMs }: Message): string {
  const acknowledged = acknowledgedMs === NEVER ? 'never acknowledged' : `owed from ${acknowledgedMs.toFixed(1)}`;
  return `${name} (${topic}, QoS ${qos}, sent at ${sentMs.toFixed(1)}, ${acknowledged})`;
}

export function describeTimes(times: readonly number[]): string {
  return times.map((atMs) => atMs.toFixed(1)).join(' and ');
}

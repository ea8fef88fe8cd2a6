import { matchesFilter } from '../../../../src/base/filter-match.js';
import { type History, type Message, NEVER, type Subscription } from '../history.js';
import { isNodeFault } from '../plan.js';
import { describeMessage, type Finding } from './finding.js';

/** A push takes up to so long from one shard to another. */
const SLACK_MS = 5;

/**
 * While a clean session is connected, it gets the acknowledged publishes of each topic in order and without holes, and none from before its
 * SUBSCRIBE. Unlike `checkDelivery`, this also judges subscriptions that end during the run.
 */
export function checkLive(history: History): Finding[] {
  const published = history.messages.filter(
    ({ source, retains, acknowledgedMs }) => source === 'publish' && retains !== 'empty' && acknowledgedMs !== NEVER,
  );
  const topics = [...new Set(published.map(({ topic }) => topic))];
  return history.subscriptions
    .filter(({ receiver }) => receiver === 'live')
    .flatMap((subscription) =>
      topics
        .filter((topic) => matchesFilter(subscription.filter, topic))
        .map((topic) => published.filter((message) => message.topic === topic))
        .flatMap((messages) => [...findHoles(history, subscription, messages), ...findEarlier(history, subscription, messages)]),
    );
}

/** A message that was acknowledged before another one was sent must come first. */
function findHoles(history: History, { key, fromMs, received }: Subscription, messages: readonly Message[]): Finding[] {
  const firstMs = ({ name }: Message): number => received.get(name)?.[0] ?? NEVER;
  return messages
    .filter(({ sentMs }) => sentMs > fromMs)
    .flatMap((message) => {
      const later = messages.find((other) => other.sentMs > message.acknowledgedMs && firstMs(other) < firstMs(message));
      if (later === undefined || mayHaveMovedUnseen(history, message.sentMs, later.acknowledgedMs)) return [];
      const kind = firstMs(message) === NEVER ? 'hole: publish to live' : 'overtaken: publish to live';
      const text = `${key} got ${later.name} at ${firstMs(later).toFixed(1)}, without having got ${describeMessage(message)}`;
      return [{ kind, text, fromMs: message.sentMs, toMs: firstMs(later) }];
    });
}

/**
 * A limit that docs/mqtt.md states. A change of streams does not wait for a node that is cut off, whose clean sessions can then get a topic's
 * messages from its new log group before those that they missed from the old one.
 */
function mayHaveMovedUnseen({ faults }: History, earlierMs: number, laterMs: number): boolean {
  const cuts = faults.filter(({ kind, fromMs, toMs }) => kind === 'cut' && fromMs <= laterMs && toMs >= earlierMs);
  return faults.some(
    ({ kind, fromMs: atMs }) =>
      kind === 'change-stream' && atMs >= earlierMs && atMs <= laterMs && cuts.some(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs),
  );
}

/** A paused shard may read a SUBSCRIBE before a push that waits in its ring, so the pauses of that time excuse it. */
function findEarlier({ faults, networkMsMax }: History, { key, askedMs, received }: Subscription, messages: readonly Message[]): Finding[] {
  const wasPaused = ({ sentMs }: Message): boolean =>
    faults.some(
      ({ kind, fromMs, toMs }) => (kind === 'pause-shard' || isNodeFault(kind)) && fromMs <= askedMs + SLACK_MS && toMs >= sentMs,
    );
  return messages
    .filter((message) => message.acknowledgedMs + SLACK_MS + networkMsMax < askedMs && received.has(message.name) && !wasPaused(message))
    .map((message) => ({
      kind: 'earlier: publish to live',
      text: `${key} subscribed at ${askedMs.toFixed(1)} and got ${describeMessage(message)}`,
      fromMs: message.sentMs,
      toMs: NEVER,
    }));
}

import { type History, type Message, NEVER } from '../history.js';
import { describeMessage, type Finding } from './finding.js';

/** After this time the broker gives up the order of a connection. */
const WAIT_MS_MAX = 900;
/** A fault that has no duration has its effects within this time. */
const AFTERMATH_MS = 3000;

/** A connected subscriber with a clean session gets the messages of one connection in their order, whatever their topics are. */
export function checkConnectionOrder(history: History): Finding[] {
  if (!history.keepsConnectionOrder) return [];
  const published = history.messages.filter(({ source, acknowledgedMs }) => source === 'publish' && acknowledgedMs !== NEVER);
  const findings: Finding[] = [];
  for (const { key, receiver, received } of history.subscriptions) {
    if (receiver !== 'live') continue;
    const places = new Map([...received.keys()].map((name, place) => [name, place]));
    const got = published.filter(({ name }) => places.has(name));
    for (const messages of Map.groupBy(got, ({ client }) => client).values())
      for (const [at, later] of messages.entries()) {
        const earlier = messages[at - 1];
        if (earlier === undefined || (places.get(earlier.name) ?? 0) < (places.get(later.name) ?? 0)) continue;
        const toMs = received.get(earlier.name)?.[0] ?? NEVER;
        if (isExcused(history, earlier, toMs)) continue;
        const text = `${key} got ${later.name} before ${describeMessage(earlier)}`;
        findings.push({ kind: 'overtaken: within one connection', text, fromMs: earlier.sentMs, toMs });
      }
  }
  return findings;
}

/** A short pause of a shard excuses nothing. Other faults end the connection, repeat messages, or have them read from the log. */
function isExcused({ faults }: History, { sentMs }: Message, receivedMs: number): boolean {
  const near = faults.filter(({ fromMs, toMs }) => fromMs <= receivedMs && toMs + AFTERMATH_MS >= sentMs);
  return (
    near.some(({ kind, fromMs, toMs }) => kind !== 'pause-shard' || toMs - fromMs >= WAIT_MS_MAX / 2) || receivedMs - sentMs >= WAIT_MS_MAX
  );
}

import { Account, NEVER } from './book.js';
import { AGE_MS, CAPPED } from './limits.js';
import { MqttReader, mqttPublisher } from './mqtt-clients.js';
import type { Part } from './round.js';

/* Scenes in which messages wait for MQTT sessions that are offline. */

export const HOUR_SECONDS = 3600;
export const RETENTION = 'mqtt retention';
export const SESSION_ENDED = 'mqtt session-ended';
const QUEUE_FULL = 'mqtt queue-full';
/** The broker applies retention and the limits of shared subscriptions within this time. */
const LIMITS_MS = 1200;
const SHORT_EXPIRY_SECONDS = 2;

/** A front repeats a QoS 1 publish whose leader has died, and each copy that is stored again takes a place in the receiver's queue. */
function copiesOf({ round }: Part, { takes, takenMs }: Account): number {
  return round.hasFaults ? takes - takenMs.size : 0;
}

interface Telemetry {
  readonly topicOf: (index: number) => string;
  readonly segments: number;
}

/** Publishes telemetry that has no receiver, and waits until retention has seen it. @returns the reason codes of its PUBACKs. */
export async function flood(part: Part, stream: 'fleet' | 'brief', given?: Telemetry): Promise<number[]> {
  const { topicOf, segments } = given ?? { topicOf: (index: number) => `${stream}/meters/${index % 8}`, segments: 12 };
  const reasonCodes: number[] = [];
  const { send, close } = mqttPublisher(part, {
    clientId: `${part.name}-meter`,
    topicOf,
    bytes: part.limits.segmentBytes / 8,
    onPuback: (reasonCode) => reasonCodes.push(reasonCode),
  });
  const telemetry = new Account('telemetry', 'telemetry');
  await part.publish(telemetry, send, 8 * segments, 4, 80);
  // No receiver is owed telemetry, but the broker counts the messages that it has refused.
  part.open('refused telemetry').entries.push(...telemetry.entries.filter(({ acknowledgedMs }) => acknowledgedMs === NEVER));
  close();
  await part.actor.sleep(LIMITS_MS);
  return reasonCodes;
}

/** A persistent session or a durable shared subscription sleeps while telemetry fills its stream. It keeps its newest messages. */
export async function sleeper(part: Part, stream: 'fleet' | 'brief', isShared: boolean): Promise<void> {
  const { name, limits } = part;
  const topic = `${stream}/${name}/commands`;
  const count = part.pick([3, limits.queueMax, limits.queueMax, 2 * limits.queueMax]);
  const hasExpiry = count <= limits.queueMax && part.pick([false, false, true]);
  const expirySecondsOf = (index: number): number => (hasExpiry && index < count && index % 2 === 0 ? AGE_MS / 1000 : 0);
  const limit = stream === 'fleet' ? 'a size limit' : 'an age limit';
  const account = part.open(`sleeping ${isShared ? 'shared subscription' : 'session'} under ${limit}`);
  account.excuseOf = (entry) => {
    const isOld = account.ageWhenPassed(entry) >= AGE_MS;
    // The limit of a shared subscription also applies while its member reads, so the last message of `drain` may displace one more.
    const queued = isShared ? account.entries.length : count;
    // A shared subscription always drops its oldest messages.
    const length = limits.dropsNewest && !isShared ? entry.index + 1 : queued - entry.index;
    const reasons = length + copiesOf(part, account) > limits.queueMax ? [QUEUE_FULL] : [];
    if (isOld && expirySecondsOf(entry.index) > 0) reasons.push('mqtt expired');
    // Retention need not keep a message that the session would not get anyway.
    return reasons.length > 0 || (isOld && stream === 'brief') ? [...reasons, RETENTION] : [];
  };
  const filter = (isShared ? `$share/${name}/` : '') + part.pick([topic, `${topic}/#`]);
  const reader = new MqttReader(part, account, { clientId: name, filter, expirySeconds: HOUR_SECONDS, workMs: part.pick([0, 5]) });
  const { send, close } = mqttPublisher(part, { clientId: `${name}-publisher`, topicOf: () => topic, expirySecondsOf });
  await reader.connect();
  reader.leave();
  await part.ready();
  await Promise.all([part.publish(account, send, count, 3, part.pick([0, 100])), flood(part, stream)]);
  await reader.connect();
  await part.calm();
  await reader.connect();
  await part.drain(account, send);
  reader.end();
  close();
}

/** The only member of a shared subscription is away, and the queue limit that an operator has set applies. */
export async function cappedQueue(part: Part): Promise<void> {
  const { name } = part;
  const topic = `work/${name}/jobs`;
  const account = part.open('shared subscription with its own queue limit');
  // The limit also applies while the member reads, so the last message of `drain` may displace one more.
  account.excuseOf = ({ index }) => (account.entries.length + copiesOf(part, account) - index > CAPPED.messagesMax ? [QUEUE_FULL] : []);
  const filter = `$share/${CAPPED.group}/${topic}`;
  const reader = new MqttReader(part, account, { clientId: name, filter, expirySeconds: HOUR_SECONDS, workMs: 5 });
  const { send, close } = mqttPublisher(part, { clientId: `${name}-publisher`, topicOf: () => topic });
  await reader.connect();
  reader.leave();
  await part.ready();
  await part.publish(account, send, 4 * CAPPED.messagesMax, 5, 50);
  await part.actor.sleep(LIMITS_MS);
  await part.calm();
  await reader.connect();
  await part.drain(account, send);
  reader.end();
  close();
}

/** A session expires, or a clean start replaces it, while messages wait for it. */
export async function endingSession(part: Part, how: 'expires' | 'is replaced'): Promise<void> {
  const { name, actor, limits } = part;
  const stream = part.pick(['work', 'work', 'fleet', 'brief']);
  const topic = `${stream}/${name}/commands`;
  const expirySeconds = how === 'expires' ? SHORT_EXPIRY_SECONDS : HOUR_SECONDS;
  const account = part.open(`session that ${how}`);
  const reader = new MqttReader(part, account, { clientId: name, filter: topic, expirySeconds, workMs: 0 });
  const { send, close } = mqttPublisher(part, { clientId: `${name}-publisher`, topicOf: () => topic });
  await reader.connect();
  await part.ready();
  reader.leave();
  const endsMs = actor.nowMs + 1000 * expirySeconds;
  const reasons = stream === 'brief' ? [SESSION_ENDED, RETENTION] : [SESSION_ENDED];
  // A message that was stored after the session had expired was never owed to it.
  account.excuseOf = ({ acknowledgedMs }) => (acknowledgedMs < endsMs ? reasons : 'uncounted');
  await part.publish(account, send, part.pick([3, limits.queueMax]), 5, 10);
  close();
  await (stream === 'work' ? actor.sleep(part.pick([0, 1000])) : flood(part, stream));
  if (how === 'expires') {
    await part.calm();
    await actor.sleep(1000 * expirySeconds);
  }
  // If the session has not expired by now, the clean start ends it.
  await reader.connect(true);
  await part.calm();
  await reader.connect();
  reader.end();
}

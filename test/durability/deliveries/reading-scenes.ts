import { IN_DOUBT } from './balance.js';
import type { Account, Entry } from './book.js';
import { kafkaProducer } from './log-scenes.js';
import { MqttReader, mqttPublisher } from './mqtt-clients.js';
import { flood, HOUR_SECONDS, RETENTION, SESSION_ENDED } from './offline-scenes.js';
import type { Part, Send } from './round.js';

/* Scenes in which connected MQTT clients keep acknowledging, but more slowly than their messages are published. */

/** The slow readers of a scene need this time for its messages. */
const READING_MS = 2500;

/** Whether a crash has ended the session of one of these readers after the message was sent. A clean session loses all that it holds. */
function wasCutOff(part: Part, readers: readonly MqttReader[], { sentMs }: Entry): boolean {
  return part.round.hasCrashed && readers.some(({ recoveredMs }) => recoveredMs >= sentMs);
}

/** Publishes in one burst, after a first message that lets the readers acknowledge something in half of the scenes. */
async function burst(part: Part, account: Account, send: Send, count: number): Promise<void> {
  await part.publish(account, send, 1, 1, part.pick([0, 200]));
  await part.publish(account, send, count - 1, part.pick([10, 50]), part.pick([0, 20]));
}

/** One subscriber reads a burst of MQTT messages or of Kafka records whose keys are no topics. It may reconnect after short pauses. */
export async function slowReader(part: Part, session: 'clean' | 'persistent' | 'reconnecting', source: 'MQTT' | 'Kafka'): Promise<void> {
  const { name, actor, limits } = part;
  const isDurable = session !== 'clean';
  const isTrimmed = source === 'MQTT' && part.pick([false, false, true]);
  const topic = source === 'Kafka' ? 'sales' : `${isTrimmed ? 'fleet' : 'work'}/${name}/values`;
  const count = limits.queueMax * part.pick(isTrimmed ? [1, 4] : [4, 4, 12]);
  const account = part.open(`slow ${session} reader of ${source}${isTrimmed ? ' under a size limit' : ''}`);
  const expirySeconds = isDurable ? HOUR_SECONDS : 0;
  const reader = new MqttReader(part, account, { clientId: name, filter: topic, expirySeconds, workMs: READING_MS / count });
  account.excuseOf = (entry) => {
    if (!isDurable && wasCutOff(part, [reader], entry)) return 'uncounted';
    // Retention keeps nothing for a clean session, and for a persistent one only what fits in its queue.
    return isTrimmed && (!isDurable || count > limits.queueMax) ? [RETENTION] : [];
  };
  const { send, close } =
    source === 'Kafka' ? kafkaProducer(part, 'sales', 0) : mqttPublisher(part, { clientId: `${name}-publisher`, topicOf: () => topic });
  const reconnect = async (): Promise<void> => {
    for (let left = 3; left > 0; left -= 1) {
      await actor.sleep(part.pick([300, 600]));
      reader.leave();
      await actor.sleep(part.pick([0, 20, 300]));
      await reader.connect();
    }
  };
  await reader.connect();
  await part.ready();
  await Promise.all([burst(part, account, send, count), isTrimmed && flood(part, 'fleet'), session === 'reconnecting' && reconnect()]);
  await part.calm();
  await reader.connect();
  await part.drain(account, send);
  reader.end();
  close();
}

/** Slow members of a shared subscription read a burst. One more member with a clean session may die with unacknowledged jobs. */
export async function workers(part: Part, sessions: 'clean' | 'persistent', hasDeath: boolean): Promise<void> {
  const { name, actor, limits } = part;
  const topic = `work/${name}/jobs`;
  const isDurable = sessions === 'persistent';
  const count = limits.queueMax * part.pick(hasDeath ? [1, 1, 4] : [4, 12]);
  const account = part.open(`slow ${sessions} workers${hasDeath ? ' of which one dies' : ''}`);
  const member = (number: number, expirySeconds: number, workMs: number): MqttReader =>
    new MqttReader(part, account, { clientId: `${name}-${number}`, filter: `$share/${name}/${topic}`, expirySeconds, workMs });
  const workMs = READING_MS / count;
  const steady = [member(0, isDurable ? HOUR_SECONDS : 0, workMs), member(1, isDurable ? part.pick([0, HOUR_SECONDS]) : 0, 3 * workMs)];
  const dying = hasDeath ? [member(2, 0, workMs)] : [];
  const members = [...steady, ...dying];
  account.excuseOf = (entry) => (!isDurable && wasCutOff(part, members, entry) ? 'uncounted' : []);
  const { send, close } = mqttPublisher(part, { clientId: `${name}-publisher`, topicOf: () => topic });
  const die = async (reader: MqttReader): Promise<void> => {
    await actor.sleep(part.pick([0, 250]));
    reader.isStalled = true;
    await actor.sleep(part.pick([100, 600]));
    reader.leave();
  };
  for (const reader of members) await reader.connect();
  await part.ready();
  await Promise.all([burst(part, account, send, count), ...dying.map(die)]);
  await part.calm();
  for (const reader of steady) await reader.connect();
  await part.drain(account, send);
  for (const reader of steady) reader.end();
  close();
}

/** Clean members read a burst with QoS 2. One of them leaves with jobs that it has not acknowledged, and those end with its session. */
export async function qos2Workers(part: Part): Promise<void> {
  const { name, actor, limits, round } = part;
  const topic = `work/${name}/jobs`;
  const count = limits.queueMax * part.pick([4, 12]);
  const account = part.open('clean workers with QoS 2');
  const reading = { filter: `$share/${name}/${topic}`, expirySeconds: 0, workMs: READING_MS / count, qos: 2 } as const;
  const members = [0, 1, 2].map((number) => new MqttReader(part, account, { ...reading, clientId: `${name}-${number}` }));
  const [leaving, ...steady] = members;
  account.excuseOf = (entry) => {
    if (wasCutOff(part, members, entry)) return 'uncounted';
    const mayHaveBeenSent = leaving.received.has(entry.id) || !leaving.isFull;
    return [...(mayHaveBeenSent ? [SESSION_ENDED] : []), ...(round.hasFaults ? [IN_DOUBT] : [])];
  };
  const { send, close } = mqttPublisher(part, { clientId: `${name}-publisher`, topicOf: () => topic, qos: 2 });
  for (const reader of members) await reader.connect();
  await part.ready();
  actor.after(part.pick([0, 250]), () => {
    leaving.isStalled = true;
  });
  await burst(part, account, send, count);
  await actor.sleep(part.pick([300, 600]));
  leaving.leave();
  await actor.sleep(100); // Until the broker sees the close, it may send this member the last message, which has no excuse.
  await part.calm();
  for (const reader of steady) await reader.connect();
  await part.drain(account, send);
  for (const reader of steady) reader.end();
  close();
}

/** All members of a shared subscription have clean sessions, and die one after the other with unacknowledged and queued jobs. */
export async function lastWorkersDie(part: Part): Promise<void> {
  const { name, actor, limits } = part;
  const topic = `work/${name}/jobs`;
  const account = part.open('workers that all die');
  const members = [0, 1].map(
    (number) =>
      new MqttReader(part, account, { clientId: `${name}-${number}`, filter: `$share/${name}/${topic}`, expirySeconds: 0, workMs: 0 }),
  );
  // A crash can also strike a shard while it passes on the jobs of a member that has left.
  account.excuseOf = () => (part.round.hasCrashed ? 'uncounted' : [SESSION_ENDED, 'mqtt group-empty']);
  const { send, close } = mqttPublisher(part, { clientId: `${name}-publisher`, topicOf: () => topic });
  for (const reader of members) await reader.connect();
  await part.ready();
  for (const reader of members) reader.isStalled = true;
  await part.publish(account, send, limits.queueMax, 10, 0);
  close();
  for (const reader of members) {
    await actor.sleep(part.pick([0, 2, 300]));
    reader.leave();
  }
}

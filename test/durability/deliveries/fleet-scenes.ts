import { bucketOf } from '../../../src/broker/topics/filters/filter-indexes.js';
import { ERROR } from '../../../src/protocols/kafka/error-codes.js';
import { CREATE_TOPICS } from '../../../src/protocols/kafka/messages/topics.js';
import { KafkaLink } from '../../simulation/broker/clients/kafka-link.js';
import { Account, NEVER } from './book.js';
import { KEPT_SEGMENTS } from './limits.js';
import { kafkaProducer } from './log-scenes.js';
import { MqttReader, mqttPublisher } from './mqtt-clients.js';
import { flood, HOUR_SECONDS } from './offline-scenes.js';
import type { StreamOptions } from './operator.js';
import { BACK_OFF_MS, type Part } from './round.js';

/* Scenes with the sleeping devices of a fleet. Their filters have digits, so the broker may index them by their shapes. */

/** Without a fault, every shard has heard of a subscription's end, and of a change of streams, after this time. */
const SPREAD_MS = 400;
const IN_MEMORY = { storage: 'memory', flush: 'none' } as const;
const NO_MATCHING_SUBSCRIBERS = 0x10;

/** A Kafka client creates a topic with more partitions than there are log groups, and the topic then takes the messages of a wildcard. */
export async function wideTopic(part: Part): Promise<void> {
  const { name, stage, actor, limits } = part;
  const account = part.open('session with a wildcard over a wide topic');
  const reader = new MqttReader(part, account, { clientId: name, filter: `${name}/#`, expirySeconds: HOUR_SECONDS, workMs: 0 });
  const { send, close } = mqttPublisher(part, { clientId: `${name}-publisher`, topicOf: (index) => `${name}/${index}` });
  const createTopic = async (): Promise<void> => {
    const link = new KafkaLink(stage, actor);
    const topic = { name, numPartitions: 4 * limits.groups, replicationFactor: -1, assignments: [], configs: [] };
    const created = await link.ask(CREATE_TOPICS, 5, { topics: [topic], timeoutMs: 30_000 });
    if (created?.topics[0].errorCode !== ERROR.none) throw new Error(`the topic was not created: ${JSON.stringify(created)}`);
    link.close();
    await actor.sleep(SPREAD_MS); // The operator may ask another node, which must know the topic.
    await part.putStream(name, { filters: [`${name}/#`] });
  };
  const steps = [createTopic, () => reader.connect().then(() => reader.leave())];
  for (const step of part.pick([steps, steps.toReversed()])) await step();
  await part.ready();
  await part.publish(account, send, limits.queueMax - 5, 5, 20);
  await part.calm();
  await reader.connect();
  await part.drain(account, send);
  reader.end();
  close();
}

/** A device sleeps with a filter whose shape fits every topic. A record of a Kafka topic that no filter matches is stored only once. */
export async function unrelatedRecords(part: Part): Promise<void> {
  const { name, actor, operator, round } = part;
  const stream = `orders-of-${name}`;
  const device = new MqttReader(part, part.open('idle device'), {
    clientId: name,
    filter: `${name}/#`,
    expirySeconds: HOUR_SECONDS,
    workMs: 0,
  });
  const { send, close } = kafkaProducer(part, stream, 0);
  await part.putStream(stream, { partitions: 2 });
  await device.connect();
  device.leave();
  await part.ready();
  const records = part.open('records without a receiver', `${name}-record`);
  await part.publish(records, send, 40, 10, 20);
  for (const { id } of records.entries.filter(({ acknowledgedMs }) => acknowledgedMs !== NEVER)) records.take(id, actor.nowMs);
  close();
  await part.calm();
  await actor.sleep(SPREAD_MS);
  const times = operator.timesStored(`${records.name}.`);
  // A shard that has just started stores a copy of whatever fits a shape.
  if (!round.hasFaults && times !== null && times >= 2 * records.entries.length)
    part.report('stored twice', `${records.entries.length} records that no filter matches are stored ${times} times`);
  await device.connect();
  device.end();
}

/** Telemetry fits the shape of a sleeping device's filter, and even its shared index, but has no subscriber. It must not displace commands. */
export async function telemetryBesideCommands(part: Part): Promise<void> {
  const { name, limits, round } = part;
  const topicOf = (device: number): string => `fleet/${name}/${device}/inbox`;
  let other = 1;
  while (bucketOf(topicOf(other)) !== bucketOf(topicOf(0))) other += 1;
  const account = part.open('sleeping device beside telemetry of the same shape');
  const reader = new MqttReader(part, account, { clientId: name, filter: topicOf(0), expirySeconds: HOUR_SECONDS, workMs: 0 });
  const { send, close } = mqttPublisher(part, { clientId: `${name}-publisher`, topicOf: () => topicOf(0) });
  await reader.connect();
  reader.leave();
  await part.ready();
  const telemetry = { topicOf: () => topicOf(other), segments: KEPT_SEGMENTS + 4 };
  const reasonCodes = await flood(part, 'fleet', telemetry);
  if (!round.hasFaults && reasonCodes.some((code) => code !== NO_MATCHING_SUBSCRIBERS))
    part.report('wrong acknowledgement', `a topic without a subscriber is acknowledged with ${[...new Set(reasonCodes)]}`);
  await part.publish(account, send, limits.queueMax - 5, 5, 0);
  await flood(part, 'fleet', { ...telemetry, segments: 6 });
  await part.calm();
  await reader.connect();
  await part.drain(account, send);
  reader.end();
  close();
}

/** While a device is mostly asleep, its topic moves between streams on the disk and in memory. It gets each message since its subscription. */
export async function movingTopic(part: Part): Promise<void> {
  const { name, actor, round } = part;
  const topic = `moves/${name}/commands`;
  const account = part.open('sleeping device whose topic moves');
  const reading = { filter: part.pick([topic, `${topic}/#`]), expirySeconds: HOUR_SECONDS, workMs: 0, qos: 2 } as const;
  const reader = new MqttReader(part, account, { ...reading, clientId: name });
  // This session makes the log groups index the topic before the device subscribes.
  const old = new Account('earlier session', `${name}-old`);
  const earlier = new MqttReader(part, old, { ...reading, clientId: `${name}-earlier` });
  const { send, close } = mqttPublisher(part, { clientId: `${name}-publisher`, topicOf: () => topic, qos: 2 });
  const storages = [part.pick(['memory', 'memory', 'lmdb'] as const), part.pick(['memory', 'lmdb'] as const)];
  const inMemory = new Set<number>();
  let holder = -1;
  let priority = 0;
  const put = (stream: number, options: StreamOptions): Promise<void> =>
    part.putStream(`${name}-${stream}`, { ...options, partitions: 2, ...(storages[stream] === 'memory' && IN_MEMORY) });
  const move = async (): Promise<void> => {
    const former = holder;
    holder = part.pick([0, 1, -1].filter((one) => one !== former));
    priority += 1;
    if (holder >= 0) await put(holder, { filters: [topic], priority });
    // Otherwise the former stream keeps its filter, and only loses by its priority.
    for (const other of [0, 1]) if (other !== holder && (holder < 0 || part.pick([true, false]))) await put(other, { filters: [] });
  };
  await earlier.connect();
  await move();
  await part.publish(old, send, 2, 2, 0);
  await move();
  account.forbid(old.entries, 'it was published before the subscription');
  // A stream in memory promises nothing once a shard has ended.
  account.excuseOf = ({ index }) => (round.hasFaults && inMemory.has(index) ? 'uncounted' : []);
  account.mayRepeat = ({ index }) => round.hasFaults && inMemory.has(index);
  await reader.connect();
  reader.leave();
  await part.ready();
  for (let left = 4; left > 0; left -= 1) {
    await actor.sleep(part.pick([BACK_OFF_MS, SPREAD_MS]));
    await move();
    await part.publish(account, send, 2, 2, 0);
    if (storages[holder] === 'memory') for (const { index } of account.entries.slice(-2)) inMemory.add(index);
    if (part.pick([true, false, false])) {
      await reader.connect();
      await actor.sleep(part.pick([0, 200]));
      reader.leave();
    }
  }
  await part.calm();
  for (const one of [reader, earlier]) await one.connect();
  await part.drain(account, send);
  for (const one of [reader, earlier]) one.end();
  close();
}

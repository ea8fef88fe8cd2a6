import { RETAINED } from '../../../src/broker/topics/streams/definition.js';
import { request } from '../../protocols/amqp/classic/frames.js';
import { AmqpChannel } from './amqp-channel.js';
import { Account, type Entry, NEVER } from './book.js';
import { MqttReader, mqttPublisher } from './mqtt-clients.js';
import { BACK_OFF_MS, type Part, type Send } from './round.js';

/* Scenes with readers that have no MQTT session of their own: sinks, bound queues, and later subscribers of retained messages. */

/** The queue of a subscriber has room for one message of each. */
const RETAINED_TOPICS = 8;

/** A sink gets what a subscriber gets, also with QoS 0 on a stream that does not store that by itself. */
export async function sinkBesideSubscriber(part: Part): Promise<void> {
  const { name, actor, operator } = part;
  const topic = `meters/${name}`;
  const account = part.open('sink');
  const witnessed = new Account('witness', 'witness');
  const witness = new MqttReader(part, witnessed, { clientId: name, filter: topic, expirySeconds: 0, workMs: 0, qos: 0 });
  const unconfirmed = mqttPublisher(part, { clientId: `${name}-meter`, topicOf: () => topic, qos: 0 });
  const { send, close } = mqttPublisher(part, { clientId: `${name}-publisher`, topicOf: () => topic });
  const sendWitnessed: Send = async (entries) => {
    await unconfirmed.send(entries);
    await actor.sleep(2 * BACK_OFF_MS);
    for (const entry of account.entries) entry.acknowledgedMs = Math.min(entry.acknowledgedMs, witnessed.takenMs.get(entry.id) ?? NEVER);
  };
  await part.putStream(name, { partitions: 1, filters: [topic], qos0: false });
  const stop = await operator.createSink({ name, filter: topic, stream: name, take: (payload) => account.take(payload, actor.nowMs) });
  await witness.connect();
  await part.ready();
  for (let left = 4; left > 0; left -= 1) for (const way of [sendWitnessed, send]) await part.publish(account, way, 5, 5, BACK_OFF_MS);
  await part.calm();
  await part.drain(account, send);
  stop();
  witness.end();
  unconfirmed.close();
  close();
}

/** A queue that is bound to `amq.topic` gets the messages of MQTT clients, whether they come at once or are delayed. */
export async function boundQueue(part: Part): Promise<void> {
  const { name: queue, actor } = part;
  const account = part.open('queue that is bound to amq.topic');
  const consumer = new AmqpChannel(part, [
    request(1, 'queue.declare', { queue, durable: true }),
    request(1, 'queue.bind', { queue, exchange: 'amq.topic', routingKey: `work.${queue}.#` }),
    request(1, 'basic.consume', { queue }),
  ]);
  consumer.onMessage = (body) => account.take(body, actor.nowMs);
  const topicOf = (index: number): string => `${index % 8 === 3 ? '$delayed/1/' : ''}work/${queue}/${index % 3}`;
  const { send, close } = mqttPublisher(part, { clientId: `${queue}-publisher`, topicOf, qos: part.pick([1, 2]) });
  await consumer.open();
  if (part.pick([true, false])) consumer.close();
  await part.ready();
  await part.publish(account, send, 40, 4, 100);
  await part.calm();
  await consumer.open();
  await part.drain(account, send);
  close();
  // A message that is held for a consumer of a dead node is still waiting, and arrives while the round waits for its counts.
  if (!part.round.hasCrashed) consumer.close();
}

/** Retained messages are replaced and cleared, and an operator tries to grow their stream. A new subscriber gets the last one of each topic. */
export async function retainedValues(part: Part): Promise<void> {
  const { name, operator, limits } = part;
  const account = part.open('subscriber of retained messages');
  const topicOf = (index: number): string => `work/${name}/${index % RETAINED_TOPICS}`;
  const written = new Account('written', `${name}-value`);
  const clears = (index: number): boolean => index >= RETAINED_TOPICS && index % 5 === 0;
  const gateway = mqttPublisher(part, { clientId: `${name}-gateway`, topicOf, retains: () => true, isEmpty: clears });
  await part.ready();
  await part.publish(written, gateway.send, RETAINED_TOPICS, 8, 20);
  await operator.putStream(RETAINED, { partitions: 3 * limits.groups + part.round.parts.number });
  await part.publish(written, gateway.send, 2 * RETAINED_TOPICS, 8, part.pick([0, 200]));
  gateway.close();
  const isAcknowledged = ({ acknowledgedMs }: Entry): boolean => acknowledgedMs !== NEVER;
  for (const entries of Map.groupBy(written.entries, ({ index }) => topicOf(index)).values()) {
    const replaced = entries.filter(isAcknowledged);
    const last = replaced.pop();
    account.forbid(replaced, 'a later message has replaced or cleared it');
    // A message without an acknowledgement may have been stored at any time, so it may be the one that stays.
    if (!entries.every(isAcknowledged)) account.entries.push(...entries.filter((entry) => !isAcknowledged(entry)));
    else if (last !== undefined && !clears(last.index)) account.entries.push(last);
  }
  const subscriber = new MqttReader(part, account, { clientId: name, filter: `work/${name}/#`, expirySeconds: 0, workMs: 0 });
  const { send, close } = mqttPublisher(part, { clientId: `${name}-publisher`, topicOf: () => `work/${name}/live` });
  await part.calm();
  await subscriber.connect();
  await part.drain(account, send);
  subscriber.end();
  close();
}

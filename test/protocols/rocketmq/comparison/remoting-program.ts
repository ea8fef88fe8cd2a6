import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../../resilience/deadline.js';
import { COMMIT, ok, type RemotingClient, ROLLBACK } from '../remoting-client.js';
import { batchBody, type Frame, messagesOf, sentPosition } from '../remoting-frames.js';
import type { Transcript } from './transcript.js';

/** RocketMQ indexes a message, and registers a topic, shortly after it has answered. */
export const SETTLING_MS = 1000;
const WAIT = { suspendTimeoutMillis: 30_000 };

type Note = (step: string, response: Frame | Promise<Frame>) => Promise<Frame>;

export async function playRemoting(transcript: Transcript, nameServer: RemotingClient, broker: RemotingClient): Promise<void> {
  const note: Note = (step, response) => transcript.remoting(step, response);
  const topic = transcript.prefix;
  await note('create a topic', broker.putTopic(topic));
  for (const suffix of ['late', 'half']) await ok(broker.putTopic(`${topic}-${suffix}`));
  await note('create a topic with a bad name', broker.putTopic('a.b'));
  await playSends(note, broker, topic);
  await sleep(SETTLING_MS);
  await note('route', nameServer.ask(105, { topic }));
  await note('route of the template', nameServer.ask(105, { topic: 'TBW102' }));
  await note('route of a created topic', nameServer.ask(105, { topic: `${topic}-new` }));
  await note('route of no topic', nameServer.ask(105, { topic: `${topic}-none` }));
  await note('cluster', nameServer.ask(106));
  await note('unknown request', broker.ask(9999));
  for (const play of [playPulls, playGroup, playPops, playHeld]) await play(note, broker, topic);
  await note('delete a group', broker.ask(207, { groupName: topic, cleanOffset: true }));
  await note('delete a topic', broker.ask(215, { topic }));
}

async function playSends(note: Note, broker: RemotingClient, topic: string): Promise<void> {
  await note('send', broker.send(topic, 'first', { UNIQ_KEY: 'A1', TAGS: 'red', KEYS: 'k1 k2', price: 7 }, { h: 5 }));
  const batch = batchBody([
    ['second', { UNIQ_KEY: 'A2', TAGS: 'blue' }],
    ['third', { UNIQ_KEY: 'A3', TAGS: 'blue' }],
  ]);
  await note('send a batch', broker.send(topic, batch, { UNIQ_KEY: 'B' }, { m: true }, 320));
  await note('send to a new topic', broker.send(`${topic}-new`, 'x', { UNIQ_KEY: 'A4' }));
  await note('send to no queue', broker.send(topic, 'x', {}, { e: 9 }));
  await note('send to a bad name', broker.send('a b', 'x'));
  await note('send to a system topic', broker.send('SCHEDULE_TOPIC_XXXX', 'x'));
  await note('send too large a body', broker.send(topic, Buffer.alloc(4 * 2 ** 20 + 1)));
  await note('send too many properties', broker.send(topic, 'x', { long: 'x'.repeat(33_000) }));
  await note('send a bad delay', broker.send(topic, 'x', { TIMER_DELAY_MS: 'soon' }));
}

async function playPulls(note: Note, broker: RemotingClient, topic: string): Promise<void> {
  const queue = { topic, queueId: 0 };
  const [first] = messagesOf(await note('pull', broker.pull(topic, topic, 0, { maxMsgNums: 2 })));
  await note('pull by tag', broker.pull(topic, topic, 0, { subscription: 'green || red' }));
  await note('pull by SQL', broker.pull(topic, topic, 0, { subscription: 'price > 5', expressionType: 'SQL92' }));
  await note('pull by bad SQL', broker.pull(topic, topic, 0, { subscription: 'price >', expressionType: 'SQL92' }));
  await note('pull without a match', broker.pull(topic, topic, 0, { subscription: 'green' }));
  await note('pull at the end', broker.pull(topic, topic, 3));
  await note('pull beyond the end', broker.pull(topic, topic, 9));
  await note('pull an empty queue', broker.pull(topic, `${topic}-late`, 0));
  await note('pull no queue', broker.pull(topic, topic, 0, { queueId: 9 }));
  await note('pull no topic', broker.pull(topic, `${topic}-none`, 0));
  await note('pull without a subscription', broker.pull(`${topic}-stranger`, topic, 3, { sysFlag: 0 }));
  await note('greatest offset', broker.ask(30, queue));
  await note('least offset', broker.ask(31, queue));
  await note('earliest time', broker.ask(32, queue));
  await note('offset of an early time', broker.ask(29, { ...queue, timestamp: 1 }));
  await note('offset of a late time', broker.ask(29, { ...queue, timestamp: 2 ** 43 }));
  await note('view a message', broker.ask(33, { topic, offset: first.position }));
  for (const key of ['k2', 'k3'])
    await note(`query ${key}`, broker.ask(12, { topic, key, maxNum: 8, beginTimestamp: 0, endTimestamp: 2 ** 43 }));
  await note('status of a topic', broker.ask(202, { topic }));
  await note('settings of a topic', broker.ask(351, { topic }));
  for (const [delayLevel, prefix] of [
    [1, '%RETRY%'],
    [-1, '%DLQ%'],
  ] as const) {
    await note(
      `send back to ${prefix}`,
      broker.ask(36, { group: topic, offset: first.position, delayLevel, originTopic: topic, maxReconsumeTimes: 16 }),
    );
    await note(`pull ${prefix}`, broker.pull(topic, prefix + topic, 0, WAIT));
  }
}

async function playGroup(note: Note, broker: RemotingClient, topic: string): Promise<void> {
  const consumerGroup = `${topic}-group`;
  const queue = { consumerGroup, topic, queueId: 0 };
  await note('members of no group', broker.ask(38, { consumerGroup }));
  await note('connections of no group', broker.ask(203, { consumerGroup }));
  await note('heartbeat', broker.join('one', consumerGroup, { topic }));
  await note('notice of a rebalance', requestOf(broker, 40));
  await note('members', broker.ask(38, { consumerGroup }));
  await note('connections', broker.ask(203, { consumerGroup }));
  await note('settings of a group', broker.ask(352, { group: consumerGroup }));
  await note('assignment', broker.ask(400, {}, { consumerGroup, topic, clientId: 'one', strategyName: 'AVG', messageModel: 'CLUSTERING' }));
  await note('offset of a new group', broker.ask(14, queue));
  await note('commit', broker.ask(15, { ...queue, commitOffset: 2 }));
  await note('offset', broker.ask(14, queue));
  await note('progress', broker.ask(208, { consumerGroup, topic }));
  await note('topics of a group', broker.ask(343, { group: consumerGroup }));
  await note('reset', broker.ask(222, { group: consumerGroup, topic, timestamp: 1, isForce: true }));
  await note('pull after a reset', broker.pull(consumerGroup, topic, 3));
  await note('lock', broker.lock('one', consumerGroup, topic));
  await note('lock a locked queue', broker.lock('two', consumerGroup, topic));
  await note('unlock', broker.lock('one', consumerGroup, topic, 42));
  await note('lock an unlocked queue', broker.lock('two', consumerGroup, topic));
  await note('unregister', broker.ask(35, { clientID: 'one', consumerGroup }));
  await note('disable a group', broker.ask(200, {}, { groupName: consumerGroup, consumeEnable: false }));
  await note('pull in a disabled group', broker.pull(consumerGroup, topic, 0));
}

async function playPops(note: Note, broker: RemotingClient, topic: string): Promise<void> {
  const group = `${topic}-pop`;
  const popped = await note('pop', broker.pop(group, topic, { maxMsgNums: 2 }));
  const { popTime, invisibleTime, reviveQid } = popped.fields;
  const [first, second] = messagesOf(popped).map((message) => ({
    ...message,
    properties: { POP_CK: `0 ${popTime} ${invisibleTime} ${reviveQid} 0 broker-a 0 ${message.offset}` },
  }));
  await note('acknowledge', broker.settle(group, first));
  await note('acknowledge no message', broker.settle(group, { ...first, offset: 99 }));
  await note('change the invisible time', broker.settle(group, second, 50_000));
  await note('notification', broker.pop(group, topic, {}, 200_054));
  await note('pop too many', broker.pop(group, topic, { maxMsgNums: 33 }));
  await note('pop no topic', broker.pop(group, `${topic}-none`));
  await note('pop an empty topic', broker.pop(group, `${topic}-late`, { pollTime: 0 }));
}

async function playHeld(note: Note, broker: RemotingClient, group: string): Promise<void> {
  const [late, half] = [`${group}-late`, `${group}-half`];
  const { fields } = await note('send with a delay', broker.send(late, 'recalled', { UNIQ_KEY: 'D1', TIMER_DELAY_SEC: 600 }));
  await note('recall', broker.ask(370, { producerGroup: group, topic: late, recallHandle: fields.recallHandle }));
  await note('recall with a bad handle', broker.ask(370, { producerGroup: group, topic: late, recallHandle: 'bad' }));
  await note('send with a delay level', broker.send(late, 'level', { UNIQ_KEY: 'D2', DELAY: 1 }));
  await note('pull a delayed message', broker.pull(group, late, 0, WAIT));
  await ok(broker.announceProducer('producer', group));
  await note('producers', broker.ask(204, { producerGroup: group }));
  for (const [body, outcome] of [
    ['rollback', ROLLBACK],
    ['commit', COMMIT],
  ] as const) {
    const sent = await note(`prepare a ${body}`, broker.prepare(half, body, group));
    const more = { topic: half, tranStateTableOffset: sent.fields.queueOffset };
    await note(`${body} by another group`, broker.endTransaction(sentPosition(sent), outcome, 'others', more));
    await note(body, broker.endTransaction(sentPosition(sent), outcome, group, more));
  }
  await note('pull a committed message', broker.pull(group, half, 0, WAIT));
  await ok(broker.prepare(half, 'abandoned', group));
  await note('check of a transaction', requestOf(broker, 39));
}

async function requestOf({ heard }: RemotingClient, wanted: number): Promise<Frame> {
  await eventually(`request ${wanted} has come`, () => heard.some(({ code }) => code === wanted), 90_000);
  return heard.filter(({ code }) => code === wanted)[0];
}

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually, pass } from '../../resilience/deadline.js';
import { numbers, Receiver, SinkNode } from './sink-node.js';

const MESSAGES = Number(process.env.REPUBLISH_MESSAGES ?? 9000);
const KILLS = Number(process.env.REPUBLISH_KILLS ?? 3);

test('republish: results and dead letters are stored exactly once, across kills', async (context) => {
  const sinks = await SinkNode.start(context);
  const sql = 'SELECT payload.n AS n, 1000 div (payload.n mod 1000) AS share FROM "in/#"';
  await sinks.ask('sink-create', { name: 'copy', url: 'stream:results', sql, options: { batch_rows: '200' } });
  const share = Math.floor(MESSAGES / KILLS);
  for (let kill = 0; kill < KILLS; kill += 1) {
    await sinks.publish('in', numbers(kill * share, (kill + 1) * share));
    const { counts: before } = await sinks.until('copy', ({ state }) => state === 'running');
    if (kill % 2 === 0) await sinks.until('copy', ({ counts, lag }) => counts.rows > before.rows || lag === 0);
    await pass(Math.random() * 20);
    await sinks.crash();
  }
  const expected = numbers(0, share * KILLS).filter((n) => n % 1000 !== 0);
  const refused = share * KILLS - expected.length;
  await sinks.until('copy', ({ counts, deadLettersWaiting }) => counts.rows === expected.length && deadLettersWaiting === refused);
  const receiver = await Receiver.start(context);
  await sinks.ask('sink-create', { name: 'check', url: receiver.url, streams: ['results'], from: 'earliest' });
  await sinks.until('check', ({ counts, lag }) => counts.rows >= expected.length && lag === 0);
  assert.deepEqual(receiver.taken, expected);
});

test('republish: a visible loop is refused, and a hidden one ends in a dead letter', async (context) => {
  const sinks = await SinkNode.start(context);
  const create = (name: string, to: string, ...input: string[]): Promise<string> =>
    sinks.node.ctl('sink', 'create', name, '--to', to, ...input);
  await create('there', `topic:b/\${n}`, '--filter', 'a/#');
  await assert.rejects(create('back', 'topic:a/1', '--filter', 'b/+'), /back -> there -> back/);
  await assert.rejects(create('own', 'stream:other', '--stream', 'dead-letters.own'), /in a loop/);
  await assert.rejects(create('system', 'topic:$SYS/x', '--filter', 'c'), /not a topic that a connector can write to/);
  await create('hidden', `topic:\${reply}`, '--filter', 'b/#');
  const received: string[] = [];
  await (await sinks.node.connect({}, (payload) => received.push(payload))).subscribeAsync('b/5', { qos: 1 });
  await sinks.publish('a', [5], { reply: 'a/again' });
  await sinks.publish('b', [6], { reply: '$tenant/other/x' });
  await sinks.until('there', ({ counts, deadLettersWaiting }) => counts.rows === 1 && deadLettersWaiting === 1);
  await sinks.until('hidden', ({ counts, deadLettersWaiting }) => counts.rows === 1 && deadLettersWaiting === 1);
  assert.match(await sinks.node.ctl('sink', 'dead-letters', 'there', '-o', 'json'), /passed the sinks there, hidden/);
  await eventually('the subscriber has the message', () => received.length > 0);
  assert.deepEqual(received, ['{"n":5,"reply":"a/again"}']);
});

test('sinks: their topics are stored with QoS 0 by filter, rule and stream, and no other topics are', async (context) => {
  const sinks = await SinkNode.start(context);
  const { node } = sinks;
  const client = await node.connect({ protocolVersion: 4 });
  const topics = ['filter/1', 'rule/1', 'ruled-later/1', 'quiet/1', 'frugal/1', 'other/1'];
  let round = 0;
  /** Returns the topics that stored a QoS 0 message. The QoS 1 message after it is acknowledged when both are stored. */
  const stored = async (): Promise<string[]> => {
    round += 1;
    for (const topic of topics) {
      await client.publishAsync(topic, `zero-${round}`, { qos: 0 });
      await client.publishAsync(topic, 'one', { qos: 1 });
    }
    const exported = await Promise.all(['mqtt', 'without'].map((stream) => node.ctl('stream', 'export', stream)));
    const lines = exported.flatMap((text) => text.split('\n')).filter((line) => line.includes(`zero-${round}`));
    return topics.filter((topic) => lines.some((line) => line.includes(`"${topic}"`)));
  };
  await node.ctl('stream', 'create', 'without', '--filters', 'quiet/#', '--qos0', 'false');
  assert.deepEqual(await stored(), []);

  await node.ctl('rule', 'create', 'some', '--sql', 'SELECT payload FROM "rule/#"');
  await node.ctl('sink', 'create', 'by-filter', '--to', 'stream:out', '--filter', 'filter/+');
  await node.ctl('sink', 'create', 'by-rule', '--to', 'stream:out', '--rule', 'some');
  await node.ctl('sink', 'create', 'by-stream', '--to', 'stream:out', '--stream', 'without');
  await node.ctl('sink', 'create', 'frugal', '--to', 'stream:out', '--filter', 'frugal/#', '--qos0', 'false');
  assert.deepEqual(await stored(), ['filter/1', 'rule/1', 'quiet/1']);
  for (const name of ['by-filter', 'by-rule', 'by-stream']) await sinks.until(name, ({ counts, lag }) => counts.rows === 2 && lag === 0);

  await node.ctl('sink', 'delete', 'by-stream', '--yes');
  await node.ctl('rule', 'update', 'some', '--sql', 'SELECT payload FROM "ruled-later/#"');
  await node.ctl('sink', 'pause', 'by-filter');
  assert.deepEqual(await stored(), ['filter/1', 'ruled-later/1']);

  await sinks.crash();
  await node.ctl('mqtt', 'publish', 'filter/1', 'after the start', '--qos', '0');
  await node.ctl('sink', 'resume', 'by-filter');
  await sinks.until('by-filter', ({ counts, lag }) => counts.rows === 5 && lag === 0);
});

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { said } from '../../clients/run-ctl.js';
import { connectInbox } from '../../clients/running-broker.js';
import { BrokerProcess } from '../../harness/broker-process.js';
import { freePort } from '../../harness/free-port.js';
import { skipFileIf, withoutOpenssl } from '../../harness/requirements.js';
import { eventually, pass } from '../../resilience/deadline.js';
import { KafkaAdmin } from '../kafka/kafka-admin.js';
import { startOtherKafka } from '../kafka/other-kafka.js';
import { asAdmin, startOtherRabbitmq } from '../rabbitmq/other-rabbitmq.js';
import { PASSWORD } from '../suite/stored-reading.js';
import { DEADLINE_MS } from './port-rig.js';

/* All three sources feed one broker, while it and the other sides are killed. */

skipFileIf(withoutOpenssl());

const MESSAGES = Number(process.env.SOURCE_MESSAGES ?? 6000);
const OWN_KILLS = Number(process.env.SOURCE_KILLS ?? 2);
const OTHER_KILLS = Number(process.env.SOURCE_OTHER_KILLS ?? 1);
const CHUNK = 500;
/** Each look reads a whole stream. */
const POLL_MS = 300;
const TOKEN = 'the-token-of-the-source';

async function startOurs(context: TestContext) {
  const port = await freePort();
  const broker = await BrokerProcess.start(context, 'kafka.tcp.enabled=true', 'kafka.tcp.port=0', 'http.enabled=true', `http.port=${port}`);
  const create = (name: string, url: string, ...options: string[]) =>
    said(broker, 'source', 'create', name, '--from', url, ...options.flatMap((option) => ['--option', option]));
  const post = async (path: string, body: string, token = TOKEN): Promise<number> => {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/x-ndjson' };
    const answer = await fetch(`http://127.0.0.1:${port}/ingest/${path}`, { method: 'POST', headers, body });
    await answer.arrayBuffer();
    return answer.status;
  };
  return { broker, create, post };
}

test('sources: nothing is missing after kills of both sides, and nothing from Kafka is doubled', async (context) => {
  const [kafka, rabbitmq, { broker, create, post }] = await Promise.all([startOtherKafka(), startOtherRabbitmq(), startOurs(context)]);
  context.after(() => Promise.all([kafka.close(), rabbitmq.close()]));
  const remote = new KafkaAdmin(kafka.port);
  await remote.create('in', 3);
  await asAdmin(rabbitmq, (channel) => channel.assertQueue('in', { arguments: { 'x-queue-type': 'quorum' } }));
  await create('k', `kafka://sink:${PASSWORD}@127.0.0.1:${kafka.port}`, 'topic=in', 'to_stream=kafka');
  await create('r', `amqp://sink:${PASSWORD}@127.0.0.1:${rabbitmq.port}`, 'queue=in', 'to_stream=rabbitmq');
  await create('h', 'http:', `token=${TOKEN}`, 'to_stream=http');
  const senders = Object.entries<(values: string[], chunk: number) => Promise<unknown>>({
    kafka: (values, chunk) => remote.produce('in', chunk % 3, ...values),
    rabbitmq: (values) =>
      asAdmin(rabbitmq, async (channel) => values.map((value) => channel.sendToQueue('in', Buffer.from(value), { persistent: true }))),
    http: async (values) => assert.equal(await post('h', values.join('\n')), 200),
  });
  const stored = (stream: string) => pass(POLL_MS).then(() => new KafkaAdmin(broker.portOf('kafka.tcp'), null).values(stream));
  const ours = { kill: () => broker.kill(), restart: () => broker.start() };
  const rounds = OWN_KILLS + OTHER_KILLS;
  const chunksOfRound = Math.ceil(MESSAGES / CHUNK / rounds);

  for (let round = 0; round < rounds; round += 1) {
    const victims = round % 2 === 1 && round < 2 * OTHER_KILLS ? [kafka, rabbitmq] : [ours];
    const end = (round + 1) * chunksOfRound;
    let restarted: Promise<unknown> = Promise.resolve();
    for (let chunk = end - chunksOfRound; chunk < end; chunk += 1) {
      const values = Array.from({ length: CHUNK }, (_, at) => String(chunk * CHUNK + at));
      const sent = senders.map(([name, send]) => {
        const isTaken = () =>
          send(values, chunk).then(
            () => true,
            () => restarted.then(() => false),
          );
        return eventually(`${name} takes the messages`, isTaken, 3 * DEADLINE_MS);
      });
      // The kill follows an acknowledgement of the middle chunk, while the sources are storing it.
      if (chunk === end - Math.ceil(chunksOfRound / 2)) {
        await sent[round % senders.length];
        await pass(round % 5);
        restarted = Promise.all(victims.map((victim) => victim.kill().then(() => victim.restart().then(() => {}))));
      }
      await Promise.all(sent);
    }
    await restarted;
    for (const [name] of senders)
      await eventually(`all messages of ${name} are stored`, async () => new Set(await stored(name)).size === end * CHUNK, DEADLINE_MS);
  }

  // The sender's own retries may have doubled records in the remote topic.
  const expected = await remote.values('in');
  await eventually('the whole topic is copied', async () => (await stored('kafka')).length >= expected.length, DEADLINE_MS);
  const partitionOf = (value: string): number => Math.floor(Number(value) / CHUNK) % 3;
  const copied = (await stored('kafka')).sort((one, other) => partitionOf(one) - partitionOf(other));
  assert.ok(copied.join() === expected.join(), 'each record is copied once, in the order of its partition');
  for (const [name] of senders) context.diagnostic(`${name}: ${(await stored(name)).length} stored of ${rounds * chunksOfRound * CHUNK}`);
  assert.doesNotMatch(JSON.stringify(broker.log), new RegExp(`${PASSWORD}|${TOKEN}`));
});

test('http source: publishes to the topic of its key, and follows changes of its definition', async (context) => {
  const { broker, create, post } = await startOurs(context);
  const options = [`token=${TOKEN}`, `to_topic=site/\${key}`];
  await assert.rejects(create('polling', 'http://127.0.0.1:1/data', ...options), /does not poll/);
  assert.match(await create('h', 'http:', ...options), /POST to \/ingest\/h/);
  const { client, inbox } = await connectInbox(context, broker.url);
  await client.subscribeAsync('site/#', { qos: 1 });
  assert.deepEqual([await post('h', '1'), await post('h?key=%23', '1'), await post('h?key=a', ' '.repeat(3 * 2 ** 20))], [400, 400, 413]);
  for (const tenant of ['other', '%00', 'x'.repeat(70_000)]) assert.equal(await post(`h?key=a&tenant=${tenant}`, '1'), 401);
  assert.equal(await post('h?key=a', '{"n":9007199254740993}'), 200);
  const [{ topic, payload }] = await inbox.until(1);
  assert.deepEqual([topic, payload], ['site/a', '{"n":9007199254740993}']);
  assert.doesNotMatch(await said(broker, 'source', 'show', 'h', '-o', 'json'), new RegExp(TOKEN));
  await said(broker, 'source', 'pause', 'h');
  assert.equal(await post('h?key=a', '1'), 503);
  await said(broker, 'source', 'resume', 'h');
  await said(broker, 'source', 'update', 'h', '--option', `token=${TOKEN}-2`);
  assert.deepEqual([await post('h?key=a', '1'), await post('h?key=a', '1', `${TOKEN}-2`)], [401, 200]);
});

test('http source: the messages of one long request are stored in their order, and each is counted', async (context) => {
  const { broker, create, post } = await startOurs(context);
  await create('h', 'http:', `token=${TOKEN}`, 'to_stream=readings');
  const values = Array.from({ length: 4500 }, (_, number) => String(number));
  assert.equal(await post('h', values.join('\n')), 200);
  await broker.kill();
  await broker.start();
  const stored = () => new KafkaAdmin(broker.portOf('kafka.tcp'), null).values('readings');
  await eventually('all are stored', async () => (await stored()).length >= values.length, DEADLINE_MS);
  assert.deepEqual(await stored(), values);
  const counted = async (): Promise<number> => JSON.parse(await said(broker, 'source', 'show', 'h', '-o', 'json')).counts.records;
  await eventually('all are counted', async () => (await counted()) === values.length, DEADLINE_MS);
});

import assert from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import type { ConfirmChannel } from 'amqplib';
import { CLIENT_DETAILS, CLIENTS, DISCONNECT } from '../../../../../src/admin/questions/clients.js';
import { CONSUMER_LIST } from '../../../../../src/admin/questions/consumers.js';
import { CLIENT_EXPLAIN } from '../../../../../src/admin/questions/mqtt-explain.js';
import { OVERVIEW } from '../../../../../src/admin/questions/overview.js';
import { RATES } from '../../../../../src/admin/questions/rates.js';
import { STREAM_CREATE, STREAM_LIST } from '../../../../../src/admin/questions/streams.js';
import { TOPIC_DETAILS } from '../../../../../src/admin/questions/topics.js';
import { connectClient } from '../../../../clients/running-broker.js';
import { OperatorTools, settlesAt } from '../../../../dashboard/operator-tools.js';
import { BrokerProcess } from '../../../../harness/broker-process.js';
import { closeQuietly, confirmChannel, connectTo, WITH_AMQP } from '../../../../protocols/amqp/connections.js';
import { startWebhook } from '../connectors/webhook.js';

const broker = new BrokerProcess({ settings: ['http.enabled=true', 'http.port=0', ...WITH_AMQP] });
const BODY = Buffer.from('{}');
let tools: OperatorTools;

before(async () => {
  await broker.start();
  tools = new OperatorTools(broker);
});
after(() => broker.dispose());

async function openChannel(context: TestContext): Promise<ConfirmChannel> {
  const connection = await connectTo(broker.portOf('amqp.tcp'));
  context.after(() => closeQuietly(connection));
  return await confirmChannel(connection);
}

test('clients: each AMQP connection without a name is a client with its own uses and backlog', async (context) => {
  const [shop, worker] = [await openChannel(context), await openChannel(context)];
  await shop.assertQueue('jobs');
  await worker.prefetch(2);
  await worker.consume('jobs', () => {});
  for (let i = 0; i < 7; i += 1) shop.sendToQueue('jobs', BODY);
  const list = async () => (await tools.api(CLIENTS)).items.toSorted((left, right) => right.messagesIn - left.messagesIn);
  await shop.waitForConfirms();
  await settlesAt(async () => (await list()).map((row) => `${row.messagesIn} ${row.messagesOut}`), ['7 0', '0 2']);
  const [sender, { clientId, queues, backlog, uses }] = await Promise.all(
    (await list()).map(({ clientId }) => tools.ask(CLIENT_DETAILS, { clientId })),
  );
  assert.match(clientId, /^127\.0\.0\.1:\d+$/);
  assert.deepEqual(
    [...sender.uses, ...uses].map(({ action, name }) => `${action} ${name}`),
    ['write-exchange amq.default', 'read-queue jobs'],
  );
  assert.deepEqual([queues, backlog.total], [[{ name: 'jobs', isStream: false, ready: 5, unacknowledged: 2 }], 7]);
  assert.equal((await tools.ask(CLIENT_EXPLAIN, { clientId, topic: 'jobs' })).verdict, 'later');
  await tools.ask(DISCONNECT, { clientId });
  await settlesAt(async () => (await list()).map((row) => row.clientId), [sender.clientId]);
});

test('drops: a message that dies in a queue counts once, unless another queue takes it as a dead letter', async (context) => {
  const channel = await openChannel(context);
  const queues = {
    graveyard: {},
    buried: { 'x-message-ttl': 0, 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'graveyard' },
    astray: { 'x-message-ttl': 0, 'x-dead-letter-exchange': 'amq.direct' },
    expiring: { 'x-message-ttl': 0 },
    short: { 'x-max-length': 1 },
    refusing: { 'x-max-length': 2, 'x-overflow': 'reject-publish-dlx' },
    disliked: {},
  };
  for (const [name, table] of Object.entries(queues)) {
    await channel.assertQueue(name, { arguments: table });
    for (let i = 0; i < 4; i += 1) channel.sendToQueue(name, BODY);
  }
  await settlesAt(async () => (await channel.checkQueue('disliked')).messageCount, 4);
  channel.reject((await channel.get('disliked')) || assert.fail(), false);
  await settlesAt(async () => (await channel.checkQueue('graveyard')).messageCount, 8);
  await settlesAt(
    async () => (await tools.api(OVERVIEW)).dropReasons.map(({ reason, total }) => `${reason} ${total}`).sort(),
    ['expired 4', 'queue-limit 5', 'rejected 1', 'unroutable 4'],
  );
});

test('readers: a stream lists those of all kinds, and deleting it names them', async (context) => {
  await tools.ask(STREAM_CREATE, { name: 'plant', partitions: 1, filters: ['plant/#'] });
  for (const [clientId, filter] of [
    ['away', 'plant/+/heat'],
    ['both', '+/1/heat'],
    ['other', 'office/#'],
    ['system', '$SYS/none/#'],
    ['member', '$share/team/plant/#'],
  ]) {
    const client = await connectClient(context, broker.url, { clientId, clean: false });
    await client.subscribeAsync(filter, { qos: 1 });
    await client.endAsync();
  }
  await tools.ctl(`sink create archive --to ${(await startWebhook(context, '')).url} --stream plant`);
  await tools.ctl('sink pause archive');
  const channel = await openChannel(context);
  await channel.assertQueue('bound');
  await channel.bindQueue('bound', 'amq.topic', 'plant.#');
  await channel.prefetch(1);
  await channel.consume('plant', () => {}, { arguments: { 'x-stream-offset': 'first' } });
  for (let i = 0; i < 3; i += 1) channel.publish('amq.topic', 'plant.1.heat', BODY, { persistent: true });

  const readersOf = async (stream: string): Promise<string[]> =>
    (await tools.api(CONSUMER_LIST, { stream, sort: 'name' })).items.map(({ kind, name, lag }) => `${kind} ${name.split(':')[0]} ${lag}`);
  await settlesAt(
    () => readersOf('plant'),
    ['reader 127.0.0.1 2', 'sink archive 3', 'session away 3', 'session both 3', 'queue bound 3', 'shared-subscription team 3'],
  );
  assert.deepEqual(await readersOf('mqtt'), ['session both 3', 'session other 0']);
  const { total, totalLag } = await tools.api(CONSUMER_LIST, { stream: 'plant', limit: '1' });
  const { items } = await tools.ask(STREAM_LIST, { match: 'plant', activity: true });
  assert.deepEqual([total, totalLag, items[0].activity?.readerCount], [6, 17, 6]);
  assert.deepEqual(
    (await tools.ask(TOPIC_DETAILS, { topic: 'plant/1/heat' })).writers.map(({ protocol }) => protocol),
    ['amqp'],
  );
  const { stderr } = await tools.ctl('stream delete plant --yes');
  for (const name of ['127.0.0.1', 'archive', 'away', 'both', 'bound', 'team']) assert.ok(stderr.includes(`\n${name}`), stderr);
});

test('rates: the charts have the records of sources and of sinks', async (context) => {
  await tools.ask(STREAM_CREATE, { name: 'imported', partitions: 1 });
  const channel = await openChannel(context);
  await channel.assertQueue('outside');
  await tools.ctl(
    `source create import --from amqp://guest:guest@127.0.0.1:${broker.portOf('amqp.tcp')} --option queue=outside --option to_stream=imported`,
  );
  await tools.ctl(`sink create export --to ${(await startWebhook(context, '')).url} --stream imported`);
  await settlesAt(async () => {
    channel.sendToQueue('outside', BODY);
    const { series } = await tools.api(RATES, { seconds: '120' });
    return ['connector.messagesIn', 'connector.messagesOut'].map((name) => series[name].some(Boolean));
  }, [true, true]);
});

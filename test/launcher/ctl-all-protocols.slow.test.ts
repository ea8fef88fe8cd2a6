import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { read, run, said } from '../clients/run-ctl.js';
import { connectClient } from '../clients/running-broker.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { KafkaClient } from '../protocols/kafka/kafka-client.js';
import { eventually } from '../resilience/deadline.js';
import { beginTransaction, commitOffsets, produceAged } from '../runtime/operations/operators/answers/consumer-rig.js';

/* The commands that show MQTT and Kafka together. */

const broker = new BrokerProcess({ settings: ['runtime.shards=3', 'kafka.tcp.enabled=true', 'kafka.tcp.port=0'] });
let kafka: KafkaClient;
before(async () => {
  await broker.start();
  for (const name of ['orders', 'payments']) await said(broker, 'stream', 'create', name, '--partitions', '1');
  kafka = await KafkaClient.connect(broker.portOf('kafka.tcp'));
  await produceAged(kafka, 'orders', 0, 50, 600_000);
  await commitOffsets(kafka, 'audit', 'orders', [45]);
  await commitOffsets(kafka, 'billing', 'orders', [10]);
});
after(async () => {
  kafka.close();
  await broker.dispose();
});

const mqttUrl = (): string => `mqtt://127.0.0.1:${broker.portOf('mqtt.tcp')}`;
const ctl = (line: string): Promise<string> => said(broker, ...line.split(' '));

test('client list, show, explain and follow: Kafka clients and groups appear beside MQTT clients', async (context) => {
  await connectClient(context, mqttUrl(), { clientId: 'sensor-1' });
  const [{ clientId }] = (await read(broker, 'client', 'list', '--protocol', 'kafka')).items;
  const list = await ctl('client list');
  assert.match(list, /\nsensor-1 +mqtt +default /);
  assert.match(list, new RegExp(`\\n${clientId} +kafka +default `));
  assert.doesNotMatch(await ctl('mqtt client list'), /kafka/);
  assert.match(await ctl(`client show ${clientId}`), /\nProtocol +kafka[\s\S]*\nReceived +50 messages[\s\S]*\nwrite-stream +orders /);
  assert.match(await ctl(`explain --client ${clientId} --topic orders`), /Its own messages to this topic are accepted/);
  assert.match(await ctl('topic show orders'), new RegExp(`\\nStream +orders\\n[\\s\\S]*\\n${clientId} +kafka +writes`));
  assert.match(await ctl('topic list'), /\norders /);
  assert.match(await ctl('overview'), /\nDisk +.* free of [\s\S]*\nkafka +1 /);
});

test('consumer list and group list --sort lag: the group that is furthest behind comes first, with its lag in time', async () => {
  assert.match(await ctl('consumer list'), /^NAME .*\nbilling +consumer-group .* 40 +10 min \d+ s +- +orders\naudit .* 5 +10 min/);
  assert.match(await ctl('group list --sort lag'), /^GROUP .*\nbilling .* 40 +10 min \d+ s\naudit /);
  assert.match(await ctl('follow orders test'), /\nCONSUMER GROUP .*\nbilling +Empty +0 +4\d\n/);
});

test('an open transaction is named by transaction list, stream describe and group show', async () => {
  await commitOffsets(kafka, 'ledger', 'payments', [0]);
  await beginTransaction(kafka, 'checkout', 'payments', [0]);
  const { producerId } = (await read(broker, 'transaction', 'list')).items[0];
  for (const line of ['transaction list', 'stream describe payments', 'group show ledger'])
    assert.match(await ctl(line), new RegExp(`\\n\\S+ +default +${producerId} +\\w+ .* payments:0 +ledger\\n`), line);
  assert.equal((await read(broker, 'stream', 'describe', 'payments')).transactions.length, 1);
  assert.doesNotMatch(await ctl('stream describe orders'), /transaction/);
});

test('stream produce: the record has its key and headers', async () => {
  const { offset } = await read(broker, 'stream', 'produce', 'orders', 'paid', '--key', 'order-17', '-H', 'source=shop', '-H', 'a=b=c');
  const record = JSON.parse(await ctl(`stream tail orders --from ${offset} -o json`));
  assert.deepEqual([record.key, record.value], ['order-17', 'paid']);
  assert.deepEqual(record.headers, [
    { name: 'source', value: 'shop' },
    { name: 'a', value: 'b=c' },
  ]);
  assert.match((await run(broker, 'stream', 'produce', 'orders', 'x', '--partition', '7')).err, /^RMQ-1036 .*has partitions 0 to 0/);
});

test('what fills the disk: streams sort by size, other tenants are pointed to, and journal status explains its size', async () => {
  await ctl('tenant set acme');
  const { out, err } = await run(broker, 'stream', 'list', '--sort', 'bytes');
  assert.match(out, /^NAME .*\norders /);
  assert.match(err, /use --all-tenants/);
  assert.ok((await ctl('journal status')).includes((await ctl('journal usage')).slice(0, 12)));
  await eventually('the first second is sampled', async () => /^TIME +MESSAGES IN .*\n\d{4}-/.test(await ctl('node rates --seconds 60')));
});

test('tenant usage: the use of a tenant is shown against each quota that it has', async () => {
  await ctl('tenant set small --streams 10 --storage 1GiB');
  await ctl('stream create one --tenant small --partitions 1');
  assert.match(await ctl('tenant usage small'), /^TENANT +CONNECTIONS .*\nsmall +0 .* 0 B of 1\.00 GiB +[12] of 10\n$/);
});

test('acl add and acl delete: the clients that a change cuts off are named before it is made', async (context) => {
  const client = await connectClient(context, mqttUrl(), { clientId: 'pump-1' });
  await client.subscribeAsync('cmd/pump-1');
  await ctl('acl add all allow # --order 500');
  await ctl('acl add other allow other --order 501');
  const named = /cuts off 1 of \d connected clients \(mqtt 1\):\nCLIENT ID .*\npump-1 +mqtt .* subscribe cmd\/pump-1\n/;
  assert.match(await ctl('acl add no-commands deny cmd/# --dry-run'), named);
  assert.match(await ctl('acl add no-news deny news/# --dry-run'), /cuts off none of the/);
  assert.match(await ctl('acl delete all --dry-run'), /\npump-1 +mqtt /);
  assert.match((await run(broker, 'acl', 'delete', 'all')).err, /\npump-1 +mqtt [\s\S]*RMQ-1025/);
  assert.equal((await read(broker, 'acl', 'list')).items.length, 2, 'nothing has changed so far');
  const added = await run(broker, 'acl', 'add', 'no-commands', 'deny', 'cmd/#');
  assert.match(added.err, named);
  assert.equal(added.out, 'saved rule "no-commands"\n');
});

import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { PUBLISH } from '../../../../../src/admin/questions/mqtt-messages.js';
import type { Question } from '../../../../../src/admin/questions/question.js';
import { type RecordPage, type RecordRow, type RecordsAsk, STREAM_RECORDS } from '../../../../../src/admin/questions/stream-records.js';
import { STREAM_CHANGE, STREAM_CREATE, STREAM_DELETE, STREAM_LIST, STREAM_SHOW } from '../../../../../src/admin/questions/streams.js';
import { CODEC } from '../../../../../src/journal/batch/layout.js';
import { recodeBatch } from '../../../../../src/journal/batch/recode.js';
import { PRODUCE } from '../../../../../src/protocols/kafka/messages/records.js';
import { ADD_PARTITIONS_TO_TXN, END_TXN, INIT_PRODUCER_ID } from '../../../../../src/protocols/kafka/messages/transactions.js';
import type { RunningNode } from '../../../../../src/runtime/main/node.js';
import { KafkaClient } from '../../../../protocols/kafka/kafka-client.js';
import { batchOf, produceOf, transactional } from '../../../../protocols/kafka/requests.js';
import { listenerOf } from '../../../listener-rig.js';
import { sharedNode } from '../../../shared-node.js';

/* Streams and their records, as the API gives them. Partitions are spread over two shards. */

let node: RunningNode;

before(async () => {
  node = await sharedNode('kafka.tcp.enabled=true', 'kafka.tcp.port=0');
});

async function ask<A extends object, R extends object>(question: Question<A, R>, given: object): Promise<R> {
  const answer = await node.query({ verb: 'ask', question: question.name, ask: given });
  return question.answers.parse(JSON.parse(JSON.stringify(answer)));
}

const read = (given: Partial<RecordsAsk>): Promise<RecordPage> => ask(STREAM_RECORDS, given);
const textOf = ({ payload }: RecordRow): string => (payload !== null && 'text' in payload ? payload.text : '?');
const texts = ({ items }: RecordPage): string => items.map(textOf).join(' ');

/** Each in a millisecond of its own: records of several partitions are sorted by it. */
async function publish(topic: string, ...payloads: readonly string[]): Promise<void> {
  for (const payload of payloads) {
    await ask(PUBLISH, { topic, payload });
    for (const now = Date.now(); Date.now() === now;) await new Promise((resolve) => setImmediate(resolve));
  }
}

test('streams over the API: one is made, listed, changed and deleted', async () => {
  await ask(STREAM_CREATE, { name: 'made', partitions: 4, filters: ['made/#'], retention_time: '2h' });
  await publish('made/1', 'a', 'b');
  const { items } = await ask(STREAM_LIST, { match: 'ma*' });
  assert.deepEqual(
    items.map(({ name, partitions, records, filters, readers, settings }) => [
      name,
      partitions,
      records,
      filters,
      readers,
      settings.retention_time,
    ]),
    [['made', 4, 2, ['made/#'], ['mqtt', 'kafka'], 7_200_000]],
  );
  await ask(STREAM_CHANGE, { name: 'made', partitions: 6, retention_bytes: 0 });
  const { partitionRows, settings } = await ask(STREAM_SHOW, { name: 'made' });
  assert.deepEqual([partitionRows.length, settings.retention_bytes, settings.retention_time], [6, 0, 7_200_000]);
  assert.deepEqual(
    partitionRows.filter(({ records }) => records > 0).map(({ start, end, records }) => [start, end, records]),
    [[0, 2, 2]],
  );
  await assert.rejects(ask(STREAM_CHANGE, { name: 'made', retention_time: 30 }), /RMQ-1036 .*retention_time.*no unit/);
  await assert.rejects(ask(STREAM_CREATE, { name: 'made' }), /RMQ-1022 .*already exists/);
  assert.match((await ask(STREAM_DELETE, { name: 'made' })).text, /deleted/);
  await assert.rejects(ask(STREAM_SHOW, { name: 'made' }), /RMQ-1023/);
});

test('streams over the API: a list has pages, and streams of every tenant', async () => {
  for (const at of [1, 2, 3]) await ask(STREAM_CREATE, { name: `paged-${at}`, partitions: 1 });
  const names: string[] = [];
  for (let after: string | null = ''; after !== null;) {
    const page: { readonly items: readonly { readonly name: string }[]; readonly next: string | null } = await ask(STREAM_LIST, {
      ...{ match: 'paged-*', limit: 2, after },
    });
    names.push(...page.items.map(({ name }) => name));
    after = page.next;
  }
  assert.deepEqual(names, ['paged-1', 'paged-2', 'paged-3']);
});

test('records over the API: the last ones come first, older ones behind them, and new ones as they come', async () => {
  await ask(STREAM_CREATE, { name: 'ticks', partitions: 5, filters: ['ticks/#'] });
  const empty = await read({ name: 'ticks' });
  assert.deepEqual([empty.items.length, empty.isEnd, empty.previous], [0, true, null]);
  const all = Array.from({ length: 30 }, (_, at) => String(at));
  for (const text of all) await publish(`ticks/${Number(text) % 7}`, text);
  assert.equal(texts(await read({ name: 'ticks', after: empty.next })), all.join(' '), 'what came since');

  const last = await read({ name: 'ticks', limit: 4 });
  assert.equal(texts(last), '26 27 28 29');
  assert.ok(last.isEnd);
  await publish('ticks/3', 'new');
  const newer = await read({ name: 'ticks', after: last.next });
  assert.deepEqual([texts(newer), newer.isEnd], ['new', true]);
  assert.equal(texts(await read({ name: 'ticks', before: newer.previous ?? '', limit: 2 })), '28 29');

  const backwards: string[] = [];
  for (let before = last.previous; before !== null;) {
    const page = await read({ name: 'ticks', before, limit: 7 });
    backwards.unshift(...page.items.map(textOf));
    before = page.previous;
  }
  assert.equal(backwards.join(' '), all.slice(0, 26).join(' '));

  const forwards: string[] = [];
  for (
    let page = await read({ name: 'ticks', from: 'earliest', limit: 7 });
    ;
    page = await read({ name: 'ticks', after: page.next, limit: 7 })
  ) {
    forwards.push(...page.items.map(textOf));
    if (page.isEnd) break;
  }
  assert.equal(forwards.join(' '), `${all.join(' ')} new`);
});

test('records over the API: what MQTT clients and Kafka producers wrote shows alike, and what was aborted never', async () => {
  const client = await KafkaClient.connect(listenerOf(node, 'kafka.tcp').port);
  await ask(STREAM_CREATE, { name: 'shop.new', partitions: 2, filters: ['shop/#'] });
  await ask(PUBLISH, { topic: 'shop/1', payload: { base64: '/wD+' }, userProperties: [['colour', 'red']] });
  await client.ask(PRODUCE, 9, produceOf('shop.new', 0, recodeBatch(batchOf('packed', 'twice'), CODEC.gzip)));
  const transactionalId = 'shop';
  const { producerId, producerEpoch } = await client.ask(INIT_PRODUCER_ID, 4, { transactionalId, transactionTimeoutMs: 60_000 });
  const inTransaction = async (value: string, sequence: number, committed: boolean | null): Promise<void> => {
    await client.ask(ADD_PARTITIONS_TO_TXN, 3, {
      ...{ transactions: [], v3AndBelowTransactionalId: transactionalId, v3AndBelowProducerId: producerId },
      ...{ v3AndBelowProducerEpoch: producerEpoch, v3AndBelowTopics: [{ name: 'shop.new', partitions: [0] }] },
    });
    const records = transactional(batchOf(value), producerId, producerEpoch, sequence);
    const { responses } = await client.ask(PRODUCE, 9, { ...produceOf('shop.new', 0, records), transactionalId });
    assert.equal(responses[0].partitionResponses[0].errorCode, 0);
    if (committed !== null) await client.ask(END_TXN, 3, { transactionalId, producerId, producerEpoch, committed });
  };
  await inTransaction('aborted', 0, false);
  await inTransaction('committed', 1, true);
  await inTransaction('open', 2, null);

  const { items } = await read({ name: 'shop.new', from: 'earliest', partition: 0 });
  const last = await read({ name: 'shop.new' });
  assert.deepEqual(
    items.map(textOf).filter((text) => text !== '?'),
    ['packed', 'twice', 'committed'],
  );
  assert.equal(last.items.length, 4);
  const { payload, topic, key, headers, bytes } = last.items.find(({ key: of }) => of !== null) ?? assert.fail('that of MQTT');
  assert.deepEqual([payload, topic, key, bytes], [{ base64: '/wD+' }, 'shop/1', 'shop/1', 3]);
  assert.deepEqual(headers, [['colour', 'red']]);
  assert.equal(items.find((row) => textOf(row) === 'packed')?.topic, 'shop/new', 'who subscribes to it gets the record');

  await client.ask(END_TXN, 3, { transactionalId, producerId, producerEpoch, committed: true });
  assert.equal(texts(await read({ name: 'shop.new', after: last.next })), 'open', 'it was not passed over while it was open');
  client.close();
});

test('records over the API: found by key, by text, by offset and by time; long ones are cut', async () => {
  await ask(STREAM_CREATE, { name: 'found', partitions: 3, filters: ['found/#'] });
  for (const at of [1, 2, 3]) for (const device of ['a', 'b', 'c']) await publish(`found/${device}`, `${device}${at} of ${at}`);
  const middle = (await read({ name: 'found', key: 'found/b' })).items[1];
  assert.equal(texts(await read({ name: 'found', key: 'found/b' })), 'b1 of 1 b2 of 2 b3 of 3');
  for (const from of ['latest', 'earliest']) {
    const page = await read({ name: 'found', search: 'of 2', from });
    assert.deepEqual([texts(page), page.scanned, page.isEnd], ['a2 of 2 b2 of 2 c2 of 2', 9, true]);
    assert.equal((await read({ name: 'found', search: 'mq:order', from })).items.length, 0, 'what the broker notes is not searched');
    const some = await read({ name: 'found', search: 'found/c', from, limit: 2 });
    assert.deepEqual([some.items.length, some.scanned <= 9], [2, true], 'no record is looked at twice');
  }
  const since = await read({ name: 'found', from: new Date(middle.timestampMs).toISOString() });
  assert.equal(texts(since), 'b2 of 2 c2 of 2 a3 of 3 b3 of 3 c3 of 3');
  assert.equal(texts(await read({ name: 'found', from: String(middle.timestampMs) })), texts(since));
  const { partition, offset } = middle;
  assert.equal((await read({ name: 'found', partition, from: String(offset) })).items[0].offset, offset);
  await assert.rejects(read({ name: 'found', from: '1' }), /RMQ-1036 .*needs a `partition`/);
  await assert.rejects(read({ name: 'found', from: 'soon' }), /RMQ-1036 .*from/);
  await assert.rejects(read({ name: 'found', after: 'x' }), /RMQ-1036 .*after/);
  await assert.rejects(read({ name: 'found', partition: 3 }), /RMQ-1023 .*partition 3 .*has 3/);

  await publish('found/long', `${'x'.repeat(65_535)}äöü`);
  const [long] = (await read({ name: 'found', limit: 1 })).items;
  assert.deepEqual([textOf(long).length, long.bytes, long.isCut], [65_535, 65_541, true]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generate, type IPublishPacket } from 'mqtt-packet';
import { ChangeBatchReader, ChangeBatchWriter, ChangeView } from '../../../../src/broker/topics/retained/change-batch.js';
import { OutgoingBatch } from '../../../../src/broker/topics/retained/outgoing-batch.js';
import { RetainedInFlight } from '../../../../src/broker/topics/retained/retained-in-flight.js';

function changeOf(fields: Partial<IPublishPacket>, version: 4 | 5 = 4, key = ''): ChangeView {
  const packet: IPublishPacket = { cmd: 'publish', topic: 'a', payload: 'x', qos: 1, messageId: 7, retain: true, dup: false, ...fields };
  const frame = generate(packet, { protocolVersion: version });
  return new ChangeView().set({ topic: key, message: { topic: key, frame, version, receivedAtMs: 2, expiresAtMs: 0 }, orderUs: 1 });
}

test('change batch: it has the bytes of format 15, and is refused if they are truncated', () => {
  const writer = new ChangeBatchWriter();
  writer.add(changeOf({}, 4, 'k'), 3);
  const golden = '01000000 08000000 03000000 000000000000f03f 0000000000000040 04 6b 3306000161000778';
  assert.equal(Buffer.from(writer.bytes).toString('hex'), golden.replaceAll(' ', ''));
  for (let end = 1; end < writer.length; end += 1) assert.throws(() => new ChangeBatchReader(writer.bytes.subarray(0, end)), /truncated/);
});

test('change batch: topics, deletions, expiry and frames are read as they were written', () => {
  const properties = { messageExpiryInterval: 3 };
  const cases: readonly (readonly [ChangeView, topic: string, isDeletion: boolean, expiresAtMs: number])[] = [
    [changeOf({ topic: '\ufeffé/温' }), '\ufeffé/温', false, 0],
    [changeOf({ payload: 'x'.repeat(70_000) }, 5, '$tenant/é/a'), '$tenant/é/a', false, 0],
    [changeOf({ payload: '' }), 'a', true, 0],
    [changeOf({ payload: '', qos: 0 }, 5), 'a', true, 0],
    [changeOf({ payload: '', properties }, 5), 'a', true, 3002],
    [changeOf({ properties }, 5), 'a', false, 3002],
    [new ChangeView().set({ topic: 'gone', message: null, orderUs: 1 }), 'gone', true, 0],
  ];
  const writer = new ChangeBatchWriter();
  for (const [change] of cases) writer.add(change, 0);
  const reader = new ChangeBatchReader(writer.bytes);
  for (const [change, ...expected] of cases) {
    assert.ok(reader.next());
    assert.deepEqual([reader.readTopic(), reader.isDeletion, reader.expiresAtMs], expected);
    assert.deepEqual(reader.bytes.slice(reader.offset, reader.offset + reader.length), new Uint8Array(change.bytes));
  }
  assert.equal(reader.next(), false);
});

test('change batch: a subscription waits for it only if it has a matching topic by then', () => {
  const inFlight = new RetainedInFlight({ nowMs: () => 0 });
  const batch = new OutgoingBatch(inFlight, 0);
  const answered: string[] = [];
  for (const topic of ['a/1', 'b/1']) {
    batch.changes.add(changeOf({ topic }), 0);
    for (const filter of ['b/1', 'b/+']) inFlight.afterStored(filter, 0, () => answered.push(`${filter} after ${topic}`));
  }
  assert.deepEqual(answered.splice(0), ['b/1 after a/1', 'b/+ after a/1']);
  batch.onOutcome();
  assert.deepEqual([answered, inFlight.count], [['b/1 after b/1', 'b/+ after b/1'], 0]);
});

test('change batch: each caller gets the status of its own change', () => {
  const batch = new OutgoingBatch(new RetainedInFlight({ nowMs: () => 0 }), 0);
  const statuses: string[] = [];
  for (const topic of ['a', 'b', 'c']) {
    batch.changes.add(changeOf({ topic }), 0);
    batch.awaitLast((status) => statuses.push(status));
  }
  batch.onAnswer([[1, 'quota-exceeded']]);
  assert.deepEqual(statuses, ['stored', 'quota-exceeded', 'stored']);
});

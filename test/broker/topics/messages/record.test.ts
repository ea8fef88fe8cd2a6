import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LogTarget } from '../../../../src/broker/core/model.js';
import { appendFrame } from '../../../../src/broker/topics/messages/append-record.js';
import { addMessage, messageOf, readMessage } from '../../../../src/broker/topics/messages/record.js';
import { openMemoryStore } from '../../../../src/storage/memory-store.js';
import { buildPublish } from '../../../../src/wire/frame/build-frame.js';
import { FrameSink } from '../../../../src/wire/frame/frame-sink.js';
import { JournalRig, SETTINGS } from '../../../journal/log/rig.js';

const TOPIC = Buffer.from('t');
const TARGET: LogTarget = {
  stream: 1,
  partition: 0,
  group: 0,
  settings: SETTINGS,
  takesQos0: false,
  key: TOPIC,
  keyIsTopic: true,
};

function userProperty(name: string, value: string): Buffer {
  const field = (text: string): Buffer => Buffer.concat([Buffer.of(text.length >> 8, text.length & 0xff), Buffer.from(text)]);
  return Buffer.concat([Buffer.of(0x26), field(name), field(value)]);
}

/** Through the log and back. */
async function logged(properties: Buffer): Promise<Buffer> {
  const fields = { version: 5, topic: TOPIC, qos: 1, isRetained: false, isDuplicate: false, packetId: 1 } as const;
  const frame = buildPublish({ ...fields, properties, payload: Buffer.from('p') });
  const rig = new JournalRig({ store: openMemoryStore(), segmentBytes: 1 << 26 });
  const log = rig.journal.partition(1, 0, SETTINGS);
  appendFrame(log.open(1), TARGET, frame, 0, frame.length, 5, 1);
  await rig.settle();
  const sink = new FrameSink();
  let back: Buffer | null = null;
  log.read(0, 1 << 28, (batch) => {
    while (batch.next()) {
      back = Buffer.from(messageOf(batch, 1)?.frame ?? []);
      const headers = readMessage(batch);
      assert.ok(headers !== null);
      addMessage(sink, batch, headers, 1);
      addMessage(sink, batch, headers, 1);
    }
    return true;
  });
  assert.ok(back !== null);
  assert.ok(Buffer.from(frame).equals(back), 'the frame comes back as it was');
  assert.ok(Buffer.concat([frame, frame]).equals(sink.cut()), 'a sink gets the same frame');
  return back;
}

test('record: user properties keep their order, also those whose names are reserved or as long as they may be', async () => {
  const names = ['b', 'a', '', 'mqtt:qos', 'mq:user:x', 'content-type', 'mango', `mq:${'n'.repeat(65_532)}`, 'v'.repeat(65_535), 'a'];
  await logged(Buffer.concat(names.map((name, at) => userProperty(name, at % 2 === 0 ? String(at) : ''))));
});

test('record: a PUBLISH may have more than a million user properties', async () => {
  await logged(Buffer.concat(new Array<Buffer>(1_100_000).fill(userProperty('', ''))));
});

test('record: every kind of property comes back, and none is left over for the next record', async () => {
  const properties = ['0101', '0200000e10', '03000161', '08000162', '090001ff', '2600016b000176'].map((hex) => Buffer.from(hex, 'hex'));
  await logged(Buffer.concat(properties));
  await logged(Buffer.alloc(0));
  for (const property of properties) await logged(property);
});

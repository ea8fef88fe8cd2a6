import assert from 'node:assert/strict';
import { closeSync, openSync, rmSync, statSync, truncateSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { RawClient } from '../clients/raw-client.js';
import { BrokerProcess } from '../harness/broker-process.js';
import { withoutMounts } from '../harness/requirements.js';
import { mountSmall } from './mounts.js';

const MEBIBYTES = 160;
const QUOTA_EXCEEDED = 0x97;
const MESSAGES_MAX = 500;
const TOPIC_BYTES = 60_000;
const KEPT = { clean: false, properties: { sessionExpiryInterval: 3600 } };
const skip: string | false = withoutMounts();

/** Writes until not one byte more goes in. */
function fill(path: string): void {
  const file = openSync(path, 'w');
  for (let bytes = 2 ** 20; bytes >= 1;)
    try {
      if (writeSync(file, Buffer.alloc(bytes)) < bytes) bytes = Math.floor(bytes / 2);
    } catch {
      bytes = Math.floor(bytes / 2);
    }
  closeSync(file);
}

test('a disk without a byte of room: clients come in, a subscription that would have to stay is refused, and a start says what is wrong', {
  skip,
}, async (context) => {
  const mount = mountSmall(context, MEBIBYTES);
  const broker = new BrokerProcess({
    dataPath: join(mount, 'data'),
    settings: ['runtime.shards=3', 'journal.segment_bytes=4MiB', 'journal.free_space_min=1MiB'],
  });
  context.after(() => broker.dispose());
  await broker.start();
  const known = await RawClient.connect(context, broker.url, { clientId: 'known', ...KEPT });
  await known.subscribe('known', 1);
  const filler = join(mount, 'filler');
  fill(filler);

  // What room the broker had taken for itself is used up first.
  for (let i = 0, granted: unknown[] = []; granted[0] !== QUOTA_EXCEEDED; i += 1) {
    assert.ok(i < MESSAGES_MAX, 'it ends');
    known.packets.length = 0;
    known.say({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: `${i}/${'x'.repeat(TOPIC_BYTES)}`, qos: 1 }] });
    granted = (await known.hear('suback')).granted;
  }
  known.packets.length = 0;
  known.say({ cmd: 'subscribe', messageId: 2, subscriptions: ['new', '$share/g/new'].map((topic) => ({ topic, qos: 1 })) });
  assert.deepEqual((await known.hear('suback')).granted, [QUOTA_EXCEEDED, QUOTA_EXCEEDED]);
  known.say({ cmd: 'unsubscribe', messageId: 3, unsubscriptions: ['new', 'known'] });
  assert.deepEqual((await known.hear('unsuback')).granted, [0x11, 0], 'what was refused is not there');
  const stranger = await RawClient.connect(context, broker.url, { clientId: 'stranger', ...KEPT });
  stranger.say({ cmd: 'publish', topic: 't', payload: 'x', qos: 1, messageId: 1, dup: false, retain: true });
  assert.equal((await stranger.hear('puback')).reasonCode, QUOTA_EXCEEDED);
  await stranger.subscribe('plain', 0);

  await broker.kill();
  truncateSync(filler, statSync(filler).size - 8 * 1024); // Its pid and its first lines have room.
  await assert.rejects(broker.start(), /RMQ-1019/);
  rmSync(filler);
  await broker.start();
  const back = await RawClient.connect(context, broker.url, { clientId: 'known', ...KEPT });
  await back.subscribe('new', 1);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generate } from 'mqtt-packet';
import { murmur2 } from '../../../../src/base/murmur2.js';
import { SeededRandom } from '../../../../src/base/random.js';
import { ChangeBatchReader, ChangeBatchWriter, ChangeView } from '../../../../src/broker/topics/retained/change-batch.js';
import { LatestChanges } from '../../../../src/broker/topics/retained/latest-changes.js';

function changeOf(key: string, topic: string, payload: string): ChangeView {
  const frame = generate({ cmd: 'publish', topic, payload, qos: 1, messageId: 7, retain: true, dup: false });
  return new ChangeView().set({ topic: key, message: { topic, frame, version: 4, receivedAtMs: 2, expiresAtMs: 0 }, orderUs: 1 });
}

/** Applies a batch to an empty store that refuses frames above a length. */
function storeOf(batch: Uint8Array, lengthMax: number): Map<string, string> {
  const store = new Map<string, string>();
  for (const change = new ChangeBatchReader(batch); change.next();) {
    const frame = Buffer.from(change.bytes.subarray(change.offset, change.offset + change.length)).toString();
    if (change.isDeletion) store.delete(change.readTopic());
    else if (change.length <= lengthMax) store.set(change.readTopic(), frame);
  }
  return store;
}

for (const hashes of [1, 40, 2 ** 20])
  test(`latest changes: a store with any limit ends as if it had got every change (${hashes} different hashes)`, () => {
    const random = new SeededRandom(hashes);
    const all = new ChangeBatchWriter();
    const latest = new LatestChanges();
    for (let step = 0; step < 5000; step += 1) {
      const topic = `t/${random.below(100)}`;
      const key = random.below(2) === 0 ? '' : `$tenant/${random.below(2)}/${topic}`;
      const change = changeOf(key, topic, random.below(8) === 0 ? '' : `${step}${'x'.repeat(random.below(8))}`);
      all.add(change, 0);
      latest.add(change, 0, ((murmur2(Buffer.from(key + topic)) >>> 0) % hashes) << 12);
    }
    const batch = latest.finish();
    assert.equal(batch.length, latest.liveBytes);
    for (let lengthMax = 10; lengthMax < 26; lengthMax += 1) assert.deepEqual(storeOf(batch, lengthMax), storeOf(all.bytes, lengthMax));
    if (hashes > 1000) assert.ok(batch.length < all.length / 4, 'replaced changes are left out');
  });

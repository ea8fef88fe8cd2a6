import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openMemoryStore } from '../../../src/storage/memory-store.js';
import { FaultyStore } from '../../storage/faulty-store.js';
import { JournalRig, SETTINGS } from './rig.js';

test('journal: what was appended while a commit found no room is not kept behind it, though there is room for that', async () => {
  const store = new FaultyStore(openMemoryStore());
  const rig = new JournalRig({ store });
  const reopened: [number, string][] = [];
  rig.journal.onReopened = (groups, why) => {
    for (const { id } of groups) reopened.push([id, why]);
  };
  store.failWrite(1, 'disk-full');
  rig.append(1, 0, ['first']);
  rig.journal.flush();
  rig.append(1, 0, ['second']);
  await rig.settle();
  assert.deepEqual(rig.failed, [[1, 'full']]);
  assert.deepEqual(reopened, [[rig.journal.groupOf(1, 0), 'full']], 'this tells whoever waits for the second record');
  await rig.elapse(1000);
  assert.deepEqual(rig.read(1, 0), []);
  rig.append(1, 0, ['first', 'second']);
  await rig.settle();
  assert.deepEqual(rig.read(1, 0), ['first', 'second']);
});

test('journal: a transaction whose first records were lost begins where they are written again, also if that is earlier', () => {
  const { transactions } = new JournalRig({ store: openMemoryStore() }).journal.partition(1, 0, SETTINGS);
  transactions.begin(7, 0);
  for (const offset of [110, 100, 105]) transactions.wrote(7, offset, false);
  assert.equal(transactions.open.get(7)?.first, 100);
});

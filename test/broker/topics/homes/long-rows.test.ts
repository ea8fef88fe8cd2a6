import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pack } from 'msgpackr';
import { deleteRow, readRow, writeRow } from '../../../../src/broker/topics/homes/long-rows.js';
import { sessionRowOf } from '../../../../src/broker/topics/sessions/rows.js';
import { shortRowOf } from '../../../../src/broker/topics/sessions/short-row.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../../src/storage/memory-store.js';
import { JournalRig } from '../../../journal/log/rig.js';

const FILTERS = Array.from({ length: 4000 }, (_, number) => `site/device-${number}/commands`);

test('long rows: removing a filter from the middle writes few new parts, and the parts go with the row', () => {
  const [log] = new JournalRig({ store: openMemoryStore(new MemoryDisk()) }).journal.groups;
  const parts = (): string[] => Array.from(log.table('session.parts').entries(), ([key]) => key);
  writeRow(log, 'session', 'gateway', pack(FILTERS));
  const before = parts();
  const changed = Buffer.from(pack(FILTERS.toSpliced(1000, 1)));
  writeRow(log, 'session', 'gateway', changed);
  assert.deepEqual(readRow(log, 'session', 'gateway'), changed);
  assert.ok(before.length > 20, `${before.length} parts`);
  assert.ok(parts().filter((key) => !before.includes(key)).length <= 4);
  assert.ok(Math.abs(parts().length - before.length) <= 2);
  deleteRow(log, 'session', 'gateway');
  assert.deepEqual([parts(), readRow(log, 'session', 'gateway')], [[], undefined]);
});

test('long rows: equal parts are stored once, and a row that becomes short is stored whole', () => {
  const [log] = new JournalRig({ store: openMemoryStore(new MemoryDisk()) }).journal.groups;
  const zeros = Buffer.alloc(100_000);
  writeRow(log, 'session', 'a', zeros);
  assert.deepEqual(readRow(log, 'session', 'a'), zeros);
  writeRow(log, 'session', 'a', Uint8Array.of(1));
  assert.deepEqual([log.table('session.parts').size, log.table('session').get('a')?.length], [0, 1]);
});

test('short rows: every option of a subscription comes back, and a row with a will keeps the long form', () => {
  const options = {
    qos: 2,
    noLocal: true,
    retainAsPublished: true,
    retainHandling: 2,
    identifier: 268_435_455,
    isExclusive: true,
  } as const;
  const plain = { qos: 0, noLocal: false, retainAsPublished: false, retainHandling: 0, identifier: 0 } as const;
  const row = {
    uid: 2 ** 52,
    owner: 'user',
    isSuperuser: true,
    claimedAtMs: 1_700_000_000_000,
    version: 5,
    expirySeconds: 0xffff_ffff,
    endsAtMs: Number.POSITIVE_INFINITY,
    subscriptions: [
      { filter: 'a/#', options, sinceMs: 1_600_000_000_000 },
      { filter: 'b', options: plain, sinceMs: 0 },
    ],
    will: null,
    willAtMs: 0,
  } as const;
  assert.deepEqual(sessionRowOf(pack(shortRowOf(row))), row);
  const will = { topic: 't', payload: Uint8Array.of(), qos: 0, retain: false, delaySeconds: 1, properties: Uint8Array.of() } as const;
  assert.equal(shortRowOf({ ...row, will }), null);
});

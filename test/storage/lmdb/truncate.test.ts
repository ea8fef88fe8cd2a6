import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { openLmdbStore } from '../../../src/storage/lmdb/lmdb-store.js';
import { answerOf, append, entryOf } from '../conformance/under-test.js';
import { newDirectory } from './lane-directory.js';

const SHORT = 100;
const LONG = 50_000;

/** Group, index and length of each entry that a start would find if the process ended now. */
async function leftOf(context: TestContext, from: string): Promise<string[]> {
  const directory = newDirectory(context);
  cpSync(from, directory, { recursive: true, filter: (path) => !path.endsWith('-lock') });
  const store = openLmdbStore({ directory, flushDeadlineMs: 5000 });
  const found: string[] = [];
  store.reopen(1).scan((group, index, { length }) => found.push(`${group}.${index} ${length}`) > 0);
  await store.close();
  return found;
}

for (const old of [SHORT, LONG])
  for (const fresh of [SHORT + 1, LONG + 1])
    test(`truncate: no crash brings back a tail of ${old} bytes, nor takes the one of ${fresh} that replaced it`, async (context) => {
      const directory = newDirectory(context);
      const store = openLmdbStore({ directory, flushDeadlineMs: 5000 });
      const segment = store.create(1);
      for (const index of [1, 2, 3]) await append(segment, [entryOf(1, index, old), entryOf(2, index, 9)]);
      const others = ['2.1 9', '2.2 9', '2.3 9'];
      assert.equal(await answerOf((done) => segment.truncate(1, 2, done)), null);
      assert.deepEqual(await leftOf(context, directory), [`1.1 ${old}`, ...others]);
      await append(segment, [entryOf(1, 2, fresh)]);
      assert.deepEqual(await leftOf(context, directory), [`1.1 ${old}`, `1.2 ${fresh}`, ...others]);
      assert.equal(await answerOf((done) => segment.truncate(1, 1, done)), null);
      assert.deepEqual(await leftOf(context, directory), others);
      await store.close();
    });

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { SeededRandom } from '../../src/base/random.js';
import { NEWEST, SharedMap } from '../../src/base/shared-map.js';
import { seedOf } from '../metadata/catalogue/samples.js';

const END = '\uffff'.repeat(10);
const UNITS = ['\0', 'a', 'b', '~', '\x7f', '\x80', 'é', '\ud83d', '\ue000', '\uffff'];

function contentOf(map: SharedMap, revision: number): string[][] {
  return Array.from(map.entries('', END, revision), ([key, value]) => [key, Buffer.from(value).toString()]);
}

test('shared map: a reader sees each revision as a sorted model had it, and a copy has the newest', () => {
  const random = new SeededRandom(seedOf());
  const writer = new SharedMap();
  const reader = new SharedMap(writer.share());
  const model = new Map<string, string>();
  const history: string[][][] = [[]];
  for (let revision = 1; revision <= 60; revision += 1) {
    for (let change = 0; change < 100; change += 1) {
      const key = Array.from({ length: random.below(5) }, () => UNITS[random.below(UNITS.length)]).join('');
      const value = random.below(3) === 0 ? null : String(revision).repeat(random.below(200));
      writer.set(key, value === null ? null : Buffer.from(value), revision * 2 ** 30);
      if (value === null) model.delete(key);
      else model.set(key, value);
      assert.equal(reader.get(key, NEWEST)?.length, value?.length);
    }
    history.push([...model].sort(([left], [right]) => (left < right ? -1 : 1)));
  }
  for (const [revision, content] of history.entries()) assert.deepEqual(contentOf(reader, revision * 2 ** 30), content);
  const copy = new SharedMap();
  for (let next: string | null = ''; next !== null;) next = writer.copyTo(copy, next, 7);
  assert.deepEqual(contentOf(copy, 0), history.at(-1));
  assert.deepEqual([reader.hasMemoryOf(writer), reader.hasMemoryOf(new SharedMap(copy.share()))], [true, false]);
});

/** Scans the map until the writer has finished, and reports how many scans it made and how many of them differed. */
const SCANNER = `
  const { parentPort, workerData: { url, memory, isDone } } = require('node:worker_threads');
  import(url).then(({ SharedMap }) => {
    const map = new SharedMap(memory);
    const counts = { scans: 0, wrong: 0 };
    parentPort.postMessage('ready');
    do {
      const entries = [...map.entries('', 'z', 1)];
      if (entries.length !== 500 || entries.some(([key, value]) => String(Buffer.from(map.get(key, 1))) !== key || value.length !== key.length))
        counts.wrong += 1;
      counts.scans += 1;
    } while (Atomics.load(isDone, 0) === 0);
    parentPort.postMessage(counts);
  });`;

test('shared map: another thread reads its revision unchanged while the writer inserts, replaces, deletes and grows', async () => {
  const map = new SharedMap();
  for (let number = 0; number < 500; number += 1) map.set(`k${number}`, Buffer.from(`k${number}`), 1);
  const isDone = new Int32Array(new SharedArrayBuffer(4));
  const url = new URL('../../src/base/shared-map.js', import.meta.url).href;
  const worker = new Worker(SCANNER, { eval: true, workerData: { url, memory: map.share(), isDone } });
  await once(worker, 'message');
  for (let number = 0; number < 50_000; number += 1) {
    map.set(`k${(number * 7919) % 20_000}`, number % 5 === 0 ? null : Buffer.alloc(100), 2 + number);
  }
  Atomics.store(isDone, 0, 1);
  const [{ scans, wrong }] = await once(worker, 'message');
  assert.ok(scans > 0);
  assert.equal(wrong, 0);
});

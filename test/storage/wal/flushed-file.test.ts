import assert from 'node:assert/strict';
import { readFileSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadNative } from '../../../src/native/binding.js';
import { openFlushedFile } from '../../../src/storage/wal/flushed-file.js';
import { SpareTime } from '../../../src/storage/wal/spare-time.js';
import { newDirectory } from '../lmdb/lane-directory.js';

const KINDS = { 'the native addon': loadNative(), 'node:fs': { unavailable: 'not asked for' } };

for (const [name, native] of Object.entries(KINDS))
  test(`flushed file by ${name}: parts of the memory are at the same places of the file, and a removed file is an error`, async (context) => {
    const path = join(newDirectory(context), 'file');
    const memory = Buffer.from('0123456789'.repeat(1000));
    writeFileSync(path, '.'.repeat(memory.length));
    const file = openFlushedFile(path, memory, native);
    const write = (from: number, length: number, mayBlock = false): Promise<Error | null> =>
      new Promise((resolve) => file.write(from, length, mayBlock, resolve));
    assert.equal(await write(3, 4), null);
    assert.equal(await write(9990, 10, true), null);
    assert.equal(readFileSync(path, 'latin1'), `...3456${'.'.repeat(9983)}0123456789`);
    unlinkSync(path);
    assert.match((await write(0, 1))?.message ?? '', /ENOENT/);
    assert.match((await write(0, 1, true))?.message ?? '', /ENOENT/);
    file.close();
  });

test('spare time: a thread has some while each of its steps leads to a write, or nothing happens', () => {
  const time = new SpareTime(() => ({ idle: 0, active: 0 }));
  const afterTick = (steps: number, writes: number): boolean => {
    time.noteSteps(steps);
    for (let i = 0; i < writes; i += 1) time.noteWrite(0);
    time.onTick();
    return time.hasAny;
  };
  assert.deepEqual(
    [afterTick(0, 0), afterTick(200, 200), afterTick(100, 1), afterTick(5, 0), afterTick(2000, 2000)],
    [true, true, false, true, false],
  );
});

test('spare time: a thread has some if it would be idle for half of the time with its flushes', () => {
  const loop = { idle: 0, active: 0 };
  const time = new SpareTime(() => ({ ...loop }));
  const afterTick = (activeMs: number, delegatedMs: number): boolean => {
    loop.active += activeMs;
    loop.idle += 100 - activeMs;
    time.noteSteps(500);
    time.noteWrite(delegatedMs);
    time.onTick();
    return time.hasAny;
  };
  assert.deepEqual([afterTick(20, 29), afterTick(49, 0), afterTick(51, 0), afterTick(20, 31)], [true, true, false, false]);
});

import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { DiskMeter } from '../../src/storage/disk-space.js';
import { newDirectory } from './lmdb/lane-directory.js';

/** Overwrites the first two fields of what statfs(2) returns: a type, and an `f_bsize` of 1 MiB, as Docker Desktop reports it. */
const STRACE = ['-f', '-qq', '-o', '/dev/null', '-e', 'inject=statfs:poke_exit=@arg2=53ef0000000000000000100000000000'];
const skip = spawnSync('strace', [...STRACE, 'true']).status === 0 ? false : 'needs strace 5.11 or later that may trace its children';

test('disk space: blocks count in the fragment size where the preferred size of a write is larger', { skip }, async (context) => {
  const directory = newDirectory(context);
  const script = `
    import { statfsSync } from 'node:fs';
    const { DiskMeter } = await import(process.argv[1]);
    process.stdout.write(statfsSync('.').bsize + ' ' + new DiskMeter('.').measure().totalBytes);`;
  const module = new URL('../../src/storage/disk-space.js', import.meta.url).href;
  const command = [process.execPath, '--input-type=module', '-e', script, module];
  const { stdout } = await promisify(execFile)('strace', [...STRACE, ...command], { cwd: directory });
  assert.equal(stdout, `${2 ** 20} ${new DiskMeter(directory).measure().totalBytes}`);
});

test('disk space: a measurement is reused only while the disk has plenty of room', (context) => {
  const meter = new DiskMeter(newDirectory(context));
  let freeBytes = 6 * 2 ** 30;
  const measure = context.mock.method(meter, 'measure', () => ({ freeBytes, totalBytes: 2 ** 40 }));
  let nowMs = 1000;
  context.mock.method(performance, 'now', () => nowMs);
  assert.ok(meter.hasRoom(2 ** 30) && meter.hasRoom(2 ** 29));
  assert.equal(measure.mock.callCount(), 1);
  freeBytes = 100;
  assert.equal(meter.hasRoom(2 ** 30), false, 'the writes since the measurement count');
  assert.equal(meter.hasRoom(100), true);
  freeBytes = 2 ** 40;
  assert.equal(meter.hasRoom(101), true);
  freeBytes = 0;
  nowMs += 100;
  assert.equal(meter.hasRoom(1), false, 'an old measurement is not used');
});

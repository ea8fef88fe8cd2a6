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

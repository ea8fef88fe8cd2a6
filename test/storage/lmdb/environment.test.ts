import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { openEnvironment, writeBatch } from '../../../src/storage/lmdb/environment.js';
import { eventually } from '../../resilience/deadline.js';
import { newDirectory } from './lane-directory.js';

async function openAndClose(path: string): Promise<WeakRef<object>> {
  const environment = openEnvironment(path, 2 ** 20);
  await writeBatch(environment, (put) => put(Buffer.from('key'), Buffer.from('value')));
  await environment.close();
  return new WeakRef(environment);
}

test('environment: nothing keeps one that was closed in memory', async (context) => {
  const directory = newDirectory(context);
  const first = await openAndClose(join(directory, 'first.mdb'));
  await openAndClose(join(directory, 'second.mdb'));
  setFlagsFromString('--expose-gc');
  const collectGarbage: () => void = runInNewContext('gc');
  await eventually('it is collected', () => {
    collectGarbage();
    return first.deref() === undefined;
  });
});

test('environment: its lock file has no hole, in which a quota could refuse a write to mapped memory', async (context) => {
  const path = join(newDirectory(context), 'new.mdb');
  const environment = openEnvironment(path, 2 ** 20);
  const { blocks, size } = statSync(`${path}-lock`);
  await environment.close();
  assert.ok(blocks * 512 >= size, `${blocks} blocks for ${size} bytes`);
});

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { test } from 'node:test';
import { withoutMountNamespaces } from '../harness/requirements.js';
import { Disk, powerGate } from './mounts.js';

test('a test disk works again after a power cut, although another mount namespace has copied its mount', async (context) => {
  const reason = withoutMountNamespaces() || (await powerGate());
  if (reason !== false) {
    context.skip(reason);
    return;
  }
  const disk = Disk.create();
  context.after(() => disk.dispose());
  disk.mount();
  const file = join(disk.dataPath, 'file');
  writeFileSync(file, 'flushed', { flush: true });

  const holder = spawn('unshare', ['--mount', 'sh', '-c', 'echo ready; exec cat']);
  context.after(() => holder.kill());
  await Promise.race([once(holder.stdout, 'data'), once(holder, 'exit')]);
  assert.ok(readFileSync(`/proc/${holder.pid}/mounts`, 'utf8').includes(basename(dirname(disk.mountPath))));

  const cut = await disk.armCut();
  await cut();
  await disk.remount();

  writeFileSync(file, ' and appended', { flag: 'a', flush: true });
  assert.equal(readFileSync(file, 'utf8'), 'flushed and appended');
});

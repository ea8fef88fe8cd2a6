import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { readFileSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { newDirectory } from '../storage/lmdb/lane-directory.js';
import { parseCalls, targetOf } from './strace.js';

/* ext4 keeps a new name without a flush of its directory, so a power cut cannot show that the flush is missing. The system calls can. */

const PROGRAM = fileURLToPath(new URL('./new-names-process.js', import.meta.url));
const canTrace = spawnSync('strace', ['-qq', '-o', '/dev/null', 'true']).status === 0;
const skip = canTrace ? false : 'needs strace (Debian package strace) that may trace its children';

test('new names: a directory is flushed between a change of its names and the next acknowledgement', { skip }, async (context) => {
  const root = realpathSync(newDirectory(context));
  const output = join(root, 'calls');
  const options = ['-f', '-qq', '-y', '-ttt', '-s', '300', '-o', output, '-e', 'trace=/^(open|mkdir|rename|link|unlink).*,fsync,write'];
  await promisify(execFile)('strace', [...options, process.execPath, PROGRAM, root]);
  const existing = new Set<string>();
  const unflushed = new Set<string>();
  let acknowledgements = 0;
  for (const call of parseCalls(readFileSync(output, 'latin1'))) {
    const { name, text } = call;
    if (name === 'fsync') {
      for (const path of unflushed) if (dirname(path) === targetOf(call)) unflushed.delete(path);
    } else if (name === 'write') {
      if (!text.includes('"durable: ')) continue;
      acknowledgements += 1;
      assert.deepEqual([...unflushed], [], text);
    } else {
      const path = [...text.matchAll(/"([^"]*)"/g)].at(-1)?.[1] ?? '';
      if (!path.startsWith(root) || / = -1 /.test(text) || (name.startsWith('open') && !text.includes('O_CREAT'))) continue;
      if (name.startsWith('unlink')) existing.delete(path);
      else if (!existing.has(path)) {
        existing.add(path);
        unflushed.add(path);
      }
    }
  }
  assert.equal(acknowledgements, 8);
  assert.ok(existing.has(join(root, 'new', 'data', 'journal', 'lane-0', 'segment-0000000002.mdb')), 'new names are seen');
});

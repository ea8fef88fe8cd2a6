import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { loadNative } from '../../src/native/binding.js';

/** Node itself needs glibc 2.28, as RHEL 8 has it. */
const MINOR_MAX = 28;

test('addon: it asks for no version of glibc that is newer than 2.28', () => {
  loadNative();
  const path = Object.keys(createRequire(import.meta.url).cache).find((name) => name.endsWith(`robustmq-napi8-${process.arch}.node`));
  assert.ok(path !== undefined, 'the addon is loaded');
  // The versions that the loader checks are strings of their own in the table of dynamic symbols.
  const versions = [...readFileSync(path, 'latin1').matchAll(/(?<=\0)GLIBC_2\.(\d+)[.\d]*(?=\0)/g)];
  const newer = versions.filter(([, minor]) => Number(minor) > MINOR_MAX).map(([version]) => version);
  assert.deepEqual(newer, [], '`objdump -T` names the functions; see native-bindings/src/older-libc.cc');
});

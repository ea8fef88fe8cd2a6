import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyOffsets, memoryOfKey, NO_OFFSET } from '../../../src/journal/log/key-offsets.js';

function recordOf(key: string) {
  return { recordsBytes: Buffer.from(`head${key}tail`, 'latin1'), keyOffset: 4, keyLength: key.length };
}

test('key offsets: they agree with a Map, also for so many keys that some hashes are equal', () => {
  const offsets = new KeyOffsets();
  const model = new Map<string, number>();
  const keys = ['', '\0', '\0\0', '\xff', 'x'.repeat(100_000), ...Array.from({ length: 300_000 }, (_, at) => `${at * 7919}/meter`)];
  for (const [at, key] of [...keys, ...keys.filter((_, index) => index % 3 === 0)].entries()) {
    const offset = 2 ** 40 + at;
    assert.equal(offsets.replace(recordOf(key), offset), model.get(key) ?? NO_OFFSET);
    model.set(key, offset);
  }
  for (const key of [...keys, 'absent', '\0\0\0']) assert.equal(offsets.get(recordOf(key)), model.get(key) ?? NO_OFFSET);
  assert.deepEqual(offsets.ascendingOffsets(), Float64Array.from(model.values()).sort());
});

test('key offsets: their arrays never exceed the memory that is budgeted for the keys', (context) => {
  // The constructors tell the size of each kind of array, which the class keeps private.
  const latestBytes = new Map<string, number>();
  for (const name of ['Uint8Array', 'Int32Array', 'Float64Array'] as const) {
    const construct = (Kind: Uint8ArrayConstructor, [length]: [number]): object => {
      latestBytes.set(name, length * Kind.BYTES_PER_ELEMENT);
      return new Kind(length);
    };
    context.mock.property(globalThis, name, new Proxy(globalThis[name], { construct }));
  }
  const offsets = new KeyOffsets();
  const heldBytes = (): number => latestBytes.values().reduce((sum, bytes) => sum + bytes);
  let budget = heldBytes();
  for (let at = 0; at < 5000; at += 1) {
    const key = String(at).padEnd(at % 70, '.');
    offsets.replace(recordOf(key), at);
    budget += memoryOfKey(key.length);
    assert.ok(heldBytes() <= budget, `${heldBytes()} bytes for ${at + 1} keys`);
  }
  assert.ok(heldBytes() > budget / 2);
});

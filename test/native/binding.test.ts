import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { BrokerError } from '../../src/base/errors.js';
import { checkLayout, loadNative, type NativeBinding } from '../../src/native/binding.js';
import { LAYOUT } from '../../src/transport/native/layout.js';

const HAS_GLIBC = 'glibcVersionRuntime' in (process.report.getReport() as { header: object }).header;

function binding(): NativeBinding {
  const loaded = loadNative();
  assert.ok(!('unavailable' in loaded), 'unavailable' in loaded ? loaded.unavailable : '');
  return loaded;
}

test('binding: every number that TypeScript shares with C++ is the same there', () => {
  const { layout } = binding();
  assert.deepEqual({ ...layout }, { ...LAYOUT });
});

test('binding: a number that differs is a broker error that names it', () => {
  const wrong = { ...LAYOUT, ROW_INTS: 9 };
  assert.throws(
    () => checkLayout(binding(), wrong),
    (error) => error instanceof BrokerError && error.message.includes('ROW_INTS is 9 in TypeScript and 8'),
  );
});

test('crc32c: known values, by instruction and by table', () => {
  const native = binding();
  // RFC 3720 appendix B.4.
  const vectors: readonly (readonly [Uint8Array, number])[] = [
    [new Uint8Array(32), 0x8a9136aa],
    [new Uint8Array(32).fill(0xff), 0x62a8ab43],
    [Uint8Array.from({ length: 32 }, (_, i) => i), 0x46dd794e],
    [Uint8Array.from({ length: 32 }, (_, i) => 31 - i), 0x113fdb5c],
    [Buffer.from('123456789'), 0xe3069283],
    [new Uint8Array(0), 0],
  ];
  for (const [bytes, expected] of vectors) {
    assert.equal(native.crc32c(bytes, 0), expected);
    assert.equal(native.crc32cByTable(bytes, 0), expected);
  }
});

test('crc32c: long parts, which are summed in stripes, have the sum of the table, and none ends outside its bytes', () => {
  const native = binding();
  const bytes = Uint8Array.from({ length: 10_000 }, (_, i) => (i * i + (i >> 8)) & 0xff);
  for (const length of [1535, 1536, 1537, 3072, 4607, 9990])
    assert.equal(native.crc32c(bytes, 7, 3, 3 + length), native.crc32cByTable(bytes.subarray(3, 3 + length), 7), `${length} bytes`);
  assert.throws(() => native.crc32c(bytes, 0, 0, bytes.length + 1), TypeError);
  assert.throws(() => native.crc32c(bytes, 0, 2, 1), TypeError);
});

test('crc32c: any split gives the checksum of the whole, at any alignment', () => {
  const native = binding();
  const bytes = Uint8Array.from({ length: 300 }, (_, i) => (i * 151 + 7) & 0xff);
  for (let from = 0; from < 9; from += 1) {
    const part = bytes.subarray(from);
    const whole = native.crc32c(part, 0);
    assert.equal(native.crc32cByTable(part, 0), whole);
    for (let split = 0; split <= part.length; split += 13) {
      assert.equal(native.crc32c(part.subarray(split), native.crc32c(part.subarray(0, split), 0)), whole);
    }
  }
});

test('binding: the limit of descriptors is raised to the hard limit', () => {
  const limit = binding().raiseDescriptorLimit();
  assert.ok(limit >= 256);
  assert.equal(binding().raiseDescriptorLimit(), limit);
});

test('binding: functions refuse arguments of the wrong type or range', () => {
  const native = binding();
  const bytes = new Uint8Array(4);
  const call = (name: string, ...parameters: unknown[]): unknown => Reflect.apply(Reflect.get(native, name), undefined, parameters);
  for (const parameters of [
    [],
    ['text', 0],
    [bytes],
    [bytes, -1],
    [bytes, 2 ** 32],
    [bytes, 0.5],
    [bytes, Number.NaN],
    [bytes, '0'],
    [new Int32Array(1), 0],
  ]) {
    assert.throws(() => call('crc32c', ...parameters), TypeError);
  }
  for (const name of ['closeDescriptor', 'duplicateDescriptor'])
    for (const parameters of [[], [-1], [0], [2], ['9'], [1.5]]) assert.throws(() => call(name, ...parameters), TypeError);
});

test('binding: a thread gets the slice that it asks for, where the kernel has one for each', () => {
  const native = binding();
  const usual = native.setThreadSlice(0);
  const isOwn = native.setThreadSlice(100_000) > 0;
  assert.equal(native.setThreadSlice(200_000), isOwn ? 200_000 : 0);
  assert.equal(native.setThreadSlice(0), usual);
  assert.throws(() => native.setThreadSlice(99_999), TypeError);
});

const OTHER_ALLOCATOR = process.env.ASAN_OPTIONS === undefined ? !HAS_GLIBC : 'AddressSanitizer replaces the allocator';

test('binding: memory that was freed between what is in use goes back to the system', { skip: OTHER_ALLOCATOR }, () => {
  const script = `
    const native = require(process.argv[1]);
    const kept = Array.from({ length: 4000 }, () => Buffer.allocUnsafeSlow(60_000).fill(1));
    for (const i of kept.keys()) if (i % 20 !== 19) kept[i] = null;
    gc();
    gc();
    const before = process.memoryUsage.rss();
    native.releaseFreeMemory();
    console.log((before - process.memoryUsage.rss()) / 2 ** 20);`;
  binding();
  const addon = Object.keys(createRequire(import.meta.url).cache).find((path) => path.endsWith(`napi8-${process.arch}.node`)) ?? '';
  const said = execFileSync(process.execPath, ['--expose-gc', '--single-threaded-gc', '-e', script, addon], { encoding: 'utf8' });
  assert.ok(Number.parseFloat(said) > 150, `${said.trim()} MiB of 217 that were freed`);
});

import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { encodeOperation } from '../../../../src/journal/replication/operation.js';
import { readArchive } from '../../../../src/runtime/operations/backup/archive.js';
import { FrameWriter, SIGNATURE } from '../../../../src/runtime/operations/backup/frames.js';

function framesOf({ id = 'one', format = 13, lane = 1, object = 'parts/1/a' } = {}): Buffer[] {
  const writer = new FrameWriter();
  const [cluster, shape] = [
    { id: 'c', name: 'c', createdAtMs: 1 },
    { groups: 2, groupLanes: 2, lanes: 2 },
  ];
  const header = { id, version: '9.0.0', format, takenAtMs: 1, cluster, shape, expectedBytes: 0, usesStore: true, warnings: [] };
  return [
    [SIGNATURE],
    writer.encode('header', [Buffer.from(JSON.stringify(header))]),
    writer.encode('catalogue', [Buffer.from('chunk')]),
    writer.encode('part', [encodeOperation({ kind: 'create', segment: 7 })], lane, 7),
    writer.encode('object', [Buffer.from(`${object}\n`), Buffer.from('bytes')]),
    writer.encode('end', []),
  ].map((pieces) => Buffer.concat(pieces));
}

const verdictOn = (...pieces: Uint8Array[]): Promise<string> =>
  readArchive(Readable.from(pieces), () => {}).then(
    ({ bytes }) => `intact, ${bytes}`,
    ({ message }) => message,
  );

const WHOLE = Buffer.concat(framesOf());

test('backup archive: is read however the stream is cut', async () => {
  assert.equal(await verdictOn(...Array.from(WHOLE, (byte) => Uint8Array.of(byte))), `intact, ${WHOLE.length}`);
});

test('backup archive: every changed byte is refused with a range that contains it', async () => {
  for (let at = 0; at < WHOLE.length; at += 1) {
    const verdict = await verdictOn(WHOLE.map((byte, place) => (place === at ? byte ^ (1 << (at % 8)) : byte)));
    const [, from, to] = /bytes (\d+) to (\d+)/.exec(verdict) ?? [];
    assert.ok(Number(from) <= at && at <= Number(to), `${at}: ${verdict}`);
  }
});

test('backup archive: every truncation is refused, and so is a tail', async () => {
  for (let end = 0; end < WHOLE.length; end += 1)
    assert.match(await verdictOn(WHOLE.subarray(0, end)), new RegExp(`cut off at byte ${end}\\b`));
  assert.match(await verdictOn(WHOLE, WHOLE), /other data follows its end/);
});

test('backup archive: frames that are missing, repeated or from another backup are refused', async () => {
  const frames = framesOf();
  for (const middle of [[], [frames[3], frames[3]], [framesOf({ id: 'two' })[3]]])
    assert.match(await verdictOn(...frames.slice(0, 3), ...middle, ...frames.slice(4)), /do not match their checksum/);
});

test('backup archive: compressed, converted, newer and forged files are refused with the cause', async () => {
  const text = WHOLE.toString('latin1');
  assert.match(await verdictOn(gzipSync(WHOLE)), /compressed with gzip/);
  assert.match(await verdictOn(Buffer.from(text.replaceAll('\n', '\r\n'), 'latin1')), /converted it as text/);
  assert.match(await verdictOn(Buffer.from(`\ufeff${text}`, 'utf16le')), /converted it as text/);
  assert.match(await verdictOn(Buffer.from('RobustMQ backup 3\n')), /a newer version/);
  assert.match(await verdictOn(...framesOf({ format: 999 })), /format 999/);
  assert.match(await verdictOn(...framesOf({ lane: 2 })), /no such lane/);
  assert.match(await verdictOn(...framesOf({ object: '../outside' })), /no valid name/);
});

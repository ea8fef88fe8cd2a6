import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HEADER } from '../../../../src/broker/topics/messages/header-names.js';
import { isReservedNameAt } from '../../../../src/broker/topics/messages/known-headers.js';
import { isReservedName, RecordHeaders } from '../../../../src/broker/topics/messages/record-headers.js';
import { addressChecksum, addressChecksumAt } from '../../../../src/journal/record-checksum.js';
import { crc32c } from '../../../../src/wire/crc32c.js';

const headers = new RecordHeaders();

function blockOf(write: () => void): string {
  headers.begin();
  write();
  const checksumAt = headers.addWrote();
  if (checksumAt >= 0) headers.bytes.set(Buffer.from('########'), checksumAt);
  headers.finish();
  return Buffer.from(headers.bytes.subarray(headers.start, headers.end)).toString();
}

test('a number is stored as its decimal text, with the fingerprint of that text', () => {
  const powers = Array.from({ length: 16 }, (_, exponent) => 10 ** exponent);
  const values = [...powers.flatMap((power) => [power - 1, power, -power]), 8_999_999_999_999_999, Number.MAX_SAFE_INTEGER, 1.5, 1e21];
  for (const value of values) {
    const both = Buffer.from(`mq:expires-at${value}`);
    const fingerprint = crc32c(both, 0, both.length).toString(16).padStart(8, '0');
    const length = String.fromCharCode(2 * String(value).length);
    assert.equal(
      blockOf(() => headers.addNumber(HEADER.expiresAt, value)),
      `\x04\x1amq:expires-at${length}${value}\x14mqtt:wrote\x20########${fingerprint}`,
    );
  }
});

test('names and texts are stored as UTF-8', () => {
  assert.equal(
    blockOf(() => headers.addText('größe', 'é')),
    '\x02\x0egröße\x04é',
  );
  assert.equal(
    blockOf(() => headers.addText(HEADER.publisher, 'ann')),
    '\x02\x18mq:publisher\x06ann',
  );
});

test('the same names are reserved as bytes and as text', () => {
  const reserved = ['mq:', 'mqtt:x', 'amqp:é', 'rmq:tag', 'content-type'];
  for (const name of [...reserved, '', 'mq', 'mqtt', 'content-types', 'content-typ', 'MQ:x', 'xmq:']) {
    assert.equal(isReservedName(name), reserved.includes(name), name);
    assert.equal(isReservedNameAt(Buffer.from(`.${name}:`), 1, Buffer.byteLength(name)), reserved.includes(name), name);
  }
});

test('the checksum of an address is the same over ranges as over views', () => {
  const bytes = Uint8Array.from({ length: 200 }, (_, i) => i);
  assert.equal(addressChecksumAt(bytes, 3, 100, bytes, 150, 7), addressChecksum(bytes.subarray(3, 103), bytes.subarray(150, 157)));
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FlightPacker, unpackFlights } from '../../../../src/broker/topics/sessions/packed-flights.js';

test('packed flights: they have the bytes of format 17, and are refused if those are truncated', () => {
  const flights = [
    { packetId: 65_535, state: 3, group: 0x3fff, sequence: 2 ** 50 + 1 },
    { packetId: 1, state: 2, group: 5, sequence: 1 },
  ];
  const packer = new FlightPacker(3);
  for (const { packetId, state, group, sequence } of flights) packer.add(packetId, state, group, sequence);
  assert.equal(Buffer.from(packer.bytes).toString('hex'), 'ffff ffff 0400000000001043 0100 0580 000000000000f03f'.replaceAll(' ', ''));
  assert.deepEqual(unpackFlights(packer.bytes), flights);
  assert.throws(() => unpackFlights(packer.bytes.subarray(0, 23)), RangeError);
});

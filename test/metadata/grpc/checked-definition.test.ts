import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkedDefinitions, REQUEST_BYTES_MAX } from '../../../src/metadata/grpc/checked-definition.js';
import { CallFailure } from '../../../src/metadata/grpc/error-status.js';

test('grpc: the size of each request is reported, also if the request is refused as too large', () => {
  const sizes: number[] = [];
  const method = {
    path: '/test/Call',
    requestStream: false,
    responseStream: false,
    requestSerialize: () => Buffer.alloc(0),
    requestDeserialize: (bytes: Buffer) => bytes.length,
    responseSerialize: () => Buffer.alloc(0),
    responseDeserialize: () => null,
  };
  const checked = checkedDefinitions((bytes) => sizes.push(bytes));
  const { requestDeserialize } = checked({ call: method }, (deserialize, bytes) => deserialize(bytes)).call;
  assert.equal(requestDeserialize(Buffer.alloc(3)), 3);
  assert.ok(requestDeserialize(Buffer.alloc(REQUEST_BYTES_MAX + 1)) instanceof CallFailure);
  assert.deepEqual(sizes, [3, REQUEST_BYTES_MAX + 1]);
});

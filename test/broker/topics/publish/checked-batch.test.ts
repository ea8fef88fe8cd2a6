import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type BatchRules, checkBatch } from '../../../../src/broker/topics/publish/checked-batch.js';
import { exposeCollector } from '../../../../src/runtime/core/threads/collector.js';
import { batchOfValue } from '../../../protocols/kafka/batches.js';

const RULES: BatchRules = {
  batchBytesMax: 2 ** 20,
  behindMsMax: Number.POSITIVE_INFINITY,
  aheadMsMax: Number.POSITIVE_INFINITY,
  hasAppendTime: false,
  compression: null,
  needsKeys: false,
  allowsZstd: true,
};

function checkRequest(): WeakRef<ArrayBufferLike> {
  const bytes = new Uint8Array(batchOfValue(new Uint8Array(1000)));
  const checked = checkBatch(bytes, RULES, Date.now());
  assert.ok('fault' in checked && checked.fault === null);
  return new WeakRef(bytes.buffer);
}

test('checked batch: the memory of a request is free after its check', async () => {
  const request = checkRequest();
  await new Promise(setImmediate); // A WeakRef holds its target until the end of the current job.
  exposeCollector()('major');
  assert.equal(request.deref(), undefined);
});

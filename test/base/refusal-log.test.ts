import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RecordingLogger } from '../../src/base/logger.js';
import { RefusalLog } from '../../src/base/refusal-log.js';

test('refusal log: a flood of one cause is counted, and does not hide another cause', () => {
  let nowMs = 0;
  const logger = new RecordingLogger();
  const log = new RefusalLog(logger, { monotonicMs: () => nowMs });
  for (let size = 1; size <= 100; size += 1) log.info('refused', `a packet of ${size} bytes from "${'x'.repeat(size)}"`, {});
  log.info('refused', 'wrong password', {});
  assert.deepEqual([logger.records.length, logger.records[5].sentence], [6, 'wrong password']);
  nowMs = 10_000;
  log.info('refused', 'a packet of 7 bytes from "y"', {});
  assert.equal(logger.records[6].fields.suppressed, 95);
});

test('refusal log: ever new causes write a bounded number of lines in each period', () => {
  let nowMs = 0;
  const logger = new RecordingLogger();
  const log = new RefusalLog(logger, { monotonicMs: () => nowMs });
  for (const letter of ['x', 'y']) {
    for (let length = 1; length < 200; length += 1) log.info('refused', letter.repeat(length), {});
    nowMs += 10_000;
  }
  assert.equal(logger.records.length, 2 * (16 + 5));
});

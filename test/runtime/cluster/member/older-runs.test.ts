import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FLAG_FOR_OWN, FLAG_NO_LOCAL, FLAG_ONCE } from '../../../../src/broker/topics/messages/run-rows.js';
import { APPENDED } from '../../../../src/broker/topics/publish/appended.js';
import { FRAME, type Frame } from '../../../../src/runtime/cluster/member/frames.js';
import { HEAD_WORDS, pairsOf, readOlderRuns, writeAppendHead, writeRunHead } from '../../../../src/runtime/cluster/member/older-runs.js';
import { AnswerRanges } from '../../../../src/runtime/core/links/answer-ranges.js';
import { WireViolation } from '../../../../src/wire/violation.js';

/* The heads are as version 0.10 writes them. The receiver is shard 6, and the publisher is connection 33. */
const RUN_HEAD = [0, 0, 2, 5, 0, 11, 7, 3, 256, 0, -77, 9, 0, 0, 8, 1024, 0];
const APPEND_HEAD = [0, 0, 2, 4, 0, 5000, 12, 13, 1, 2, -77, 9, 1, 2, 8, 1024, 7];
const APPEND_FLAGS = 4 | FLAG_ONCE | FLAG_NO_LOCAL | FLAG_FOR_OWN | (3 << 8);

function runRow(offset: number): number[] {
  return [offset, 8, 2, 5, 9, 33, -77, 8, 1024, 6, 7, 11, 3, 256];
}

function frameOf(kind: number, body: number[]): Frame {
  const words = Int32Array.from(body);
  const bytes = new Uint8Array(words.buffer);
  return { node: 1, source: 0, kind, from: 0, to: 6, incarnation: 0, extra: 33, bytes, words, at: 0, end: bytes.length };
}

function batchOfTwo(): Frame {
  const head = RUN_HEAD.with(4, 33);
  return frameOf(FRAME.runs, [2, 0, ...head, 8, ...head, 8, 0, 0, 0, 0]);
}

test('older runs: the heads of version 0.10 become rows, and the rows become the same heads', () => {
  const head = new Int32Array(HEAD_WORDS);
  const run = readOlderRuns(frameOf(FRAME.run, [...RUN_HEAD, 0, 0]));
  assert.deepEqual([...run], runRow(68));
  assert.deepEqual([writeRunHead(head, run, 0, 5), writeRunHead(head, run, 0, 6), [...head]], [-1, 33, RUN_HEAD]);
  const append = readOlderRuns(frameOf(FRAME.append, [...APPEND_HEAD, 0, 0]));
  assert.deepEqual([...append], [68, 8, 2, APPEND_FLAGS, 9, 33, -77, 8, 1024, 5000, 12, 13, 1, 2]);
  assert.deepEqual([writeAppendHead(head, append, 0), [...head]], [33, APPEND_HEAD]);
  assert.deepEqual([...readOlderRuns(batchOfTwo())], [...runRow(152), ...runRow(160)]);
});

test('older runs: a wrong count, version or length is a violation', () => {
  for (const word of [0, 2 + 3, 2 + HEAD_WORDS])
    for (const value of [-1, 0, 1, 2 ** 30]) {
      const frame = batchOfTwo();
      frame.words[word] = value;
      assert.throws(() => readOlderRuns(frame), WireViolation);
    }
});

test('older runs: a range of answers becomes a pair for each ticket', () => {
  const ranges = new AnswerRanges();
  for (const ticket of [5, 6, 9]) ranges.add(ticket, APPENDED.full);
  assert.deepEqual([...pairsOf(ranges)], [5, APPENDED.full, 6, APPENDED.full, 9, APPENDED.full]);
});

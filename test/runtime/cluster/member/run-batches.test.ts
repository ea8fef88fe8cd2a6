import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RUN_COUNT, RUN_FLAGS, RUN_LENGTH, RUN_OFFSET, RUN_WORDS, RunRows } from '../../../../src/broker/topics/messages/run-rows.js';
import { FRAME } from '../../../../src/runtime/cluster/member/frames.js';
import { RunBatches } from '../../../../src/runtime/cluster/member/run-batches.js';
import { BATCH_HEAD_WORDS, endOfRows, firstRowOf, placeRows } from '../../../../src/runtime/core/links/frames-batch.js';

/** Batches the texts of a line for two shards. Shard 0 gets three rows in one call, of which only the first two are adjacent. */
function batchFrames() {
  const frames: { to: number; bytes: Uint8Array; words: Int32Array }[] = [];
  const batches = new RunBatches(FRAME.pushBatch, (to, _kind, pieces) => {
    const bytes = new Uint8Array(Buffer.concat(pieces));
    frames.push({ to, bytes, words: new Int32Array(bytes.buffer, 0, bytes.length >> 2) });
  });
  const line = 'onetwo three four';
  const rows = new RunRows(4);
  rows.bytes = Buffer.from(line);
  for (const [row, text] of ['one', 'two', 'four', 'three'].entries())
    rows.words.set([line.indexOf(text), text.length, 1, 4], row * RUN_WORDS);
  assert.equal(batches.begin(0).add(rows, 0, 4 * RUN_WORDS, 4), 3 * RUN_WORDS, 'the batch ends before a run that is too long');
  batches.begin(1).add(rows, 3 * RUN_WORDS, 4 * RUN_WORDS, 5);
  batches.close();
  return frames;
}

test('run batches: each shard gets its runs in one frame, in order', () => {
  const texts = batchFrames().map(({ to, bytes, words }) => {
    assert.ok(placeRows(words, 0, bytes.length));
    const runs = [];
    for (let at = firstRowOf(0); at < endOfRows(words, 0); at += RUN_WORDS)
      runs.push(Buffer.from(bytes.buffer, words[at + RUN_OFFSET], words[at + RUN_LENGTH]).toString());
    return `${to}: ${runs.join()}`;
  });
  assert.deepEqual(texts, ['0: one,two,four', '1: three']);
});

test('run batches: a wrong number of rows, version, length or count is found', () => {
  const wrong = [0, BATCH_HEAD_WORDS + RUN_FLAGS, BATCH_HEAD_WORDS + RUN_LENGTH].flatMap((word) =>
    [-1, 0, 1, 2 ** 30].map((value) => [word, value]),
  );
  for (const [word, value] of [...wrong, [BATCH_HEAD_WORDS + RUN_COUNT, 0]]) {
    const [{ bytes, words }] = batchFrames();
    words[word] = value;
    assert.equal(placeRows(words, 0, bytes.length), false, `word ${word} is ${value}`);
  }
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type SinkEvidence, verdictOf } from '../../../../../src/runtime/operations/operators/connectors/sink-verdict.js';

const partitions = [{ stream: 's', partition: 0, first: 10, unchangedFrom: 10, next: 20, end: 30 }];
const sink: SinkEvidence['sink'] = { state: 'running', partitions, lastError: null, untilMs: null, sql: 'SELECT * FROM "#"' };
const record = { stream: 's', partition: 0, offset: 15, topic: 't', timestampMs: 1000 };

function runOf(rows: string[], fault: string | null = null): SinkEvidence['run'] {
  return { mistake: null, results: [{ rows, fault }] };
}

async function judge(changes: Partial<SinkEvidence>): Promise<string> {
  return (await verdictOf({ sink, record, run: runOf(['{}']), findLetter: async () => ({ kind: 'none' }), ...changes })).verdict;
}

test('sink verdict: the first offset, the position and the end of a sink are exact bounds', async () => {
  const verdicts = await Promise.all([9, 10, 19, 20].map((offset) => judge({ record: { ...record, offset } })));
  assert.deepEqual(verdicts, ['before-start', 'written', 'written', 'waiting']);
  assert.equal(await judge({ sink: { ...sink, untilMs: 1000 } }), 'after-end');
  assert.equal(await judge({ sink: { ...sink, untilMs: 1001 } }), 'written');
  assert.equal(await judge({ sink: { ...sink, untilMs: 1001, state: 'finished' }, record: { ...record, offset: 20 } }), 'after-end');
});

test('sink verdict: a record is not called written if the evidence has a hole', async () => {
  assert.equal(await judge({ findLetter: async () => ({ kind: 'unsure' }) }), 'unknown');
  assert.equal(await judge({ sink: { ...sink, partitions: [] } }), 'unknown');
  for (const unchangedFrom of [16, undefined])
    assert.equal(await judge({ sink: { ...sink, partitions: [{ ...partitions[0], unchangedFrom }] } }), 'unknown');
  assert.equal(await judge({ run: runOf([], 'no birth is known') }), 'unknown');
  assert.equal(await judge({ run: { mistake: { message: 'wrong', line: 1, column: 1 }, results: [] } }), 'unknown');
  assert.equal(await judge({ sink: { ...sink, sql: '' }, run: runOf([]) }), 'unknown');
});

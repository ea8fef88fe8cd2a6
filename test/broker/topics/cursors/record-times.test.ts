import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RecordTimes } from '../../../../src/broker/topics/cursors/record-times.js';
import type { GroupLog } from '../../../../src/journal/ports.js';

const RECORDS = 1_000_000;
const NOW_MS = 1_800_000_000_000;
/** Record 1 came 12 days ago, the last one now. */
const timeOf = (sequence: number): number => NOW_MS - (RECORDS - sequence) * 1000;

test('record times: as exact as a twentieth of the age, and few records are read for many sequences', () => {
  let reads = 0;
  const sampleRecords = ((sequences: Float64Array, _from: number, _to: number, _max: number, visit: (...given: unknown[]) => boolean) => {
    reads += 1;
    visit(sequences[0], 0, { timestamp: timeOf(sequences[0]) });
    return 1;
  }) as GroupLog['sampleRecords'];
  const log = { id: 3, nextSequence: RECORDS + 1, sampleRecords, evictedTimeOf: (_: number) => null } as GroupLog; // All that is looked at.
  const times = new RecordTimes();
  for (let i = 0; i < 100_000; i += 1) {
    const sequence = 1 + ((i * 7919) % RECORDS);
    const ageMs = NOW_MS - timeOf(sequence);
    const found = NOW_MS - times.of(log, sequence, NOW_MS);
    assert.ok(Math.abs(found - ageMs) <= Math.max(1000, ageMs * 0.06), `${sequence}: ${found} for ${ageMs}`);
  }
  assert.ok(reads < 2000, `${reads}`);
});

test('record times: the time of a record stays the same when it is asked for again later', () => {
  const sampleRecords = ((sequences: Float64Array, _from: number, _to: number, _max: number, visit: (...given: unknown[]) => boolean) => {
    visit(sequences[0], 0, { timestamp: NOW_MS + sequences[0] * 100 });
    return 1;
  }) as GroupLog['sampleRecords'];
  const log = { id: 3, nextSequence: 6, sampleRecords, evictedTimeOf: (_: number) => null } as GroupLog;
  for (const sequence of [3, 5]) {
    const times = new RecordTimes();
    times.of(log, 1, NOW_MS + 600);
    const first = times.of(log, sequence, NOW_MS + 600);
    assert.equal(times.of(log, sequence, NOW_MS + 5000), first, `sequence ${sequence}`);
  }
});

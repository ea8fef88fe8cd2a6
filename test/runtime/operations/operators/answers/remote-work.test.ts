import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Question } from '../../../../../src/admin/questions/question.js';
import { STORAGE_GC, STORAGE_VERIFY, type Verified } from '../../../../../src/admin/questions/remote-storage.js';
import { LongJobs } from '../../../../../src/runtime/core/threads/long-jobs.js';
import { answerQuestion } from '../../../../../src/runtime/operations/operators/answers/all-answers.js';
import type { AskedNode } from '../../../../../src/runtime/operations/operators/answers/answerer.js';
import type { ShardQuestion } from '../../../../../src/runtime/serving/shard/questions.js';
import { ObjectError, type ObjectFault, type StoredObject } from '../../../../../src/storage/objects/ports.js';

const SHARDS = [0, 1, 2];
const NAMES = Array.from({ length: 48 }, (_, at) => `parts/${String(at).padStart(2, '0')}`);

function nodeOf(answer: (shard: number, question: ShardQuestion) => unknown, verify?: (object: StoredObject) => Promise<void>): AskedNode {
  const askShards = async (question: ShardQuestion): Promise<object> => ({
    bodies: SHARDS.map((shard) => [shard, answer(shard, question)]),
    silent: [],
  });
  return { storage: { remote: { verify } }, askShards } as unknown as AskedNode;
}

async function ask<A extends object, R extends object>(node: AskedNode, question: Question<A, R>, fields: Partial<A>): Promise<R> {
  return question.answers.parse(await answerQuestion(node, question.name, fields));
}

async function verifyAll(faultOf: (name: string) => ObjectFault | undefined): Promise<{ read: string[]; steps: Verified[] }> {
  const read: string[] = [];
  const node = nodeOf(
    (shard, question) => {
      assert.ok(question.kind === 'tier-objects');
      const names = NAMES.filter((name, at) => at % SHARDS.length === shard && name > question.after);
      return names.slice(0, question.countMax).map((name) => ({ name, bytes: 10, checksum: 0 }));
    },
    async ({ name }) => {
      read.push(name);
      const fault = faultOf(name);
      if (fault !== undefined) throw new ObjectError(fault, 'It failed.');
    },
  );
  const steps: Verified[] = [];
  for (let after: string | null = ''; after !== null; after = steps[steps.length - 1].next)
    steps.push(await ask(node, STORAGE_VERIFY, { after }));
  return { read, steps };
}

test('storage verify: every object of every shard is read once, and the bad ones are named', async () => {
  const faults: Record<string, ObjectFault> = { 'parts/15': 'missing', 'parts/47': 'damaged' };
  const { read, steps } = await verifyAll((name) => faults[name]);
  assert.deepEqual(read, NAMES);
  assert.deepEqual(
    steps.flatMap(({ problems }) => problems.map(({ name, fault }) => [name, fault])),
    Object.entries(faults),
  );
  assert.equal(
    steps.reduce((sum, { bytes }) => sum + bytes, 0),
    460,
  );
});

test('storage verify: it ends early when the store is away, and calls no object missing', async () => {
  const { read, steps } = await verifyAll(() => 'unavailable');
  assert.ok(read.length <= 4);
  assert.deepEqual(
    steps.map(({ objects, problems }) => [objects, problems[0].fault]),
    [[0, 'unavailable']],
  );
});

test('storage gc: it goes on until every shard has finished, and reports sums and faults', async () => {
  const collected = { expired: 1, orphans: 2, bytes: 30, waiting: 4 };
  const outcomes: unknown[] = [collected, null, 'The store is down.'];
  const jobs = new Set<string>();
  const node = nodeOf((shard, question) => {
    assert.ok(question.kind === 'tier-collect' && question.isDryRun);
    jobs.add(question.job);
    return outcomes[shard];
  });
  const { next } = await ask(node, STORAGE_GC, { isDryRun: true });
  assert.ok(next !== null);
  outcomes[1] = collected;
  const last = await ask(node, STORAGE_GC, { isDryRun: true, after: next });
  assert.deepEqual(last, { expired: 2, orphans: 4, bytes: 60, waiting: 8, faults: ['The store is down.'], next: null, silent: [] });
  assert.equal(jobs.size, 1);
});

test('long jobs: a job starts once and keeps its result, and a ninth waits for a free place', async () => {
  const jobs = new LongJobs<number>(1);
  const ends: ((result: number) => void)[] = [];
  const start = (): Promise<number> => new Promise((resolve) => ends.push(resolve));
  for (const key of 'aabcdefghi') assert.equal(await jobs.poll(key, start), null);
  assert.equal(ends.length, 8);
  ends[0](7);
  assert.deepEqual([await jobs.poll('a', start), await jobs.poll('a', start)], [7, 7]);
  await jobs.poll('i', start);
  assert.equal(ends.length, 9);
});

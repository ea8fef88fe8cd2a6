import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eachClientIn, finishNow, PASS_STEP, runTask, siftInSteps, type Task, wait } from '../../src/base/task.js';

test('task: a pass over clients skips those that have left, and those that came after it began', () => {
  const clients = new Map(Array.from({ length: PASS_STEP + 3 }, (_, id) => [id, `first ${id}`]));
  const visited: string[] = [];
  const pass = eachClientIn(clients, (client) => visited.push(client));
  pass.next();
  assert.equal(visited.length, PASS_STEP);
  clients.delete(PASS_STEP);
  clients.set(PASS_STEP + 1, 'a new client with a reused id').set(PASS_STEP + 3, 'a new client');
  finishNow(pass);
  assert.deepEqual(visited.slice(PASS_STEP), [`first ${PASS_STEP + 2}`]);
});

test('task: a sifting pass pauses often only where its items need work', () => {
  const pausesOf = (needsWork: boolean): number => [...siftInSteps(new Array(8192).keys(), 16, () => needsWork)].length;
  assert.deepEqual([pausesOf(true), pausesOf(false)], [512, 2]);
});

function turnsOf(deferred: (() => void)[]) {
  return { later: (run: () => void) => void deferred.push(run) };
}

test('task: it gives way at a pause only when its budget is spent', () => {
  const deferred: (() => void)[] = [];
  const results: number[] = [];
  let steps = 0;
  function* count(): Task<number> {
    while (++steps < 7) yield;
    return steps;
  }
  runTask(
    turnsOf(deferred),
    count(),
    () => steps % 3 === 0,
    (result) => results.push(result),
  );
  const stepsByTurn = [steps];
  for (const run of deferred) {
    run();
    stepsByTurn.push(steps);
  }
  assert.deepEqual([stepsByTurn, results], [[3, 6, 7], [7]]);
});

test('task: it continues within the first callback of a wait, and ignores later ones', () => {
  const callbacks: ((value: string) => void)[] = [];
  const seen: string[] = [];
  function* twice(): Task {
    for (let i = 0; i < 2; i += 1) seen.push(yield* wait<string>((resume) => callbacks.push(resume)));
  }
  runTask(turnsOf([]), twice());
  callbacks[0]('first');
  callbacks[0]('late');
  assert.deepEqual(seen, ['first']);
  callbacks[1]('second');
  assert.deepEqual(seen, ['first', 'second']);
});

test('task: waits that end within their call do not fill the stack', () => {
  let sum = 0;
  function* many(): Task {
    for (let i = 0; i < 100_000; i += 1) sum += yield* wait<number>((resume) => resume(1));
  }
  runTask(turnsOf([]), many());
  assert.equal(sum, 100_000);
});

test('task: a runner that cannot wait refuses a task that does', () => {
  assert.throws(() => finishNow(wait(() => {})), /does not wait/);
});

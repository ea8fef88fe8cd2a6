import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Attempt } from '../../../src/auth/chain/attempt.js';
import { FairLine } from '../../../src/auth/chain/fair-line.js';
import { Gate } from '../../../src/auth/chain/gate.js';
import { TooBusy } from '../../../src/auth/sources/source.js';
import { ManualClock } from '../../../src/base/clock.js';

/** Items are named after their party, and came in their order unless `since` says otherwise. */
function lineOf(items: readonly string[], since: Readonly<Record<string, number>> = {}): FairLine<string> {
  const line = new FairLine<string>();
  for (const [at, item] of items.entries()) line.push(item[0], item, since[item] ?? at);
  return line;
}

function all(take: () => string | undefined): string[] {
  const taken: string[] = [];
  for (let item = take(); item !== undefined; item = take()) taken.push(item);
  return taken;
}

test('fair line: parties take turns, each in its own order', () => {
  const line = lineOf(['a1', 'a2', 'a3', 'b1', 'c1', 'b2']);
  assert.equal(line.length, 6);
  assert.deepEqual(
    all(() => line.shift()),
    ['a1', 'b1', 'c1', 'a2', 'b2', 'a3'],
  );
  assert.equal(line.length, 0);
});

test('fair line: who has tried for longer is ahead of its party, and of other parties that had as many turns', () => {
  const line = lineOf(['a1', 'a2', 'a3', 'b1', 'c1'], { a3: -2, c1: -1 });
  assert.deepEqual(
    all(() => line.shift()),
    ['a3', 'c1', 'b1', 'a1', 'a2'],
  );
});

test('fair line: who has most in it gives way, and of those who have as much whoever has tried for the shortest time', () => {
  const line = lineOf(['a1', 'a2', 'a3', 'a4', 'b1', 'b2', 'c1', 'd1'], { d1: -1 });
  line.remove('b', 'b2');
  line.remove('b', 'not there');
  assert.deepEqual(
    all(() => line.pop()),
    ['a4', 'a3', 'a2', 'c1', 'b1', 'a1', 'd1'],
  );
});

/** A gate whose tasks are done when told. */
class Scene {
  readonly clock = new ManualClock();
  readonly gate: Gate;
  readonly done: string[] = [];
  readonly busy: string[] = [];
  readonly #running: (() => void)[] = [];

  constructor(limit: number, waitingMax: number, waitMsMax: number | null = null) {
    const patience = waitMsMax === null ? null : { waitMsMax, guessMs: 10, nowMs: () => this.clock.monotonicMs() };
    this.gate = new Gate(limit, waitingMax, patience);
  }

  come(name: string, address: string, attempt?: Attempt): void {
    const task = async (): Promise<void> => {
      await new Promise<void>((resolve) => this.#running.push(resolve));
      this.done.push(name);
    };
    this.gate.run({ address, attempt }, task).catch((error: unknown) => {
      assert.ok(error instanceof TooBusy);
      this.busy.push(name);
    });
  }

  /** The oldest task is done after so long. */
  async finish(afterMs = 0): Promise<void> {
    await settled();
    this.clock.advance(afterMs);
    this.#running.shift()?.();
    await settled();
  }
}

function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

test('gate: a storm from one network leaves its turn to a client from elsewhere, also when the line is full', async () => {
  const at = new Scene(1, 8);
  for (let i = 0; i < 100; i += 1) at.come(`storm-${i}`, `2001:db8::${i.toString(16)}`);
  at.come('good', '2001:db8:1::1');
  assert.deepEqual([at.gate.active, at.gate.waiting], [1, 8]);
  await at.finish();
  await at.finish();
  await at.finish();
  assert.ok(at.done.includes('good'), `among the next: ${at.done}`);
  for (let i = 0; i < 8; i += 1) await at.finish();
  assert.deepEqual([at.done.length, at.busy.length, at.gate.active, at.gate.waiting], [9, 92, 0, 0]);
});

test('gate: who could not be served in time hears so at once; the limit follows what tasks take now', async () => {
  const at = new Scene(1, 1000, 100);
  for (let i = 0; i < 30; i += 1) at.come(`c${i}`, '10.0.0.1');
  await settled();
  assert.deepEqual([at.gate.waiting, at.busy.length], [10, 19], 'ten of 10 ms');
  for (let i = 0; i < 40; i += 1) {
    at.come(`d${i}`, '10.0.0.2');
    await at.finish(25);
  }
  assert.ok(at.gate.waiting <= 4, `four of 25 ms: ${at.gate.waiting}`);
});

test('gate: who was told to come later is ahead of those who come new, and whose client has gone leaves the line', async () => {
  const at = new Scene(1, 3);
  for (const name of ['a', 'b', 'c', 'd']) at.come(name, '10.0.0.1', Object.assign(new Attempt(), { sinceMs: 100 }));
  const gone = Object.assign(new Attempt(), { sinceMs: 60 });
  at.come('gone', '10.0.0.1', gone);
  at.come('again', '10.0.0.1', Object.assign(new Attempt(), { sinceMs: 50 }));
  await settled();
  assert.deepEqual([at.busy, at.gate.waiting], [['d', 'c'], 3]);
  gone.end();
  gone.end();
  await settled();
  assert.deepEqual([at.busy, at.gate.waiting], [['d', 'c', 'gone'], 2]);
  at.come('late', '10.0.0.1', gone);
  for (let i = 0; i < 3; i += 1) await at.finish();
  assert.deepEqual([at.done, at.busy.at(-1)], [['a', 'again', 'b'], 'late']);
  assert.equal(at.gate.active, 0);
});

test('gate: held attempts are never refused, take turns with the others and by address, and cost nothing once they are over', async () => {
  const gate = new Gate(1, 1, { waitMsMax: 1, guessMs: 1000, nowMs: () => 0 });
  const order: string[] = [];
  const attempts = new Map(['a1', 'a2', 'a3', 'a4', 'a5', 'b1', 'prompt'].map((name) => [name, new Attempt(name !== 'prompt')]));
  const runs = [...attempts].map(([name, attempt]) => gate.run({ address: name[0], attempt }, async () => order.push(name)));
  assert.equal(gate.waiting, 6);
  attempts.get('a3')?.end();
  (attempts.get('a4') ?? assert.fail()).isThrottled = () => true;
  const refused = (await Promise.allSettled(runs)).map((outcome) => outcome.status === 'rejected' && outcome.reason instanceof TooBusy);
  assert.deepEqual(order, ['a1', 'a2', 'prompt', 'b1', 'a5']);
  assert.deepEqual(refused, [false, false, true, true, false, false, false]);
});

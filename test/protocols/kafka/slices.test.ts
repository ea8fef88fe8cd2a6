import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Task } from '../../../src/base/task.js';
import type { Exchange } from '../../../src/protocols/kafka/route.js';
import { answerInSlices } from '../../../src/protocols/kafka/slices.js';

/** A shard on which each step of work takes a millisecond. */
class Shard {
  readonly events: string[] = [];
  /** The longest turn so far. */
  turnMsMax = 0;
  #nowMs = 0;
  readonly #later: (() => void)[] = [];
  readonly #broker = { clock: { monotonicMs: () => this.#nowMs }, later: (run: () => void) => this.#later.push(run) };

  ask(client: { isClosing: boolean }, work: Task<string>): void {
    const exchange = { kafka: { broker: this.#broker }, client, answer: (response: string) => this.events.push(response) };
    this.#turn(() => answerInSlices(exchange as unknown as Exchange<string>, work));
  }

  *work(name: string, steps: number): Task<string> {
    for (let step = 0; step < steps; step += 1) {
      this.#nowMs += 1;
      yield;
    }
    return name;
  }

  runAll(): void {
    for (let run = this.#later.shift(); run !== undefined; run = this.#later.shift()) this.#turn(run);
  }

  #turn(run: () => void): void {
    const beganMs = this.#nowMs;
    run();
    this.turnMsMax = Math.max(this.turnMsMax, this.#nowMs - beganMs);
  }
}

const newClient = (): { isClosing: boolean } => ({ isClosing: false });

test('kafka slices: long requests take short turns one after another, and a short request of another client does not wait', () => {
  const shard = new Shard();
  const first = newClient();
  shard.ask(first, shard.work('longest', 1000));
  shard.ask(newClient(), shard.work('long', 100));
  shard.ask(first, shard.work('behind the longest', 1));
  shard.ask(newClient(), shard.work('short', 1));
  assert.deepEqual(shard.events, ['short']);
  shard.runAll();
  assert.deepEqual(shard.events, ['short', 'longest', 'behind the longest', 'long']);
  assert.ok(shard.turnMsMax <= 5, `${shard.turnMsMax} ms`);
});

test('kafka slices: a request that waits, or whose client is gone, does not hold up others', () => {
  const shard = new Shard();
  const gone = newClient();
  let resume = (): void => {};
  function* waiting(): Task<string> {
    yield* shard.work('', 100);
    yield (done) => {
      resume = done;
    };
    return 'resumed';
  }
  shard.ask(gone, shard.work('unwanted', 100));
  shard.ask(newClient(), waiting());
  shard.ask(newClient(), shard.work('other', 100));
  gone.isClosing = true;
  shard.runAll();
  assert.deepEqual(shard.events, ['other']);
  resume();
  shard.runAll();
  assert.deepEqual(shard.events, ['other', 'resumed']);
});

import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { BrokerProcess } from '../../harness/broker-process.js';
import { pass } from '../../resilience/deadline.js';

/*
  Scenes that share the lives of one broker. They play beside each other, each with topics and client identifiers of its own, and when all that still play wait for
  it, the broker is killed and started again:

    scene 1   prepare ---- restart . . . | kill -9, start | --- look at what is left
    scene 2   prepare -------- restart . |                | --- look --- restart . | kill -9, start | ...
*/

export type Scene = readonly [title: string, play: (context: TestContext, lives: SharedLives) => Promise<void>];

/** What a scene wants between two lives. */
export interface Pause {
  readonly downMs?: number;
  readonly whileDown?: (dataPath: string) => Promise<void>;
}

const SECONDS = [4, 12, 36];

/** Plays what has to be done within some seconds again, with more of them, where the machine was too busy. @param play tells whether it was in time. */
export async function inTime(play: (seconds: number) => Promise<boolean>): Promise<void> {
  for (const seconds of SECONDS) if (await play(seconds)) return;
  assert.fail(`this machine takes more than ${SECONDS[SECONDS.length - 1]} s for a start`);
}

export class SharedLives {
  readonly broker: BrokerProcess;
  #playing = 0;
  #waiting: { readonly pause: Pause; readonly goOn: () => void; readonly fail: (error: unknown) => void }[] = [];
  readonly #started: Promise<unknown>;

  /** Declares a test for each scene. */
  static declare(name: string, scenes: readonly Scene[], ...settings: readonly string[]): void {
    describe(name, { concurrency: true }, () => {
      let lives: SharedLives | null = null;
      for (const [title, play] of scenes)
        test(title, async (context) => {
          lives ??= new SharedLives(settings);
          await lives.#play(context, play);
        });
    });
  }

  private constructor(settings: readonly string[]) {
    this.broker = new BrokerProcess({ settings: ['runtime.shards=3', ...settings] });
    this.#started = this.broker.start();
  }

  /** Of this life. */
  get url(): string {
    return this.broker.url;
  }

  /** Resolves when the broker was killed and has started again. */
  restart(pause: Pause = {}): Promise<void> {
    return new Promise((goOn, fail) => {
      this.#waiting.push({ pause, goOn, fail });
      this.#maybeRestart();
    });
  }

  async #play(context: TestContext, play: Scene[1]): Promise<void> {
    this.#playing += 1;
    try {
      await this.#started;
      await play(context, this);
    } catch (error) {
      context.diagnostic(this.broker.tail());
      throw error;
    } finally {
      this.#playing -= 1;
      if (this.#playing === 0) await this.#end();
      else this.#maybeRestart();
    }
  }

  async #end(): Promise<void> {
    const code = await this.broker.stop();
    await this.broker.dispose();
    assert.equal(code, 0, 'after all of it the broker ends in order');
  }

  #maybeRestart(): void {
    if (this.#waiting.length < this.#playing || this.#playing === 0) return;
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#restart(waiting.map(({ pause }) => pause)).then(
      () => {
        for (const { goOn } of waiting) goOn();
      },
      (error) => {
        for (const { fail } of waiting) fail(error);
      },
    );
  }

  async #restart(pauses: readonly Pause[]): Promise<void> {
    await this.broker.kill();
    await pass(Math.max(...pauses.map(({ downMs = 0 }) => downMs)));
    for (const { whileDown } of pauses) await whileDown?.(this.broker.dataPath);
    await this.broker.start();
  }
}

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Connections } from '../../../src/auth/sources/connections.js';
import type { Connection } from '../../../src/auth/sources/questions.js';
import { SharedConnection } from '../../../src/auth/sources/shared-connection.js';
import { SourceFault } from '../../../src/auth/sources/source.js';
import { SeededRandom } from '../../../src/base/random.js';
import { TEST_SEED } from '../../seed.js';

const TIMEOUT_MS = 20;
const QUESTIONS = 400;

/** What becomes of a log-in or a question. */
type Fate = 'answer' | 'fault' | 'silence' | 'break';

/** A server that breaks connections, falls silent and answers, by chance. */
class FickleServer {
  readonly open = new Set<object>();
  mostOpen = 0;
  readonly #random: SeededRandom;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  connect(): Connection<() => Promise<string>> {
    const connection = {};
    this.open.add(connection);
    this.mostOpen = Math.max(this.mostOpen, this.open.size);
    const meet = async (): Promise<string> => {
      assert.ok(this.open.has(connection), 'nobody asks one that was ended');
      const fate = this.#fate();
      if (fate === 'silence') await new Promise(() => {});
      await new Promise((resolve) => setTimeout(resolve, this.#random.below(4)));
      if (fate === 'fault') throw new SourceFault('this account');
      if (fate === 'answer' && this.open.has(connection)) return 'answer';
      this.open.delete(connection);
      throw new Error('broken');
    };
    return {
      ready: meet().then(() => meet),
      isOpen: () => this.open.has(connection),
      end: () => void this.open.delete(connection),
    };
  }

  #fate(): Fate {
    const chance = this.#random.below(100);
    return chance < 80 ? 'answer' : chance < 86 ? 'fault' : chance < 92 ? 'silence' : 'break';
  }
}

for (const [name, Kind, most] of [
  ['one question each', Connections, 8],
  ['shared', SharedConnection, 1],
] as const)
  test(`connections, ${name}: whatever a server does, each question ends in time and nothing stays open [seed ${TEST_SEED}]`, async () => {
    const random = new SeededRandom(TEST_SEED);
    const server = new FickleServer(random);
    const connections = new Kind(TIMEOUT_MS, () => server.connect());
    const outcomes = new Map<string, number>();
    let left = QUESTIONS;
    const askOn = async (): Promise<void> => {
      while (left-- > 0) {
        const outcome = await connections
          .ask((question) => question())
          .catch((error: unknown) => (error instanceof Error ? error.name : ''));
        outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
        if (left === 20) connections.close();
      }
    };
    await Promise.all(Array.from({ length: 8 }, askOn)); // As many as the gate lets through.
    assert.ok((outcomes.get('answer') ?? 0) > QUESTIONS / 4, JSON.stringify([...outcomes]));
    assert.ok((outcomes.get('SourceOutage') ?? 0) >= 20, 'those after the end');
    assert.deepEqual([server.open.size, server.mostOpen <= most], [0, true], `${server.mostOpen} open`);
  });

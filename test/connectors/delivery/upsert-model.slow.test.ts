import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../src/base/random.js';
import type { ConnectorReport } from '../../../src/connectors/control/ports.js';
import { DEADLINE_MS } from '../../harness/cluster-node.js';
import { eventually } from '../../resilience/deadline.js';
import { TEST_SEED } from '../../seed.js';
import { POSTGRESQL_RIG, type PostgresqlRig, startPostgresql } from '../suite/rigs/postgresql.js';
import { numbers, SinkNode } from './sink-node.js';

/*
  Devices send partial updates on random topics while streams change, dead letters are retried and processes are killed. The model applies
  every valid message in the order of publishing. TEST_SEED chooses another history, and UPSERT_HISTORIES runs more of them.
*/

const HISTORIES = Number(process.env.UPSERT_HISTORIES ?? 1);
const FIELDS = ['a', 'b', 'c'] as const;
const AREAS = 4;
/** The active devices change with each step, so that later messages do not hide an early mistake. */
const ACTIVE_DEVICES = 12;
/** A larger value is a dead letter until its column is widened. */
const SMALLINT_MAX = 32_767;
const STEP_COUNTS = { publish: 30, moveTopics: 6, togglePause: 2, retry: 5, widen: 2, cutConnection: 2, killBroker: 1, killDatabase: 1 };

type Step = keyof typeof STEP_COUNTS;
type Device = Record<string, number | string | null>;

class History implements Record<Step, () => Promise<void>> {
  readonly #sinks: SinkNode;
  readonly #database: PostgresqlRig;
  readonly #random: SeededRandom;
  readonly #name: string;
  readonly #model = new Map<number, Device>();
  readonly #streamsByArea = new Map<number, { readonly name: string; partitions: number }>();
  readonly #narrowFields: string[] = [...FIELDS];
  #serial = 0;
  #validCount = 0;
  #firstDevice = 0;
  #isPaused = false;

  constructor(sinks: SinkNode, database: PostgresqlRig, seed: number) {
    this.#sinks = sinks;
    this.#database = database;
    this.#random = new SeededRandom(seed);
    this.#name = `h${seed}`;
  }

  async run(): Promise<void> {
    const name = this.#name;
    await this.#database.sql(`CREATE TABLE ${name} (id int PRIMARY KEY, a smallint, b smallint, c smallint)`);
    const options = { upsert_key: 'id', batch_rows: String([7, 40, 1000][this.#random.below(3)]) };
    await this.#sinks.createFor(this.#database, name, options, { filters: [`${name}/#`] });
    const steps = Object.entries(STEP_COUNTS).flatMap(([step, count]) => new Array<Step>(count).fill(step as Step));
    while (steps.length > 0) await this[steps.splice(this.#random.below(steps.length), 1)[0]]();

    if (this.#isPaused) await this.togglePause();
    while (this.#narrowFields.length > 0) await this.widen();
    await this.#retryUntilAllAreWritten();
    const expected = [...this.#model].sort(([one], [other]) => one - other).map(([, device]) => device);
    assert.deepEqual(await this.#database.sql(`SELECT * FROM ${name} ORDER BY id`), expected);
    await this.#sinks.ask('sink-delete', { name, withDeadLetters: true });
  }

  async publish(): Promise<void> {
    const random = this.#random;
    const messages: [string, object][] = [];
    this.#firstDevice += 2;
    for (const id of numbers(this.#firstDevice, this.#firstDevice + ACTIVE_DEVICES)) {
      const topic = `${this.#name}/${random.below(AREAS)}/${random.below(20)}`;
      for (let left = random.below(3); left > 0; left -= 1) messages.push([topic, this.#messageOf(id)]);
    }
    await this.#sinks.publishStep(messages);
  }

  /** Gives an area a stream whose name sorts before or after `mqtt`, adds partitions to that stream, or takes the area out of it. */
  async moveTopics(): Promise<void> {
    const random = this.#random;
    const area = random.below(AREAS);
    const stream = this.#streamsByArea.get(area);
    if (stream === undefined) {
      this.#serial += 1;
      const created = { name: `${'az'[random.below(2)]}-${this.#name}-${this.#serial}`, partitions: 1 + random.below(4) };
      this.#streamsByArea.set(area, created);
      await this.#sinks.ask('stream-create', { ...created, filters: [`${this.#name}/${area}/#`] });
    } else if (random.below(2) === 0) {
      stream.partitions += 1 + random.below(3);
      await this.#sinks.ask('stream-change', stream);
    } else {
      // A sink learns of a stream from its current filters.
      await this.#sinks.until(this.#name, ({ partitions }) => partitions.some((one) => one.stream === stream.name));
      this.#streamsByArea.delete(area);
      await this.#sinks.ask('stream-change', { name: stream.name, filters: [`unused/${stream.name}`] });
    }
  }

  async togglePause(): Promise<void> {
    this.#isPaused = !this.#isPaused;
    await this.#sinks.ask(this.#isPaused ? 'sink-pause' : 'sink-resume', { name: this.#name });
  }

  /** A partial retry puts the records that fail again behind newer dead letters. */
  async retry(): Promise<void> {
    const name = this.#name;
    if (!this.#isPaused) await this.#sinks.until(name, ({ state, lag }) => state === 'running' && lag === 0);
    const { counts, deadLettersWaiting } = await this.#sinks.ask<ConnectorReport>('sink-show', { name });
    const through = Math.max(0, counts.deadLetters - Math.floor(this.#random.nextFraction() * deadLettersWaiting));
    await this.#sinks.ask('sink-retry', { name, through });
  }

  async widen(): Promise<void> {
    await this.#database.sql(`ALTER TABLE ${this.#name} ALTER ${this.#narrowFields.pop()} TYPE int`);
  }

  async cutConnection(): Promise<void> {
    await this.#database.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'sink'");
  }

  killBroker(): Promise<void> {
    return this.#sinks.crash();
  }

  async killDatabase(): Promise<void> {
    await this.#database.kill();
    await this.publish();
    await this.#database.restart();
  }

  #messageOf(id: number): Device {
    const random = this.#random;
    const message: Device = { id };
    this.#serial += 1;
    for (const field of FIELDS) {
      const draw = random.below(16);
      if (draw === 0) message[field] = null;
      else if (draw < 9) message[field] = this.#serial + (draw < 3 ? SMALLINT_MAX : 0);
    }
    if (random.below(20) === 0) return { ...message, b: 'never a number' };
    this.#validCount += 1;
    this.#model.set(id, { a: null, b: null, c: null, ...this.#model.get(id), ...message });
    return random.below(4) === 0 ? { ...message, id: String(id) } : message;
  }

  async #retryUntilAllAreWritten(): Promise<void> {
    const name = this.#name;
    let recordsAtRetry = -1;
    const isWritten = async (): Promise<boolean> => {
      const { counts, state } = await this.#sinks.ask<ConnectorReport>('sink-show', { name });
      if (counts.records - counts.deadLetters === this.#validCount) return true;
      if (state !== 'running' || counts.records === recordsAtRetry) return false;
      const { text } = await this.#sinks.ask<{ text: string }>('sink-retry', { name });
      if (text.includes('tries')) recordsAtRetry = counts.records;
      return false;
    };
    await eventually('every valid message is written', isWritten, DEADLINE_MS);
  }
}

test('upserts: a table ends equal to a plain model', { skip: POSTGRESQL_RIG.missing() ?? false }, async (context) => {
  const database = await startPostgresql();
  context.after(() => database.close());
  const sinks = await SinkNode.start(context);
  for (const seed of numbers(TEST_SEED, TEST_SEED + HISTORIES))
    await context.test(`TEST_SEED=${seed}`, () => new History(sinks, database, seed).run());
});

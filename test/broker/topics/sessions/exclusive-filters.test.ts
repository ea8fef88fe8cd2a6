import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../../src/base/random.js';
import { Leadership } from '../../../../src/broker/core/leadership/leadership.js';
import { EXCLUSIVE_TABLE, ExclusiveFilters } from '../../../../src/broker/topics/sessions/exclusive-filters.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../../src/storage/memory-store.js';
import { JournalRig } from '../../../journal/log/rig.js';

const FILTER = 'job/+';
const KEYS = ['a', 'b', 'c'];

/** The home of one filter, and sessions whose answers take a while. */
class World {
  readonly holding = new Set<string>();
  readonly claiming = new Set<string>();
  readonly #disk = new MemoryDisk();
  #rig!: JournalRig;
  #home!: ExclusiveFilters;
  #work: (() => void)[] = [];

  constructor() {
    this.restart();
  }

  get rowCount(): number {
    return this.#rig.journal.groups[0].table(EXCLUSIVE_TABLE).size;
  }

  /** The leader dies with what it has not committed, and open claims are asked again. */
  restart(): void {
    this.#rig = new JournalRig({ store: openMemoryStore(this.#disk) });
    const { journal } = this.#rig;
    const leads = new Leadership(journal.groups);
    journal.onCommitted = () => leads.onCommitted();
    this.#rig.endTurn = () => leads.endTurn();
    this.#work = [];
    this.#home = new ExclusiveFilters(
      {
        leads,
        later: (run) => this.#work.push(run),
        isHeld: (_filter, [key], done) =>
          this.#work.push(() => {
            const isHeld = this.holding.has(key) || this.claiming.has(key);
            this.#work.push(() => done(isHeld));
          }),
      },
      journal.groups[0],
    );
    for (const key of [...this.claiming]) this.#ask(key);
  }

  claim(key: string): void {
    if (this.claiming.has(key)) return;
    this.claiming.add(key);
    this.#ask(key);
  }

  /** @param isTold false for a session that vanishes. */
  giveUp(key: string, isTold: boolean): void {
    this.holding.delete(key);
    if (isTold) this.#work.push(() => this.#home.check(FILTER));
  }

  step(random: SeededRandom): void {
    if (this.#work.length > 0) this.#work.splice(random.below(this.#work.length), 1)[0]();
  }

  commit(): Promise<void> {
    return this.#rig.settle();
  }

  async settle(): Promise<void> {
    do {
      while (this.#work.length > 0) this.#work.shift()?.();
      await this.commit();
    } while (this.#work.length > 0);
  }

  #ask(key: string): void {
    this.#home.claim(FILTER, [key, 0], (isGranted) => {
      this.claiming.delete(key);
      if (isGranted) this.holding.add(key);
    });
  }
}

test('exclusive: whatever claims, releases and deaths cross each other, a filter has one holder, and a free one can be had', async () => {
  for (let seed = 1; seed <= 100; seed += 1) {
    const random = new SeededRandom(seed);
    const world = new World();
    for (let step = 0; step < 80; step += 1) {
      const [choice, key] = [random.below(100), KEYS[random.below(KEYS.length)]];
      if (choice < 25) world.claim(key);
      else if (choice < 40) world.giveUp(key, choice < 35);
      else if (choice < 50) await world.commit();
      else if (choice < 52) world.restart();
      else world.step(random);
      assert.ok(world.holding.size <= 1, `seed ${seed}: two sessions have the filter`);
    }
    await world.settle();
    assert.equal(world.claiming.size, 0, `seed ${seed}: every claim is answered`);
    world.holding.clear();
    world.claim('last');
    await world.settle();
    assert.deepEqual([...world.holding], ['last'], `seed ${seed}: a holder that vanished keeps nobody out`);
  }
});

test('exclusive: the next leader keeps the row of a holder, and removes that of a session that vanished', async () => {
  const world = new World();
  world.claim('a');
  await world.settle();
  world.restart();
  world.claim('b');
  await world.settle();
  assert.deepEqual([[...world.holding], world.rowCount], [['a'], 1]);
  world.giveUp('a', false);
  world.restart();
  await world.settle();
  assert.equal(world.rowCount, 0);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import { SeededRandom } from '../../../../src/base/random.js';
import { Leadership } from '../../../../src/broker/core/leadership/leadership.js';
import { GroupLines } from '../../../../src/broker/queues/relays/group-lines.js';
import { RELAY_STREAM } from '../../../../src/broker/queues/relays/line.js';
import { streamOf } from '../../../../src/journal/partition-key.js';
import type { GroupLog } from '../../../../src/journal/ports.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../../src/storage/memory-store.js';
import { JournalRig } from '../../../journal/log/rig.js';
import { FaultyStore } from '../../../storage/faulty-store.js';

/* Random histories with crashes and full disks. What leaves a line is appended to a stream in the same entry, as a relay's outbox would be. */

const STREAM = 1;
const RUNS = Number(process.env.RELAY_RUNS ?? 40);
const STEPS = 150;
const STEP_MS = 16;
const SPANS_MS = [40, 2000, 100_000, 400 * 86_400_000];

interface Message {
  /** Null for a message of the backlog. */
  readonly dueMs: number | null;
  isAcknowledged: boolean;
}

class World {
  readonly messages: Message[] = [];
  nowMs = 1_700_000_000_000;
  store!: FaultyStore;
  rig!: JournalRig;
  readonly #disk = new MemoryDisk();
  #leads!: Leadership;
  #roles!: ReadonlyMap<number, { readonly lines: GroupLines; readonly log: GroupLog }>;

  constructor() {
    this.start();
  }

  get role(): { readonly lines: GroupLines; readonly log: GroupLog } {
    return this.#roles.get(this.rig.journal.groupOf(STREAM, 0)) ?? assert.fail('the group is there');
  }

  start(): void {
    this.store = new FaultyStore(openMemoryStore(this.#disk));
    this.rig = new JournalRig({ store: this.store, segmentBytes: 8192 });
    const { journal } = this.rig;
    const leadership = new Leadership(journal.groups);
    const nowMs = (): number => this.nowMs;
    const host = {
      journal,
      leadership,
      log: SILENT_LOGGER,
      get nowMs(): number {
        return nowMs();
      },
    };
    this.#leads = leadership;
    this.#roles = leadership.add((log) => ({ lines: new GroupLines(host, log), log, end() {} }), 'on-disk');
    journal.onCommitted = () => leadership.onCommitted();
    journal.onReopened = (logs) => leadership.reopen(logs);
    this.rig.endTurn = () => leadership.endTurn();
  }

  add(delayMs: number | null): void {
    if (this.rig.journal.state !== 'writable') return;
    const { lines, log } = this.role;
    const message: Message = { dueMs: delayMs === null ? null : this.nowMs + delayMs, isAcknowledged: false };
    const bytes = Buffer.from(String(this.messages.push(message) - 1));
    if (message.dueMs === null) lines.defer(bytes);
    else lines.hold(message.dueMs, bytes);
    const acknowledge = (): void => {
      message.isAcknowledged = true;
    };
    this.#leads.whenCommitted(log, acknowledge, () => {});
  }

  /** Takes up to so many steps. Whenever the wheel rests, nothing that is due may be left in it. */
  work(steps: number): void {
    if (this.rig.journal.state !== 'writable') return;
    const { lines } = this.role;
    let left = steps;
    const mayGoOn = (): boolean => --left > 0;
    const pass = (bytes: Uint8Array): void => {
      const id = Buffer.from(bytes).toString();
      assert.ok((this.messages[Number(id)].dueMs ?? 0) <= this.nowMs, 'no message leaves before its time');
      this.rig.append(STREAM, 0, [id]);
    };
    while (left > 0 && lines.turn(pass, mayGoOn) === 'more');
    const passBacklog = (bytes: Uint8Array): boolean => {
      pass(bytes);
      return mayGoOn();
    };
    while (left > 0 && lines.takeBacklog(passBacklog) === 'more');
  }

  flush(): void {
    this.#leads.endTurn();
    this.rig.journal.flush();
  }

  async settle(): Promise<void> {
    this.store.release();
    await this.rig.settle();
  }

  /** Checks that everything acknowledged and due has left once, and in order. */
  async check(): Promise<void> {
    await this.settle();
    this.work(Number.POSITIVE_INFINITY);
    await this.settle();
    const passed = this.rig.read(STREAM, 0).map(Number);
    assert.equal(new Set(passed).size, passed.length, 'no message leaves twice');
    for (const [id, { isAcknowledged, dueMs }] of this.messages.entries())
      if (isAcknowledged && (dueMs ?? 0) + STEP_MS <= this.nowMs) assert.ok(passed.includes(id), `message ${id} has left`);
    const stepOf = (id: number): number => Math.ceil((this.messages[id].dueMs ?? 0) / STEP_MS);
    for (const isHeld of [true, false]) {
      const ids = passed.filter((id) => stepOf(id) > 0 === isHeld);
      assert.deepEqual(
        ids,
        ids.toSorted((left, right) => stepOf(left) - stepOf(right) || left - right),
      );
    }
  }
}

async function play(seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const world = new World();
  const span = (): number => 1 + Math.floor(random.nextFraction() * SPANS_MS[random.below(SPANS_MS.length)]);
  for (let step = 0; step < STEPS; step += 1) {
    const action = random.below(20);
    if (action < 6) for (let count = random.below(4), delayMs = span(); count >= 0; count -= 1) world.add(delayMs);
    else if (action < 8) world.add(null);
    else if (action < 11) world.nowMs += Math.min(span(), span());
    else if (action < 14) world.work(1 + random.below(6));
    else if (action === 14) world.flush();
    else if (action === 15) world.store.hold();
    else if (action === 16) await world.settle();
    else if (action === 17) await world.check();
    else if (action === 18) {
      const kept = random.below(3);
      await world.store.crash((waiting) => waiting < kept);
      world.start();
    } else {
      world.store.release();
      world.store.fillDisk();
      await world.rig.settle();
      world.store.freeDisk();
      world.rig.clock.advance(2000);
      world.rig.journal.onTick(world.rig.clock.nowMs());
    }
  }
  world.nowMs += 2 * SPANS_MS[SPANS_MS.length - 1];
  await world.check();
  await world.store.crash(() => true);
  world.start();
  assert.ok(world.role.lines.isEmpty);
  for (const group of world.rig.journal.groups)
    for (const { key, logStart, highWatermark } of group.partitions())
      if (streamOf(key) === RELAY_STREAM) assert.equal(logStart, highWatermark, 'the records of an empty line are discarded');
}

test('relay lines: across crashes and full disks each message leaves once, in order, and neither early nor late', async () => {
  for (let seed = 1; seed <= RUNS; seed += 1)
    await play(seed).catch((error: Error) => Promise.reject(new Error(`seed ${seed}: ${error.message}`, { cause: error })));
});

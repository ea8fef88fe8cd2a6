import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import { Leadership } from '../../../../src/broker/core/leadership/leadership.js';
import { GroupLines } from '../../../../src/broker/queues/relays/group-lines.js';
import { WheelOwners } from '../../../../src/broker/queues/relays/wheel-owners.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../../src/storage/memory-store.js';
import { JournalRig } from '../../../journal/log/rig.js';

const TABLE = 'owners';
const DAY_MS = 86_400_000;
const KEPT = 1;
const DELETED = 2;

/** A wheel whose messages begin with the number of their owner. */
class World {
  readonly disk = new MemoryDisk();
  readonly deleted = new Set<number>();
  heldBytes = 0;
  rig!: JournalRig;
  wheel!: GroupLines;
  owners!: WheelOwners;

  constructor() {
    this.#start();
  }

  async restart(): Promise<void> {
    await this.rig.journal.close();
    this.#start();
  }

  async tick(count: number): Promise<void> {
    for (let tick = 0; tick < count; tick += 1) {
      this.owners.onTick();
      await this.rig.settle();
    }
  }

  #start(): void {
    this.rig = new JournalRig({ store: openMemoryStore(this.disk), groupCount: 1, segmentBytes: 30_000 });
    const { journal, clock } = this.rig;
    const [log] = journal.groups;
    const leadership = new Leadership(journal.groups);
    journal.onCommitted = () => leadership.onCommitted();
    this.rig.endTurn = () => leadership.endTurn();
    const context = {
      journal,
      leadership,
      clock,
      log: SILENT_LOGGER,
      get nowMs(): number {
        return clock.nowMs();
      },
    };
    this.wheel = new GroupLines(context, log);
    this.owners = new WheelOwners({
      context,
      log,
      table: TABLE,
      wheel: this.wheel,
      held: {
        add: (_log, _tenant, bytes) => {
          this.heldBytes += bytes;
        },
        remove: (_log, _tenant, bytes) => {
          this.heldBytes -= bytes;
        },
      },
      readOwner: ([owner]) => owner,
      isDeleted: (owner) => this.deleted.has(owner),
    });
  }
}

test('wheel owners: a deleted owner frees its disk space and its quota once, across restarts, and other messages stay in order', async () => {
  const world = new World();
  const dueMs = world.rig.clock.nowMs() + 30 * DAY_MS;
  const numbers = Array.from({ length: 30 }, (_, number) => number);
  for (const number of numbers) {
    world.owners.hold(DELETED, 'tenant', dueMs, Buffer.alloc(10_000, DELETED));
    world.owners.hold(KEPT, 'tenant', dueMs, Uint8Array.of(KEPT, number));
    await world.rig.settle();
  }
  world.deleted.add(DELETED);
  await world.tick(30);
  assert.equal(world.heldBytes, 60);
  await world.restart(); // The journal has freed nothing yet.
  await world.tick(30);
  await world.rig.elapse(40_000);
  assert.ok(world.disk.bytesUsed < 20_000, `${world.disk.bytesUsed} bytes`);
  await world.restart();
  await world.tick(30);

  world.rig.clock.advance(31 * DAY_MS);
  const due: number[] = [];
  const release = (bytes: Uint8Array): void => {
    due.push(bytes[1]);
    world.owners.onReleased(bytes[0], 'tenant', bytes.length);
  };
  while (world.wheel.turn(release, () => true) === 'more');
  assert.deepEqual([due, world.heldBytes, world.rig.journal.groups[0].table(TABLE).size], [numbers, 0, 0]);
  await world.rig.journal.close();
});

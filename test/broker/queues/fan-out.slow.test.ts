import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../src/base/random.js';
import { BLOCK } from '../../../src/journal/keeper.js';
import { forEachBlock } from '../../../src/journal/log/entry.js';
import { VALUE_HEAD_BYTES } from '../../../src/journal/log/value-links.js';
import type { MemorySegment } from '../../../src/storage/memory-disk.js';
import { TEST_SEED } from '../../seed.js';
import { ClusterScene } from './cluster-scene.js';
import { messageOf, textOf } from './queue-engine.js';
import { ACCEPT } from './scene.js';

const SEEDS = Number(process.env.SIMULATED_FAN_OUT_SEEDS ?? 1);
const QUEUES = Array.from({ length: 12 }, (_, number) => `branch-${number}`);
const BODIES = Array.from({ length: 24 }, (_, number) => String(number).padEnd(16_000, '.'));
const SEGMENT_BYTES = 2 ** 17;

const FAULTS: readonly ((scene: ClusterScene) => unknown)[] = [
  (scene) => scene.leader.kill(true, 500),
  (scene) => scene.moveLead(),
  async (scene) => {
    scene.machine.take({ kind: 'split-lanes', factor: 2, kills: 0, atMs: 0 });
    while (scene.history.splits === 0) await scene.sleep();
  },
];

/** The segments of all copies of all lanes. */
function segmentsOf({ machine }: ClusterScene): MemorySegment[] {
  return machine.nodes.flatMap(({ lanes }) =>
    [...lanes].flatMap(([name, disk]) => (name.startsWith('lane-') ? [...disk.segments.values()] : [])),
  );
}

function sharedBodiesIn({ groups }: MemorySegment): string[] {
  const bodies: string[] = [];
  for (const entry of [...groups.values()].flatMap(({ bytes }) => bytes))
    forEachBlock(entry, (kind, from, to) => {
      if (kind === BLOCK.value) bodies.push(Buffer.from(entry.subarray(from + VALUE_HEAD_BYTES, to)).toString());
    });
  return bodies;
}

/** Each fault strikes once, while a message is on its way to the queues. */
async function publishAll(scene: ClusterScene, random: SeededRandom): Promise<void> {
  const faults = [...FAULTS];
  for (const [number, body] of BODIES.entries()) {
    const outcomes = Promise.all(QUEUES.map((queue) => scene.publish(queue, messageOf(body, { isShared: true }))));
    if (random.below(BODIES.length - number) < faults.length) {
      await scene.sleep(random.below(4));
      await faults.splice(random.below(faults.length), 1)[0](scene);
      await scene.healthy();
    }
    assert.deepEqual(new Set((await outcomes).flat()), new Set(['stored']));
  }
}

async function play(scene: ClusterScene, random: SeededRandom): Promise<void> {
  for (const queue of QUEUES) await scene.declare(queue);
  await publishAll(scene, random);
  const copies = segmentsOf(scene).flatMap(sharedBodiesIn);
  assert.equal(new Set(copies).size, BODIES.length);
  // Two lanes have three copies each. A body is written again after a new segment or a new lead.
  assert.ok(copies.length <= BODIES.length * 6 * 1.5, `${copies.length} copies`);

  const held = random.below(4);
  const numbers = [...BODIES.keys()];
  for (const queue of QUEUES) {
    const reader = await scene.consume(queue, BODIES.length);
    while (reader.deliveries.length < BODIES.length) await scene.sleep();
    assert.deepEqual(
      reader.deliveries.map((delivery) => BODIES.indexOf(textOf(delivery))),
      numbers,
    );
    assert.ok(await reader.settle(ACCEPT, ...numbers.filter((number) => number !== held)));
    await reader.use((consumer) => consumer.close(false));
  }
  // The journal keeps the last record of a partition, and a segment of which half is needed.
  const isSparse = (segment: MemorySegment): boolean => {
    const bodies = sharedBodiesIn(segment);
    return segment.isSealed && bodies.filter((body) => body === BODIES[held] || body === BODIES.at(-1)).length * 2 < bodies.length;
  };
  for (let seconds = 0; segmentsOf(scene).some(isSparse); seconds += 1) {
    assert.ok(seconds < 40, 'the accepted bodies are freed');
    await scene.sleep(1000);
  }
  scene.leader.kill(true, 500);
  await scene.healthy();
  for (const queue of QUEUES)
    assert.deepEqual(
      (await scene.takeAll(queue)).map((body) => BODIES.indexOf(body)),
      [held],
    );
}

for (let seed = TEST_SEED; seed < TEST_SEED + SEEDS; seed += 1)
  test(`queues in a cluster: shared bodies outlast kills, moves and a split, and go when they are accepted (seed ${seed})`, () =>
    ClusterScene.play((scene) => play(scene, new SeededRandom(seed)), { segmentBytes: SEGMENT_BYTES }));

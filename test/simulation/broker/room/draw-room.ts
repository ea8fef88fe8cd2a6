import { SeededRandom } from '../../../../src/base/random.js';
import { type Choices, drawPlan } from '../draw-plan.js';
import { STORE_BYTES } from '../machine/finite-disk.js';
import { type Fault, type Plan, ROOM_SCENES, type RoomSetup } from '../plan.js';

const KIB = 1024;
const RESERVE_BYTES = 768 * KIB;
export const COPY_RATE: number = 512 * KIB;
const ROOM_FAULTS: readonly Fault[] = [
  'kill-shard',
  'kill-process',
  'kill-node',
  'restart-node',
  'pause-node',
  'cut',
  'break-link',
  'move-leads',
];
/** The disks fill in about this time. */
const FAULTS_MS = 5000;

/** Three nodes with small, unequal disks and links, one scene, and up to three faults of the seed's usual plan. */
export function drawRoomPlan(seed: number, choices: Choices): Plan {
  const random = new SeededRandom(seed ^ 0x0d15c5);
  const usual = drawPlan(seed, { ...choices, nodes: 3, faults: choices.faults.filter((fault) => ROOM_FAULTS.includes(fault)) });
  const steps = usual.steps
    .filter(({ kind }) => ROOM_FAULTS.some((fault) => fault === kind))
    .slice(0, random.below(4))
    .map((step) => ({ ...step, atMs: random.below(FAULTS_MS) }))
    .sort((left, right) => left.atMs - right.atMs);
  const scene = ROOM_SCENES[seed % ROOM_SCENES.length];
  const lanes = scene === 'refill' ? 1 + random.below(2) : 2 + random.below(2);
  const roomOf = (): number => {
    if (scene === 'refill') return 64 * KIB * KIB;
    return (scene === 'tight-split' ? 1536 : 512) * KIB + random.below(2) * random.below(1536 * KIB);
  };
  const room: RoomSetup = {
    scene,
    reserveBytes: RESERVE_BYTES,
    diskBytes: [1, 2, 3].map(() => 2 * lanes * STORE_BYTES + RESERVE_BYTES + roomOf()),
    linkBytesPerMs: [1, 2, 3].map(() => (2 + random.below(3) ** 3) * KIB),
    copyRate: COPY_RATE,
  };
  const shards = choices.shards ?? 1 + random.below(3);
  const setup = { shards, lanes, nodes: 3, flushMs: usual.setup.flushMs, segmentBytes: 64 * KIB, cacheBytes: usual.setup.cacheBytes, room };
  return { seed, setup, profiles: {}, steps };
}

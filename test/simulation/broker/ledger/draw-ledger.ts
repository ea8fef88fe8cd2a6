import { SeededRandom } from '../../../../src/base/random.js';
import { BURST_SCENES, drawScenes, QOS_2_SCENE } from '../../../durability/deliveries/scenes.js';
import { type Choices, drawPlan } from '../draw-plan.js';
import { groupsOf } from '../modes/modes.js';
import type { Fault, Plan, Step } from '../plan.js';

/** The faults that end a shard or a process, and with it the clean sessions that it has. */
export const CRASHES: readonly Fault[] = ['kill-shard', 'kill-process', 'restart', 'reshard', 'kill-node', 'restart-node'];
/** The other faults of a run with `--ledger` excuse no loss. */
const LEDGER_FAULTS: readonly Fault[] = [...CRASHES, 'end-lead', 'move-leads'];
/** Scenes publish and read for about this time. */
const FAULTS_MS = 4500;

/** A few scenes of the ledger, and up to three faults of the seed's usual plan. Half of the seeds have none, so their counts are exact. */
export function drawLedgerPlan(seed: number, choices: Choices): Plan {
  const random = new SeededRandom(seed ^ 0x1ed6e4);
  const usual = drawPlan(seed, { ...choices, faults: choices.faults.filter((fault) => LEDGER_FAULTS.includes(fault)) });
  const names = drawScenes(random, 2 + random.below(4), false);
  const scenes = names.map((scene): Step => ({ kind: 'ledger-scene', scene, atMs: 0 }));
  const faults = usual.steps
    .filter(({ kind }) => LEDGER_FAULTS.some((fault) => fault === kind))
    .slice(0, random.below(2) * (1 + random.below(3)))
    .map((step) => ({ ...step, atMs: random.below(random.below(2) === 0 ? FAULTS_MS : FAULTS_MS / 10) }))
    .sort((left, right) => left.atMs - right.atMs);
  const shards = choices.shards ?? (choices.nodes === undefined ? 2 + random.below(3) : usual.setup.shards);
  const lanes = Math.max(shards, Math.min(usual.setup.lanes, 5));
  const limitsActiveReaders = !names.some((name) => name in BURST_SCENES);
  const queueMax = 10 + random.below(21);
  if (!limitsActiveReaders && random.below(3) === 0) scenes.push({ kind: 'ledger-scene', scene: QOS_2_SCENE, atMs: 0 });
  scenes.push(...drawScenes(random, random.below(4), true).map((scene): Step => ({ kind: 'ledger-scene', scene, atMs: 0 })));
  const ledger = {
    groups: groupsOf(usual.setup),
    segmentBytes: 2 ** 14,
    queueMax,
    dropsNewest: random.below(4) === 0,
    limitsActiveReaders,
  };
  const setup = { ...usual.setup, shards, lanes, segmentBytes: ledger.segmentBytes, ledger };
  return { seed, setup, profiles: {}, steps: [...scenes, ...faults] };
}

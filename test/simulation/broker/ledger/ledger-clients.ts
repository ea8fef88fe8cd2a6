import assert from 'node:assert/strict';
import { SLOT_FAMILIES } from '../../../../src/telemetry/metrics/families.js';
import type { Drops } from '../../../durability/deliveries/balance.js';
import { ledgerStreams } from '../../../durability/deliveries/limits.js';
import { Round } from '../../../durability/deliveries/round.js';
import { SCENES } from '../../../durability/deliveries/scenes.js';
import type { Stage } from '../clients/stage.js';
import type { History } from '../history.js';
import type { Plan } from '../plan.js';
import { type OperatedMachine, SimulatedOperator } from './simulated-operator.js';

/** The messages of a node that never returns come back after 10 s. */
const PATIENCE_MS = 12_000;

/** Starts the scenes of a plan, and returns when their receivers have subscribed. @returns null if the plan has no ledger. */
export async function beginLedger(stage: Stage, machine: OperatedMachine, { setup, steps }: Plan): Promise<Round | null> {
  const limits = setup.ledger;
  if (limits === undefined) return null;
  for (const stream of ledgerStreams(limits)) await machine.changeStreams((streams) => streams.create(stream));
  const readDrops = async (): Promise<Drops> => dropsOf(stage.history);
  const operator = new SimulatedOperator(stage, machine);
  const round = new Round({ stage, limits, operator, number: 1, patienceMs: PATIENCE_MS, readDrops, readsKilledCounters: true });
  await round.begin(steps.flatMap((step) => (step.kind === 'ledger-scene' ? [[step.scene, SCENES[step.scene]] as const] : [])));
  return round;
}

function dropsOf({ counters }: History): Drops {
  const family = SLOT_FAMILIES.find(({ name }) => name === 'robustmq_messages_dropped_total') ?? assert.fail('drops have no counter');
  const shards = counters.flatMap(({ metrics }) => metrics);
  return new Map(
    family.samples.map(([{ protocol, reason }, slot]) => [
      `${protocol} ${reason}`,
      shards.reduce((sum, { counts }) => sum + counts[slot], 0),
    ]),
  );
}

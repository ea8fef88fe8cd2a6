import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BURST_SCENES, SCENES } from '../../../durability/deliveries/scenes.js';
import type { Step } from '../plan.js';
import { play } from '../play.js';
import { drawLedgerPlan } from './draw-ledger.js';

for (const scene of Object.keys(SCENES)) {
  test(`simulated ledger: the scene ${scene} balances by itself on three shards`, async () => {
    const plan = drawLedgerPlan(1, { faults: [], shards: 3 });
    const steps: Step[] = [{ kind: 'ledger-scene', scene, atMs: 0 }];
    const ledger = { ...(plan.setup.ledger ?? assert.fail('no limits')), queueMax: 20, limitsActiveReaders: !(scene in BURST_SCENES) };
    const { failures, history } = await play({ ...plan, setup: { ...plan.setup, ledger }, steps });
    assert.deepEqual(failures, []);
    assert.ok(history.ledger.messages > 0, 'messages were published');
  });
}

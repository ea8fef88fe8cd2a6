import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../../../src/base/random.js';
import { TEST_SEED } from '../../../seed.js';
import { FuzzedBroker, WHY_SKIPPED } from '../../fuzzed-broker.js';
import { WITH_AMQP } from '../connections.js';
import { FLOODS } from './fuzz/floods.js';
import { Round } from './fuzz/round.js';
import { ScriptWriter } from './fuzz/script.js';
import { Values } from './fuzz/values.js';

/*
  Mutated frames of AMQP 0-9-1 against a real broker. ../../fuzzed-broker.ts has further variables.

    AMQP_FUZZ_FLOODS=tables    the floods with such a name run at their full size, and the others not; by default all run at a tenth
*/

const CHOSEN_FLOODS = process.env.AMQP_FUZZ_FLOODS;
/** Scripts and bursts take turns, each with up to so many mutated frames. */
const SCRIPT_FRAMES = 5000;
const BURST_FRAMES = 95_000;
const ROUND_FRAMES = 1_000_000;

test(`amqp 0-9-1 fuzz: no frame ends a shard, holds one for 250 ms, or exhausts the memory (TEST_SEED=${TEST_SEED})`, {
  skip: WHY_SKIPPED,
}, async (context) => {
  const writer = new ScriptWriter(new Values(new SeededRandom(TEST_SEED)));
  const findings = await FuzzedBroker.runRounds('AMQP_FUZZ_FRAMES', WITH_AMQP, ROUND_FRAMES, async (broker, end) => {
    const round = new Round(broker);
    try {
      await round.start();
      if (broker.findings.mutatedFrames === 0) {
        await round.sendBeforeLogin();
        for (const [name, flood] of Object.entries(FLOODS)) {
          if (new RegExp(CHOSEN_FLOODS ?? '').test(name)) await round.sendFlood(name, flood(CHOSEN_FLOODS === undefined ? 0.1 : 1));
        }
      }
      const left = (): number => end - broker.findings.mutatedFrames;
      while (left() > 0) {
        await round.sendScripts(writer, Math.min(SCRIPT_FRAMES, left()), 'scripts');
        await round.sendScripts(writer, Math.max(1, Math.min(BURST_FRAMES, left())), 'bursts');
      }
    } finally {
      round.dispose();
    }
  });
  context.diagnostic(String(findings));
  assert.deepEqual(findings.faults, []);
});

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Finding } from '../simulation/broker/checkers/finding.js';
import { NEVER } from '../simulation/broker/history.js';
import { drawCrashPlan, playOn } from './mixed-crashes.js';
import { Disk, powerGate } from './mounts.js';
import { RealMachine } from './real-machine.js';
import { countOf, seededRandom } from './run-options.js';

/* MIXED_KILLS=200 MIXED_POWER_CUTS=20 npm test -- mixed-crashes --test-timeout=3600000 */

const KILLS = countOf('MIXED_KILLS', 3);
const POWER_CUTS = countOf('MIXED_POWER_CUTS', 1);
/** After so many crashes the history is judged, and the next one begins on an empty disk. */
const CRASHES_PER_HISTORY = 20;
/** About one kill in thirty comes between an early acknowledgement and its write, so only long runs look for one. */
const UNSAFE_KILLS_MAX = 300;
const PROOF = { skip: process.env.MIXED_PROOF !== '1' && 'MIXED_PROOF=1 runs it' };

interface Run {
  readonly crashes: number;
  readonly cutsPower: boolean;
  readonly settings: readonly string[];
}

/** @returns the findings of the first history that has any. */
async function run(context: TestContext, { crashes, cutsPower, settings }: Run): Promise<readonly Finding[]> {
  const random = seededRandom();
  context.diagnostic(`TEST_SEED=${random.seed}`);
  for (let done = 0; done < crashes; done += CRASHES_PER_HISTORY) {
    const count = Math.min(CRASHES_PER_HISTORY, crashes - done);
    const disk = cutsPower ? Disk.create() : null;
    const machine = new RealMachine(disk, settings);
    try {
      disk?.mount();
      const { findings, history } = await playOn(machine, drawCrashPlan(random.below(2 ** 30), count));
      const acknowledged = history.messages.filter(({ acknowledgedMs }) => acknowledgedMs !== NEVER).length;
      const load = `${acknowledged} messages, ${history.transactions.length} transactions, ${machine.streamChanges} changes of streams`;
      context.diagnostic(`${done + count} crashes: ${load}, ${findings.length} findings`);
      if (findings.length > 0) return findings;
      assert.ok(acknowledged > 100 && history.transactions.length > 0 && machine.streamChanges > 0, `there was a load to judge: ${load}`);
      assert.deepEqual(
        history.complaints.filter(({ event }) => event.endsWith('.died')),
        [],
        'no thread died by itself',
      );
    } finally {
      await machine.dispose();
    }
  }
  return [];
}

function firstOf(findings: readonly Finding[]): string[] {
  return findings.slice(0, 10).map(({ kind, text }) => `${kind}: ${text}`);
}

test(`mixed crashes: over ${KILLS} kills with changes of streams and of the number of shards, MQTT and Kafka clients lose nothing and get QoS 2 once`, async (context) => {
  assert.deepEqual(firstOf(await run(context, { crashes: KILLS, cutsPower: false, settings: [] })), []);
});

test(`mixed crashes: the same holds over ${POWER_CUTS} power cuts`, async (context) => {
  const why = await powerGate();
  if (why !== false) context.skip(why);
  else assert.deepEqual(firstOf(await run(context, { crashes: POWER_CUTS, cutsPower: true, settings: [] })), []);
});

test('mixed crashes: a broken promise is found when the broker acknowledges before the flush', PROOF, async (context) => {
  const findings = await run(context, { crashes: UNSAFE_KILLS_MAX, cutsPower: false, settings: ['journal.unsafe_ack_before_flush=true'] });
  assert.notDeepEqual(findings, [], 'else these tests could not see a loss');
});

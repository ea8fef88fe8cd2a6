import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { SeededRandom } from '../../../../src/base/random.js';
import { FLOODS } from './fuzz/floods.js';
import { type Findings, Round } from './fuzz/round.js';
import { ScriptWriter } from './fuzz/script.js';
import { Values } from './fuzz/values.js';

/*
  Mutated frames of AMQP 0-9-1 against a real broker, which must stay below a memory cap and keep all its shards responsive.

    AMQP_FUZZ_FRAMES=5000000   how many mutated frames; each 250,000 get a fresh broker
    AMQP_FUZZ_FLOODS=tables    the floods with such a name run at their full size, and the others not; by default all run at a tenth
    FUZZ_SEED                  repeats the choices; the order in which connections are served differs from run to run
*/

const FRAMES = Number(process.env.AMQP_FUZZ_FRAMES ?? 5000);
const CHOSEN_FLOODS = process.env.AMQP_FUZZ_FLOODS;
const SEED = Number(process.env.FUZZ_SEED ?? 1);
const ROUND_FRAMES = 250_000;
const JUDGED_FRAMES = 25_000;
const skip = existsSync('/proc/thread-self/schedstat') ? false : 'the kernel does not report the processor time of a thread';

test(`amqp 0-9-1 fuzz: no frame ends a shard, holds one for 250 ms, or exhausts the memory (FUZZ_SEED=${SEED})`, {
  skip,
}, async (context) => {
  const writer = new ScriptWriter(new Values(new SeededRandom(SEED)));
  const findings: Findings = { faults: [], mutatedFrames: 0, connections: 0, codes: new Map(), heldMsMax: 0, residentBytesMax: 0 };
  const summary = (): string =>
    `${findings.mutatedFrames} mutated frames on ${findings.connections} connections; longest hold ${findings.heldMsMax} ms; ` +
    `most memory ${Math.round(findings.residentBytesMax / 2 ** 20)} MiB; reply codes ${JSON.stringify(Object.fromEntries(findings.codes))}`;
  do {
    const isFirst = findings.mutatedFrames === 0;
    const end = Math.min(FRAMES, findings.mutatedFrames + ROUND_FRAMES);
    const round = new Round(findings);
    try {
      await round.start();
      if (isFirst) {
        await round.sendBeforeLogin();
        for (const [name, flood] of Object.entries(FLOODS)) {
          if (new RegExp(CHOSEN_FLOODS ?? '').test(name)) await round.sendFlood(name, flood(CHOSEN_FLOODS === undefined ? 0.1 : 1));
        }
      }
      while (findings.mutatedFrames < end) await round.sendScripts(writer, Math.min(JUDGED_FRAMES, end - findings.mutatedFrames));
    } finally {
      await round.dispose();
    }
    if (findings.mutatedFrames < FRAMES) process.stderr.write(`${summary()}\n`);
  } while (findings.mutatedFrames < FRAMES);
  context.diagnostic(summary());
  assert.deepEqual(findings.faults, []);
});

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { SeededRandom } from '../../../src/base/random.js';
import { TEST_SEED } from '../../seed.js';
import { Generator } from './fuzz/generator.js';
import { type Findings, Round } from './fuzz/round.js';

/*
  Generated requests of all APIs and versions against a real broker, which must stay below a memory cap and keep all its shards responsive.

    KAFKA_FUZZ_REQUESTS=1000000   how many requests; each 250,000 get a fresh broker
    KAFKA_FUZZ_LARGE=50           how many of those are as large as a request may be; by default one in 10,000, and at least 4
    KAFKA_FUZZ_APIS=Fetch         only APIs with such a name get large requests
    TEST_SEED                     repeats the choices; ids that the broker gives out differ from run to run
*/

const REQUESTS = Number(process.env.KAFKA_FUZZ_REQUESTS ?? 3000);
const APIS = new RegExp(process.env.KAFKA_FUZZ_APIS ?? '.');
const ROUND_REQUESTS = 250_000;
const LARGE = Number(process.env.KAFKA_FUZZ_LARGE ?? Math.max(4, Math.floor(Math.min(REQUESTS, ROUND_REQUESTS) / 10_000)));
/** The share of a round that superusers take part in, and the most requests that this can be. */
const SUPERUSER_SHARE = 0.1;
const SUPERUSER_REQUESTS_MAX = 1000;
const skip = existsSync('/proc/thread-self/schedstat') ? false : 'the kernel does not report the processor time of a thread';

test(`kafka fuzz: no request ends a shard, holds one for 250 ms, or exhausts the memory (TEST_SEED=${TEST_SEED})`, {
  skip,
}, async (context) => {
  const generator = new Generator(new SeededRandom(TEST_SEED));
  const findings: Findings = { faults: [], requests: 0, heldMsMax: 0, residentBytesMax: 0 };
  while (findings.requests < REQUESTS) {
    const count = Math.min(ROUND_REQUESTS, REQUESTS - findings.requests);
    const late = Math.min(Math.ceil(count * SUPERUSER_SHARE), SUPERUSER_REQUESTS_MAX);
    const round = new Round(generator, findings);
    try {
      await round.start();
      await round.sendSmall(count - late - LARGE);
      await round.createWidestTopic();
      for (let sent = 0; sent < LARGE; sent += 1) {
        if (sent === Math.ceil(LARGE * 0.75)) await round.admitSuperusers();
        await round.sendLarge(APIS);
      }
      await round.sendSmall(late);
    } finally {
      await round.dispose();
    }
    if (findings.requests < REQUESTS) process.stderr.write(`${findings.requests} requests; longest hold ${findings.heldMsMax} ms\n`);
  }
  const mebibytes = Math.round(findings.residentBytesMax / 2 ** 20);
  context.diagnostic(`${findings.requests} requests; longest hold ${findings.heldMsMax} ms; most memory ${mebibytes} MiB`);
  assert.deepEqual(findings.faults, []);
});

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { Dice } from '../histories/dice.js';
import type { Step } from './history.js';
import { essence } from './justified.js';
import { type Plan, planHistory } from './plan.js';
import { firstDifference, play } from './play.js';

/* node run.js OUR_PORT RABBITMQ_PORT: plays histories against two running servers and reports how they differ. See ../README.md. */

const CONCURRENCY = 24;
const PROGRESS_EVERY = 50;
const ATTEMPTS = 3;

const [ourPort, theirPort] = process.argv.slice(2).map(Number);
const { HISTORY_SEED: chosenSeeds, HISTORIES: count = '2000', HISTORY_RECORDINGS: recordings } = process.env;
const seeds = chosenSeeds?.split(',').map(Number) ?? Array.from({ length: Number(count) }, (_, at) => at + 1);
if (seeds.length === 0 || ![ourPort, theirPort, ...seeds].every(Number.isSafeInteger))
  throw new Error('The two ports, HISTORY_SEED and HISTORIES must be whole numbers, and HISTORIES at least 1.');

/** The first seed with each kind of difference. */
const kinds = new Map<string, number>();
const totals = { played: 0, steps: 0, repeated: 0, different: 0 };

function describe(ours: readonly Step[], theirs: readonly Step[], at: number, plan: Plan): { kind: string; text: string } {
  const [mine, other] = [ours, theirs].map((steps) => (at < steps.length ? essence(steps[at], plan).split('\n') : ['no such step']));
  const line = Math.max(
    0,
    mine.findIndex((text, index) => text !== other[index]),
  );
  const shape = (text = ''): string => text.replace(/^\w+: |<.*|'[^']*'|\b\d{1,2}\b|"[^" ]*"/g, '').replace(/.*(ready|none).*/, 'counts');
  const { said } = ours[at] ?? theirs[at];
  const before = ours.slice(0, seeds.length === 1 ? at : 0).flatMap((step) => [...step.said.map((text) => `> ${text}`), ...step.heard]);
  const lines = [
    ...before,
    ...said.map((text) => `> ${text}`),
    ...mine.filter((text) => !other.includes(text) || seeds.length === 1).map((text) => `ours     ${text}`),
    ...other.filter((text) => !mine.includes(text) || seeds.length === 1).map((text) => `RabbitMQ ${text}`),
  ];
  return {
    kind: `${said[0]?.split(' ')[1]} ${shape(mine[line])} ${shape(other[line])}`,
    text: lines.map((text) => `  ${text}\n`).join(''),
  };
}

/**
  RabbitMQ plays first, and we follow its steps. A step of RabbitMQ can be cut short on a busy machine, and some of its steps have more
  than one outcome. So after a difference RabbitMQ plays again with more patience. We get no second chance against the same recording.
*/
async function compare(seed: number): Promise<void> {
  const plan = planHistory(new Dice(seed), '');
  const file = recordings === undefined ? null : join(recordings, `${seed}.json.gz`);
  let theirs: Step[] =
    file !== null && existsSync(file)
      ? JSON.parse(gunzipSync(readFileSync(file)).toString())
      : await play(seed, theirPort, { quietRounds: 2, quietMs: 40 });
  for (let attempt = 1; ; attempt++) {
    if (file !== null) writeFileSync(file, gzipSync(JSON.stringify(theirs)));
    const ours = await play(seed, ourPort, { expected: theirs, quietRounds: 10, quietMs: 3000 });
    const at = firstDifference(ours, theirs, plan);
    if (at === -1) {
      totals.steps += ours.length;
      totals.repeated += Number(attempt > 1);
      return;
    }
    const again = attempt < ATTEMPTS ? await play(seed, theirPort, { quietRounds: 3, quietMs: 150 * attempt }) : theirs;
    if (firstDifference(again.slice(0, at + 1), theirs.slice(0, at + 1), plan) === -1) {
      const { kind, text } = describe(ours, theirs, at, plan);
      const first = kinds.get(kind) ?? seed;
      kinds.set(kind, first);
      process.stdout.write(`seed ${seed} differs in step ${at + 1}${first === seed ? `\n${text}` : `, as seed ${first} does\n`}`);
      totals.different++;
      return;
    }
    theirs = again;
  }
}

if (recordings !== undefined) mkdirSync(recordings, { recursive: true });
const waiting = seeds.values();
await Promise.all(
  Array.from({ length: CONCURRENCY }, async () => {
    for (const seed of waiting) {
      await compare(seed);
      if (++totals.played % PROGRESS_EVERY === 0) process.stdout.write(`${totals.played} played, ${totals.different} differ\n`);
    }
  }),
);
process.stdout.write(
  `${seeds.length - totals.different} of ${seeds.length} histories are equal, with ${totals.steps} steps. ` +
    `RabbitMQ had to repeat ${totals.repeated} of them. ${totals.different} differ, in ${kinds.size} ways.\n`,
);
process.exitCode = totals.different === 0 ? 0 : 1;

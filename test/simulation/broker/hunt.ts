import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { HUNTS } from './hunts.js';
import { flagsFor } from './mutant-hooks.js';
import type { BrokerMutant } from './mutants.js';
import { play } from './play.js';
import { planOf, readOptions } from './run-options.js';

/*
  node dist/test/simulation/broker/hunt.js [--seeds N] [--all-faults]
    [--broker | --cluster | --damage | --splits | --tiering | --queues | --topology | --crossing | --rocketmq | --connectors | --shares |
    --ledger | --room] [WORD...]

  Plants each bug in turn (or those with a WORD in their names), and plays seeds until one fails: first the known one, then N from 1 on.
  Fails if a bug survives. --all-faults draws from all faults, as a normal run does, and not only from those that the bug needs.
  --cluster, --damage and --splits hunt the bugs of a cluster, in three nodes. The other switches hunt their own, mostly on a single node.
*/

const RUNNER = fileURLToPath(new URL('./run.js', import.meta.url));

interface Found {
  readonly seed: number;
  readonly kind: string;
}

/** @returns the first failure, or null. */
function firstFailure(nodeFlags: readonly string[], flags: readonly string[], first: number, seeds: number): Found | null {
  const range = ['--first', String(first), '--seeds', String(seeds), '--first-failure', '--shrink', '0'];
  const { stdout, stderr, status } = spawnSync(process.execPath, [...nodeFlags, RUNNER, ...flags, ...range], { encoding: 'utf8' });
  const match = /^seed (\d+) failed: (.*?) \(\d+\): /m.exec(stdout);
  if (match === null && status !== 0) throw new Error(`the runner ended without a verdict: ${stderr}`);
  return match === null ? null : { seed: Number(match[1]), kind: match[2] };
}

const cleanSeeds = new Map<string, boolean>();

/** Control seeds play in this process, where the modules are already loaded and compiled. */
async function passesWithoutBug(flags: readonly string[], seed: number): Promise<boolean> {
  const key = `${flags} ${seed}`;
  const passes = cleanSeeds.get(key) ?? (await play(planOf(seed, readOptions(flags)))).failures.length === 0;
  cleanSeeds.set(key, passes);
  return passes;
}

/** A seed counts only if it passes without the bug. */
async function search(mutant: BrokerMutant, flags: readonly string[], first: number, last: number): Promise<Found | null> {
  for (let from = first; from <= last;) {
    const found = firstFailure([...process.execArgv, ...flagsFor(mutant)], flags, from, last - from + 1);
    if (found === null || (await passesWithoutBug(flags, found.seed))) return found;
    from = found.seed + 1;
  }
  return null;
}

const { values, positionals: words } = parseArgs({
  allowPositionals: true,
  options: {
    seeds: { type: 'string', default: '200' },
    'all-faults': { type: 'boolean', default: false },
    ...Object.fromEntries(Object.keys(HUNTS).map((name) => [name, { type: 'boolean' } as const])),
  },
});
const { mutants, flags: modeFlags } = HUNTS[Object.keys(HUNTS).find((name) => name in values) ?? 'broker'];
const chosen = mutants.filter(({ name }) => words.length === 0 || words.some((word) => name.includes(word)));
let survivors = 0;
for (const mutant of chosen) {
  const damage = mutant.damage === undefined ? [] : ['--file', mutant.damage];
  const nodes = mutant.nodes === undefined ? [] : ['--nodes', String(mutant.nodes)];
  const only = mutant.finding === undefined ? [] : ['--only', mutant.finding];
  const flags = [...modeFlags, ...nodes, ...only, ...(values['all-faults'] ? [] : ['--faults', mutant.faults.join(','), ...damage])];
  const known = values['all-faults'] ? null : await search(mutant, flags, mutant.seed, mutant.seed);
  const found = known ?? (await search(mutant, flags, 1, Number(values.seeds)));
  if (found === null) survivors += 1;
  const fate = found === null ? 'SURVIVED' : `seed ${found.seed}`;
  process.stdout.write(`rule ${mutant.rule}  ${mutant.name.padEnd(50)} ${fate.padEnd(10)} ${found?.kind ?? mutant.breaks}\n`);
}
process.stdout.write(`${chosen.length - survivors} of ${chosen.length} found\n`);
process.exitCode = survivors === 0 && chosen.length > 0 ? 0 : 1;

import { parseArgs } from 'node:util';
import type { Finding } from './checkers/finding.js';
import { type FileDamage, withOnlyDamage } from './damage/draw-damage.js';
import { type Choices, drawPlan } from './draw-plan.js';
import type { History } from './history.js';
import {
  CLUSTER_FAULTS,
  DAMAGE_RUN_FAULTS,
  DAMAGES,
  describePlan,
  FAULTS,
  isFault,
  NODE_FAULTS,
  type Plan,
  STORED_FILES,
  TIER_FAULTS,
  TIERS,
  type Tier,
} from './plan.js';
import { type Outcome, play } from './play.js';
import { shrink } from './shrink.js';

/** The effects of a fault, such as the start of the next process, last about so long. */
const AFTERMATH_MS = 500;
const PROGRAM = 'node dist/test/simulation/broker/run.js';
const HELP = `${PROGRAM} [options]

  --seeds N        how many seeds to play (10)
  --first N        the first of them (1)
  --seed N         this seed alone
  --faults A,B     only these faults, or "none": ${FAULTS.join(', ')}
  --nodes N        a cluster of so many nodes, which also has the faults ${NODE_FAULTS.join(', ')}
  --damage         short runs of three nodes or more, with damaged files on one. Their faults are ${DAMAGE_RUN_FAULTS.join(', ')}
  --file FILE:HOW  with --damage, only this damage. FILE: ${STORED_FILES.join(', ')}. HOW: ${DAMAGES.join(', ')}
  --tiers A,B      a remote store, and streams with these tiers: ${TIERS.join(', ')}. It also has the faults ${TIER_FAULTS.join(', ')}
  --queues         each front also publishes to queues and consumes from them
  --topology       each front also declares and deletes exchanges, queues, bindings and policies of AMQP
  --crossing       AMQP publishes to MQTT topics, and has a queue and a stream bound to them; not with the two above
  --connectors     the fronts compete for one source; not with the three above
  --rocketmq       RocketMQ clients send, delay, transact and pop
  --shards N       shards at the first start; otherwise the seed decides
  --shrink N       plays that may go into shrinking the first failure (80); 0 turns it off
  --only TEXT      only findings whose kind has this text are failures
  --steps 1,5,9    play only these steps of the plan, as shrinking names them
  --trace          print every step, packet and warning
  --first-failure  end at the first seed that fails
`;

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '10' },
    first: { type: 'string', default: '1' },
    seed: { type: 'string' },
    faults: { type: 'string' },
    nodes: { type: 'string' },
    tiers: { type: 'string' },
    damage: { type: 'boolean', default: false },
    file: { type: 'string' },
    queues: { type: 'boolean', default: false },
    connectors: { type: 'boolean', default: false },
    crossing: { type: 'boolean', default: false },
    rocketmq: { type: 'boolean', default: false },
    topology: { type: 'boolean', default: false },
    shards: { type: 'string' },
    shrink: { type: 'string', default: '80' },
    only: { type: 'string' },
    steps: { type: 'string' },
    trace: { type: 'boolean', default: false },
    'first-failure': { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function wholeNumber(flag: string, text: string, least: number): number {
  if (!/^\d{1,9}$/.test(text) || Number(text) < least) throw new Error(`--${flag} takes a whole number from ${least} on, not "${text}"`);
  return Number(text);
}

function tierOf(word: string): Tier {
  const tier = TIERS.find((known) => known === word);
  if (tier === undefined) throw new Error(`there is no tier "${word}"; there are ${TIERS.join(', ')}`);
  return tier;
}

function damageOf(text: string): FileDamage {
  for (const file of STORED_FILES) for (const how of DAMAGES) if (text === `${file}:${how}`) return { file, how };
  throw new Error(`there is no damage "${text}"; --help lists the files and the kinds of damage`);
}

function readChoices(): Choices {
  const usual = values.nodes === undefined ? FAULTS : CLUSTER_FAULTS;
  const known: readonly string[] = [...(values.damage ? DAMAGE_RUN_FAULTS : usual), ...(values.tiers === undefined ? [] : TIER_FAULTS)];
  const words = values.faults?.split(',').filter((word) => word !== 'none') ?? known;
  const unknown = words.find((word) => !known.includes(word));
  if (unknown !== undefined) throw new Error(`there is no fault "${unknown}"; there are ${known.join(', ')}`);
  const shards = values.shards === undefined ? null : wholeNumber('shards', values.shards, 1);
  const choices = {
    faults: words.filter(isFault),
    shards,
    hasDamage: values.damage,
    hasQueues: values.queues,
    hasTopology: values.topology,
    hasConnectors: values.connectors,
    hasCrossing: values.crossing,
    hasRocketMq: values.rocketmq,
    ...(values.tiers === undefined ? {} : { tiers: values.tiers.split(',').map(tierOf) }),
  };
  return values.nodes === undefined ? choices : { ...choices, nodes: wholeNumber('nodes', values.nodes, values.damage ? 3 : 2) };
}

function failuresOf({ failures }: Outcome): readonly Finding[] {
  const { only } = values;
  return only === undefined ? failures : failures.filter(({ kind }) => kind.includes(only));
}

function commandOf(seed: number): string {
  const flags = (['nodes', 'tiers', 'faults', 'file', 'shards', 'only'] as const).flatMap((flag) =>
    values[flag] === undefined ? [] : [`--${flag} '${values[flag]}'`],
  );
  const switches = (['damage', 'queues', 'topology', 'crossing', 'rocketmq', 'connectors'] as const)
    .filter((flag) => values[flag])
    .map((flag) => `--${flag}`);
  return [PROGRAM, '--seed', seed, ...flags, ...switches].join(' ');
}

/** The kinds of faults that can have caused the finding. */
function faultsNear({ fromMs, toMs }: Finding, { faults }: History): string[] {
  return [...new Set(faults.filter((fault) => fault.fromMs <= toMs && fault.toMs + AFTERMATH_MS >= fromMs).map(({ kind }) => kind))];
}

function report(seed: number, failures: readonly Finding[], history: History): void {
  for (const kind of new Set(failures.map((finding) => finding.kind))) {
    const same = failures.filter((finding) => finding.kind === kind);
    print(`seed ${seed} failed: ${kind} (${same.length}): ${same[0].text}`);
    print(`  with ${history.shardsMax} shards; faults at that time: ${faultsNear(same[0], history).join(', ') || 'none'}`);
  }
  print(`  replay: ${commandOf(seed)}`);
}

async function reportShrunk(whole: Plan, plan: Plan, { kind }: Finding, playsMax: number): Promise<void> {
  const findIn = async (tried: Plan): Promise<Finding | undefined> => failuresOf(await play(tried)).find((found) => found.kind === kind);
  const shrunk = await shrink(plan, async (tried) => (await findIn(tried)) !== undefined, playsMax);
  print(`  shrunk from ${plan.steps.length} steps to ${shrunk.steps.length}:`);
  for (const line of describePlan(shrunk)) print(`    ${line}`);
  print(`    ${kind}: ${(await findIn(shrunk))?.text}`);
  print(`  replay: ${commandOf(plan.seed)} --steps ${shrunk.steps.map((step) => whole.steps.indexOf(step)).join(',')} --trace`);
}

async function main(): Promise<number> {
  const choices = readChoices();
  const first = wholeNumber('first', values.seed ?? values.first, 0);
  const count = values.seed === undefined ? wholeNumber('seeds', values.seeds, 1) : 1;
  const kept = values.steps?.split(',').map((text) => wholeNumber('steps', text, 0));
  const shrinkPlays = wholeNumber('shrink', values.shrink, 0);
  const totals = { seeds: 0, failed: 0, messages: 0, faults: 0, events: 0, cpuMs: 0 };
  const damage = { done: 0, spared: 0 };
  const stored = { objects: 0, deleted: 0, evictions: 0, loads: 0 };
  for (let seed = first; seed < first + count && !(values['first-failure'] && totals.failed > 0); seed += 1) {
    const drawn = drawPlan(seed, choices);
    const whole = values.file === undefined ? drawn : withOnlyDamage(drawn, damageOf(values.file));
    const plan = { ...whole, steps: whole.steps.filter((_step, at) => kept?.includes(at) ?? true) };
    const before = process.cpuUsage();
    const outcome = await play(plan, values.trace ? print : null);
    const { user, system } = process.cpuUsage(before);
    totals.cpuMs += (user + system) / 1000;
    totals.seeds += 1;
    totals.messages +=
      outcome.history.messages.length +
      outcome.history.queues.messages.size +
      outcome.history.topology.changes +
      outcome.history.rocketMq.messages;
    totals.faults += outcome.history.faults.length;
    totals.events += outcome.events;
    damage.done += outcome.history.damage.done;
    damage.spared += outcome.history.damage.spared;
    const { objects, evictions, loads } = outcome.history.store;
    stored.objects += objects.size;
    stored.deleted += [...objects.values()].filter(({ deletedMs }) => deletedMs !== null).length;
    stored.evictions += evictions.length;
    stored.loads += loads;
    const failures = failuresOf(outcome);
    if (failures.length === 0) continue;
    totals.failed += 1;
    report(seed, failures, outcome.history);
    if (totals.failed === 1 && shrinkPlays > 0 && !values.trace) await reportShrunk(whole, plan, failures[0], shrinkPlays);
  }
  if (values.tiers !== undefined)
    print(`${stored.objects} uploads, ${stored.deleted} deletions, ${stored.evictions} evictions, ${stored.loads} ranges read back`);
  if (values.damage) print(`${damage.done} files damaged; ${damage.spared} spared, because no node could have noticed the loss`);
  const { seeds, failed, messages, faults, events, cpuMs } = totals;
  print(
    `${seeds} seeds, ${failed} failed; ${messages} messages, ${faults} faults, ${events} events; ${Math.round(cpuMs / seeds)} ms of CPU a seed`,
  );
  return failed === 0 ? 0 : 1;
}

if (values.help) process.stdout.write(HELP);
else process.exitCode = await main();

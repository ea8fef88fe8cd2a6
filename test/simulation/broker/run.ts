import type { Finding } from './checkers/finding.js';
import type { History } from './history.js';
import { describePlan, type Plan } from './plan.js';
import { type Outcome, play } from './play.js';
import { HELP, PROGRAM, planOf, type RunOptions, readOptions, wholeNumber } from './run-options.js';
import { shrink } from './shrink.js';

/** The effects of a fault, such as the start of the next process, last about so long. */
const AFTERMATH_MS = 500;

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function failuresOf({ failures }: Outcome, { only }: RunOptions): readonly Finding[] {
  return only === undefined ? failures : failures.filter(({ kind }) => kind.includes(only));
}

function commandOf(seed: number, values: RunOptions): string {
  const flags = (['nodes', 'tiers', 'faults', 'file', 'shards', 'only'] as const).flatMap((flag) =>
    values[flag] === undefined ? [] : [`--${flag} '${values[flag]}'`],
  );
  const switches = (
    [
      'damage',
      'splits',
      'outage',
      'queues',
      'topology',
      'crossing',
      'rocketmq',
      'shares',
      'connectors',
      'ledger',
      'room',
      'history',
    ] as const
  )
    .filter((flag) => values[flag])
    .map((flag) => `--${flag}`);
  return [PROGRAM, '--seed', seed, ...flags, ...switches].join(' ');
}

/** The kinds of faults that can have caused the finding. */
function faultsNear({ fromMs, toMs }: Finding, { faults }: History): string[] {
  return [...new Set(faults.filter((fault) => fault.fromMs <= toMs && fault.toMs + AFTERMATH_MS >= fromMs).map(({ kind }) => kind))];
}

function report(seed: number, failures: readonly Finding[], history: History, values: RunOptions): void {
  for (const kind of new Set(failures.map((finding) => finding.kind))) {
    const same = failures.filter((finding) => finding.kind === kind);
    print(`seed ${seed} failed: ${kind} (${same.length}): ${same[0].text}`);
    print(`  with ${history.shardsMax} shards; faults at that time: ${faultsNear(same[0], history).join(', ') || 'none'}`);
  }
  print(`  replay: ${commandOf(seed, values)}`);
}

async function reportShrunk(whole: Plan, plan: Plan, { kind }: Finding, playsMax: number, values: RunOptions): Promise<void> {
  const findIn = async (tried: Plan): Promise<Finding | undefined> =>
    failuresOf(await play(tried), values).find((found) => found.kind === kind);
  const shrunk = await shrink(plan, async (tried) => (await findIn(tried)) !== undefined, playsMax);
  print(`  shrunk from ${plan.steps.length} steps to ${shrunk.steps.length}:`);
  for (const line of describePlan(shrunk)) print(`    ${line}`);
  print(`    ${kind}: ${(await findIn(shrunk))?.text}`);
  print(`  replay: ${commandOf(plan.seed, values)} --steps ${shrunk.steps.map((step) => whole.steps.indexOf(step)).join(',')} --trace`);
}

/** @returns whether all seeds have passed. */
async function playSeeds(values: RunOptions): Promise<boolean> {
  const first = wholeNumber('first', values.seed ?? values.first, 0);
  const count = values.seed === undefined ? wholeNumber('seeds', values.seeds, 1) : 1;
  const kept = values.steps?.split(',').map((text) => wholeNumber('steps', text, 0));
  const shrinkPlays = wholeNumber('shrink', values.shrink, 0);
  const totals = { seeds: 0, failed: 0, messages: 0, faults: 0, events: 0, cpuMs: 0 };
  let splits = 0;
  const history = { merged: 0, compared: 0 };
  const damage = { done: 0, spared: 0 };
  const stored = { objects: 0, deleted: 0, evictions: 0, loads: 0 };
  for (let seed = first; seed < first + count && !(values['first-failure'] && totals.failed > 0); seed += 1) {
    const whole = planOf(seed, values);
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
      outcome.history.shares.messages +
      outcome.history.ledger.messages +
      outcome.history.rocketMq.messages;
    totals.faults += outcome.history.faults.length;
    totals.events += outcome.events;
    splits += outcome.history.splits;
    if (outcome.history.mergedEntries > 0) history.merged += 1;
    if (outcome.history.replays !== null) history.compared += 1;
    damage.done += outcome.history.damage.done;
    damage.spared += outcome.history.damage.spared;
    const { objects, evictions, loads } = outcome.history.store;
    stored.objects += objects.size;
    stored.deleted += [...objects.values()].filter(({ deletedMs }) => deletedMs !== null).length;
    stored.evictions += evictions.length;
    stored.loads += loads;
    const failures = failuresOf(outcome, values);
    if (failures.length === 0) continue;
    totals.failed += 1;
    report(seed, failures, outcome.history, values);
    if (totals.failed === 1 && shrinkPlays > 0 && !values.trace) await reportShrunk(whole, plan, failures[0], shrinkPlays, values);
  }
  if (values.tiers !== undefined)
    print(`${stored.objects} uploads, ${stored.deleted} deletions, ${stored.evictions} evictions, ${stored.loads} ranges read back`);
  if (values.damage) print(`${damage.done} files damaged; ${damage.spared} spared, because no node could have noticed the loss`);
  if (values.history) print(`${history.merged} seeds merged segments, ${history.compared} compared their replays`);
  if (values.splits) print(`${splits} splits`);
  const { seeds, failed, messages, faults, events, cpuMs } = totals;
  print(
    `${seeds} seeds, ${failed} failed; ${messages} messages, ${faults} faults, ${events} events; ${Math.round(cpuMs / seeds)} ms of CPU a seed`,
  );
  return failed === 0;
}

/** Splits the command line at each `--and`. */
function splitRuns(words: readonly string[]): string[][] {
  const at = words.indexOf('--and');
  return at < 0 ? [[...words]] : [words.slice(0, at), ...splitRuns(words.slice(at + 1))];
}

const runs = splitRuns(process.argv.slice(2)).map((words) => ({ words, values: readOptions(words) }));
if (runs.some(({ values }) => values.help)) process.stdout.write(HELP);
else
  for (const { words, values } of runs) {
    if (runs.length > 1) print(`== ${words.join(' ')}`);
    if (!(await playSeeds(values))) process.exitCode = 1;
  }

import * as z from 'zod';
import { BrokerError } from '../base/errors.js';
import { PRODUCT_VERSION } from '../base/version.js';
import { settingAt } from '../settings/changes.js';
import type { Problem } from '../settings/layers.js';
import { doubtsOfMachine } from '../settings/machine-doubts.js';
import { dataPathOf, type ExaminedSettings, examineSettings, type SettingsInput, settingsFileOf } from '../settings/parse.js';
import type { Settings } from '../settings/schema.js';
import { shownSetting } from '../settings/secrets.js';
import { EXIT } from './command-line.js';
import { askControl, RemoteError } from './control-client.js';
import { otherSettings } from './other-settings.js';
import type { CheckWorld } from './ports.js';
import { STATUS_REPORT, type StatusReport } from './status-page.js';

/*
  `robust-server check`: what is wrong with settings, and what they would change. It reads files and tables of the kernel, and asks the broker that runs
  on the same data directory; it starts, makes and changes nothing.
*/

/** A setting that would change. */
export interface WouldChange {
  readonly path: string;
  readonly before: unknown;
  readonly after: unknown;
  /** Why it needs a restart, in words that follow "it"; empty: a running server takes it over. */
  readonly why: string;
}

export interface CheckReport {
  readonly isGood: boolean;
  readonly problems: readonly Problem[];
  readonly warnings: readonly Problem[];
  /** Sentences about what was tried. */
  readonly notes: readonly string[];
  /** Null: it cannot be told. */
  readonly dataPath: string | null;
  /** Pid of the broker that has the data directory; null: none runs. */
  readonly running: number | null;
  /** In that broker. */
  readonly changes: readonly WouldChange[];
}

/** The running server's comparison of these settings with its own. */
interface Comparison {
  readonly changes: readonly WouldChange[];
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
}

const NO_DIFFERENCE: Comparison = { changes: [], problems: [], warnings: [] };

const COMPARED = z.object({
  changes: z.array(z.object({ path: z.string(), before: z.unknown(), after: z.unknown(), why: z.string() })),
  problems: z.array(z.string()).default([]),
});

const CLUSTER_STATUS = z.object({ voters: z.array(z.unknown()), learners: z.array(z.unknown()) });

const ANSWER_MS_MAX = 40_000;

/** @returns the exit code. */
export async function checkSettings(input: SettingsInput, output: 'table' | 'json', faultsOfWorld: CheckWorld): Promise<number> {
  const report = await reportOn(input, faultsOfWorld);
  process.stdout.write(output === 'json' ? `${JSON.stringify(report, null, 2)}\n` : textOf(report, settingsFileOf(input)));
  return report.isGood ? EXIT.ok : EXIT.failure;
}

export async function reportOn(input: SettingsInput, faultsOfWorld: CheckWorld): Promise<CheckReport> {
  const examined = examine(input);
  if (typeof examined === 'string')
    return {
      isGood: false,
      problems: [{ where: '', what: examined }],
      warnings: [],
      notes: [],
      dataPath: null,
      running: null,
      changes: [],
    };
  const { loaded, problems: wrong, exposure, whereOf } = examined;
  const problems = [...wrong];
  if (exposure !== null) problems.push({ where: '', what: new BrokerError('RMQ-1012', `(${exposure})`).line });
  const running = loaded === null ? null : await statusOf(loaded.settings.data_path);
  const warnings = loaded === null ? [] : [...loaded.warnings, ...doubtsOfMachine(loaded, running?.pid)];
  const notes: string[] = [];
  const needsJoinToken = loaded?.settings.metadata.token === '' && running !== null && (await hasOtherMembers(loaded.settings.data_path));
  const faults = loaded === null ? [] : await faultsOfWorld(loaded.settings, running?.pid ?? null, needsJoinToken);
  for (const [path, what, severity] of faults) {
    const isRepeated = (path.endsWith('.port') || path === 'metadata.token') && wrong.some((known) => known.what.startsWith(`${path}:`));
    if (severity === 'note') notes.push(what);
    else if (!isRepeated) (severity === undefined ? problems : warnings).push({ where: whereOf(path), what });
  }
  // The server refuses settings that are wrong as a whole: of those it takes nothing over.
  const isComparable = loaded !== null && running !== null && wrong.length === 0 && exposure === null;
  const compared = isComparable ? await compare(input, running, loaded.settings) : NO_DIFFERENCE;
  if (problems.length === 0) problems.push(...compared.problems.map((what) => ({ where: '', what })));
  warnings.push(...compared.warnings.map((what) => ({ where: '', what })));
  const { changes } = compared;
  const dataPath = loaded?.settings.data_path ?? null;
  return { isGood: problems.length === 0, problems, warnings, notes, dataPath, running: running?.pid ?? null, changes };
}

/** @returns a sentence if there is nothing to read. */
function examine(input: SettingsInput): ExaminedSettings | string {
  try {
    return examineSettings(input);
  } catch (error) {
    if (error instanceof BrokerError) return error.line;
    throw error;
  }
}

async function statusOf(dataPath: string): Promise<StatusReport | null> {
  const answer = await askControl(dataPath, { verb: 'status' }, ANSWER_MS_MAX);
  return answer === null ? null : STATUS_REPORT.parse(answer.body);
}

/** Returns false if the running server cannot tell, as while it starts. */
async function hasOtherMembers(dataPath: string): Promise<boolean> {
  try {
    const answer = await askControl(dataPath, { verb: 'ask', question: 'cluster-show', ask: {} }, ANSWER_MS_MAX);
    const { data } = CLUSTER_STATUS.safeParse(answer?.body);
    return data !== undefined && data.voters.length + data.learners.length > 1;
  } catch (error) {
    if (error instanceof RemoteError) return false;
    throw error;
  }
}

async function compare(input: SettingsInput, running: StatusReport, settings: Settings): Promise<Comparison> {
  const isSameVersion = running.version === PRODUCT_VERSION;
  let warnings: string[] = [];
  try {
    const answer = await askControl(dataPathOf(input), { verb: 'compare', other: otherSettings(input) }, ANSWER_MS_MAX);
    if (answer === null) return NO_DIFFERENCE;
    const { changes, problems } = COMPARED.parse(answer.body);
    return { changes, problems: isSameVersion ? problems : [], warnings };
  } catch (error) {
    if (!(error instanceof RemoteError)) throw error;
    // The running server has its own environment and user, and an older one does not know all settings.
    if (error.code !== 'RMQ-1015') warnings = [`the running server cannot reload these settings: ${error.message}`];
  }
  const why = isSameVersion ? 'cannot be reloaded' : 'needs the restart that upgrades the running server';
  const changes = Object.entries(running.settings).flatMap(([path, { value: before }]): WouldChange[] => {
    const after = shownSetting(path, settingAt(settings, path));
    return JSON.stringify(before) === JSON.stringify(after) ? [] : [{ path, before, after, why }];
  });
  return { changes, problems: [], warnings };
}

function textOf({ problems, warnings, notes, dataPath, running, changes }: CheckReport, configPath: string | null): string {
  const name = configPath ?? 'settings';
  const list = (found: readonly Problem[]): string[] => found.map(({ where, what }) => `  ${where === '' ? '' : `${where}: `}${what}`);
  const changed = (isHot: boolean): string[] =>
    changes
      .filter(({ why }) => (why === '') === isHot)
      .map(({ path, before, after, why }) => `  ${path}: ${shown(before)} -> ${shown(after)}${why === '' ? '' : ` (it ${why})`}`);
  const sections: readonly (readonly [string, readonly string[]])[] = [
    [`${name}: ${problems.length === 1 ? '1 problem' : `${problems.length} problems`}`, list(problems)],
    ['Warnings:', list(warnings)],
    [`\`reload\` would apply these changes to the running server (pid ${running}):`, changed(true)],
    [`These changes need a restart of the running server (pid ${running}):`, changed(false)],
  ];
  const lines = sections.flatMap(([title, below]) => (below.length === 0 ? [] : [title, ...below]));
  if (problems.length === 0) lines.unshift(`${name}: OK`);
  lines.push(...notes);
  if (running === null && dataPath !== null) lines.push(`No server is running on ${dataPath}.`);
  if (running !== null && changes.length === 0 && problems.length === 0)
    lines.push(`The running server (pid ${running}) already has these settings.`);
  return `${lines.join('\n')}\n`;
}

function shown(value: unknown): string {
  const text = JSON.stringify(value) ?? 'nothing';
  return text.length <= 100 ? text : `${text.slice(0, 100)}...`;
}

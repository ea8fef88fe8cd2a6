import { SETTING_LIST } from '../../../admin/questions/node.js';
import { BrokerError } from '../../../base/errors.js';
import { EXIT } from '../../command-line.js';
import { counted, json, printable } from '../columns.js';
import type { RunCall, TenantFlag } from '../verb.js';
import { runSteps, type Step, stepsOf } from './changes.js';
import type { Finding, ImportPlan, Outcome } from './plan.js';
import { checkWritable, settingsStep } from './settings-file.js';

export interface ImportFlags extends TenantFlag {
  readonly dryRun?: boolean;
  readonly allowWider?: boolean;
  readonly replace?: boolean;
  readonly settings?: string;
}

export interface ImportReport {
  readonly result: 'dry-run' | 'refused' | 'imported';
  /** The flags without which the import is refused. */
  readonly needs: readonly string[];
  readonly users: number;
  readonly rules: number;
  readonly bans: number;
  /** Objects to write or delete, including the settings file. Null in a dry run without a broker. */
  readonly changes: number | null;
  readonly settingsFile: string | null;
  readonly findings: readonly Finding[];
}

const HEADINGS: readonly (readonly [Outcome, string])[] = [
  ['maps', 'Maps'],
  ['differs', 'Differs'],
  ['lost', 'Lost'],
  ['wider', 'Wider access than before'],
  ['conflict', 'Conflicts'],
];

export async function runImport(call: RunCall, plan: ImportPlan, flags: ImportFlags): Promise<number> {
  const { dryRun = false, allowWider = false, replace = false, settings: settingsFile = null } = flags;
  const fileStep = settingsFile === null ? [] : settingsStep(plan, settingsFile, await dataPathOf(call), replace);
  const brokerSteps = await stepsOf(call, plan, replace).catch((error: unknown) => {
    if (dryRun && error instanceof BrokerError && error.code === 'RMQ-1009') return null;
    throw error;
  });
  // The settings open the listeners, so they are written only when all rules are in place.
  const steps: Step[] = [...(brokerSteps ?? []), fileStep];
  const needs = [...(plan.has('wider') && !allowWider ? ['--allow-wider'] : []), ...(plan.has('conflict') ? ['--replace'] : [])];
  const result = dryRun ? 'dry-run' : needs.length > 0 ? 'refused' : 'imported';
  if (result === 'imported') {
    if (settingsFile !== null && fileStep.length > 0) checkWritable(settingsFile);
    await runSteps(call, steps).catch((error: unknown) => {
      call.terminal.err('The import stopped before its end. Running it again continues it.\n');
      throw error;
    });
  }
  const report: ImportReport = {
    result,
    needs,
    users: plan.users.size,
    rules: plan.rules.size,
    bans: plan.bans.size,
    changes: brokerSteps === null ? null : steps.flat().length,
    settingsFile,
    findings: plan.findings,
  };
  await call.terminal.out(call.form === 'json' ? json(report) : `${findingsText(report)}${summaryText(report)}\n`);
  return result === 'refused' ? EXIT.failure : EXIT.ok;
}

/** Only a dry run lists what maps, which is a line for each user and rule. */
function findingsText({ findings, result }: ImportReport): string {
  return HEADINGS.map(([outcome, heading]) => {
    if (outcome === 'maps' && result !== 'dry-run') return '';
    const lines = findings.filter((one) => one.outcome === outcome).map(({ where, text }) => `  ${printable(`${where}: ${text}`)}\n`);
    return lines.length === 0 ? '' : `${heading} (${lines.length})\n${lines.join('')}\n`;
  }).join('');
}

function summaryText({ result, needs, users, rules, bans, changes, settingsFile }: ImportReport): string {
  const contents = `${counted(users, 'user')}, ${counted(rules, 'rule')} and ${counted(bans, 'ban')}`;
  const advice = needs.length === 0 ? '' : ` To import, remove the causes above or accept them with ${needs.join(' and ')}.`;
  if (result === 'refused') return `Nothing was imported.${advice}`;
  const effect = changes === null ? 'no broker is running, so conflicts with it were not checked' : counted(changes, 'change');
  if (result === 'dry-run') return `Dry run: found ${contents} (${effect}). Nothing was changed.${advice}`;
  const imported = `Imported ${contents} (${effect}).`;
  if (settingsFile === null) return imported;
  return `${imported}\nListeners, the refusal of anonymous clients, limits and bridges take effect when you restart the broker with ${printable(settingsFile)}.`;
}

async function dataPathOf({ node }: RunCall): Promise<string> {
  if (node.remote === null) return node.dataPath;
  const { items } = await node.put(SETTING_LIST, { after: '', limit: 1, match: 'data_path', isChanged: false });
  return String(items[0].value);
}

import { STATE_ENTRIES_MAX, STATE_READ, tooManyEntries } from '../../../admin/questions/state.js';
import type { StateEntry } from '../../../admin/questions/state-forms.js';
import { BrokerError } from '../../../base/errors.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import { EXIT } from '../../command-line.js';
import { counted, json } from '../columns.js';
import { ProgressLine } from '../progress-line.js';
import { confirm } from '../terminal.js';
import type { RunCall } from '../verb.js';
import { type Change, checkDeletions, deletionsOf, type Entries, writesOf } from './changes.js';
import { areEqual, byKey, KINDS, keyOf, titleOf } from './entries.js';
import { fileTextOf } from './file-text.js';
import { withUsualSchemaAction } from './normal-form.js';
import { changeRow, linesText, outcomesOf, outcomesText, planText } from './plan-text.js';
import { stopIfInterrupted } from './requests.js';
import { resolveSecrets } from './secrets.js';
import { openSourceFile } from './source-file.js';
import { StateFile } from './state-file.js';
import { rehearse, runSteps, type Step, stepsOf } from './steps.js';
import { isTemporaryQueue } from './temporary-entries.js';
import { routingWarningsOf, warningsOf } from './warnings.js';

/** The lower codes mean the same for all commands. */
const EXIT_DIFFERENT = 4;

interface Plan {
  readonly file: StateFile;
  readonly current: Entries;
  readonly changes: readonly Change[];
  readonly steps: readonly Step[];
  readonly warnings: readonly string[];
  /** Whether the warnings need a confirmation. */
  readonly isRisky: boolean;
  readonly notes: readonly string[];
}

async function readEntries(call: RunCall, tenant: string): Promise<readonly StateEntry[]> {
  const progress = new ProgressLine(call.terminal);
  const first = await call.node.put(STATE_READ, { tenant, page: '' });
  const entries = [...first.entries];
  try {
    for (let page = first.nextPage; page !== undefined;) {
      stopIfInterrupted(call);
      const read = await call.node.put(STATE_READ, { tenant, page });
      if (entries.push(...read.entries) > STATE_ENTRIES_MAX) throw tooManyEntries();
      progress.show(`read ${counted(entries.length, 'object')}`);
      page = read.nextPage;
    }
  } finally {
    progress.clear();
  }
  if (entries.every(({ kind }) => KINDS.includes(kind))) return entries.map(withUsualSchemaAction);
  throw new BrokerError('RMQ-1015', '(the state has entries of an unknown kind)', {
    cure: 'Use the robust-ctl that has the same version as the server',
  });
}

async function readCurrent(call: RunCall, file: StateFile): Promise<Entries> {
  const parts: (readonly StateEntry[])[] = [];
  // New tenants copy a stream of the default tenant.
  for (const tenant of file.isPartial ? new Set([DEFAULT_TENANT, ...file.entries.map((entry) => entry.tenant)]) : [''])
    parts.push(await readEntries(call, tenant));
  return byKey(parts.flat());
}

/** Changes nothing. @throws BrokerError RMQ-1036 if the file is invalid, or the broker would refuse a part of it. */
async function planOf(call: RunCall, path: string, shouldPrune: boolean): Promise<Plan> {
  const file = new StateFile(await openSourceFile(path));
  const current = await readCurrent(call, file);
  const secrets = await resolveSecrets(call, file, current);
  const deletions = deletionsOf(file, current);
  if (shouldPrune) checkDeletions(file, current, deletions);
  const changes = [...writesOf(file, current, secrets), ...(shouldPrune ? deletions : [])];
  const steps = stepsOf(changes, current);
  await rehearse(call, file, steps);
  file.source.stopIfInvalid();

  const notes: string[] = [];
  const unset = [...secrets.values()].flatMap(({ references, values }) =>
    [...references].flatMap(([key, reference]) => ('env' in reference && !values.has(key) ? [reference.env] : [])),
  );
  if (unset.length > 0) notes.push(`Keeping ${counted(unset.length, 'stored secret')} whose variable is not set, such as ${unset[0]}.`);
  if (!shouldPrune && deletions.length > 0)
    notes.push(`Keeping ${counted(deletions.length, 'object')} that the file lacks; \`state diff --prune\` shows which.`);
  const temporary = changes.find(({ action, entry }) => action === 'create' && isTemporaryQueue(entry));
  if (temporary !== undefined)
    notes.push(`The ${titleOf(temporary.entry)} is transient and auto-delete, so it collects messages until a consumer has come and gone.`);
  const risks = warningsOf(changes, current);
  const routing = routingWarningsOf(changes, current);
  // A file without priorities that earlier versions applied unattended must not begin to ask because of its routing.
  const isRisky =
    risks.length > 0 ||
    (routing.length > 0 && changes.some(({ entry, fields }) => entry.kind === 'streams' && fields.includes('priority')));
  return { file, current, changes, steps, warnings: [...risks, ...routing], isRisky, notes };
}

export async function exportState(call: RunCall, tenant: string | undefined): Promise<number> {
  const entries = await readEntries(call, tenant ?? '');
  if (entries.length === 0)
    throw new BrokerError('RMQ-1023', `(tenant "${tenant}")`, { cure: '`robust-ctl tenant list` shows what exists' });
  await call.terminal.out(fileTextOf(entries, tenant !== undefined, call.form === 'json'));
  const leftOut = entries.filter(({ isFromSettings }) => isFromSettings).length;
  if (leftOut > 0) call.terminal.err(`Left out ${counted(leftOut, 'object')} that the broker's settings file defines.\n`);
  return EXIT.ok;
}

export async function diffState(call: RunCall, path: string, shouldPrune: boolean): Promise<number> {
  const { changes, warnings, notes } = await planOf(call, path, shouldPrune);
  await call.terminal.out(call.form === 'json' ? json({ changes: changes.map(changeRow), warnings, notes }) : planText(changes, warnings));
  call.terminal.err(linesText(notes));
  return changes.length === 0 ? EXIT.ok : EXIT_DIFFERENT;
}

export async function applyState(call: RunCall, path: string, shouldPrune: boolean, isConfirmed: boolean): Promise<number> {
  const { terminal, form } = call;
  const plan = await planOf(call, path, shouldPrune);
  const { changes, steps, warnings, notes } = plan;
  if (form === 'json') terminal.err(planText(changes, warnings));
  else await terminal.out(planText(changes, warnings));
  terminal.err(linesText(notes));
  if (!isConfirmed && (plan.isRisky || changes.some(({ action }) => action === 'delete'))) {
    await confirm(terminal, false, 'Apply these changes?');
    await checkUnchanged(call, plan);
  }
  const failure = await runSteps(call, steps);
  const outcomes = failure && outcomesOf(steps, failure);
  if (form === 'json') {
    const rows = changes.map((change) => ({ ...changeRow(change), outcome: outcomes === null ? 'applied' : outcomes.get(change) }));
    await terminal.out(json({ changes: rows, warnings, notes }));
  } else if (failure === null && changes.length > 0) await terminal.out(`Applied ${counted(changes.length, 'change')}.\n`);
  if (failure === null || outcomes === null) return EXIT.ok;
  const { entry } = steps[failure.refused].change;
  const line = plan.file.lineOf(entry);
  const place = `${titleOf(entry)}${line === 0 ? '' : ` (line ${line})`}`;
  terminal.err(outcomesText(outcomes) + linesText([`Stopped at the ${place}. Applying the file again makes only the remaining changes.`]));
  throw failure.error;
}

/** A person may take long to answer, and has agreed only to what was shown. */
async function checkUnchanged(call: RunCall, { file, current, changes }: Plan): Promise<void> {
  const now = await readCurrent(call, file);
  const stale = changes.find(({ entry }) => !areEqual(current.get(keyOf(entry))?.value, now.get(keyOf(entry))?.value));
  if (stale !== undefined)
    throw new BrokerError('RMQ-1030', `(the ${titleOf(stale.entry)} has changed meanwhile; nothing was applied)`, {
      cure: 'Run the command again',
    });
}

import { printable } from '../columns.js';
import type { Change } from './changes.js';
import { titleOf } from './entries.js';
import { shownField } from './file-text.js';
import { pathOfSecret } from './secrets.js';
import type { Failure, Step } from './steps.js';

const SIGNS = { create: '+', update: '~', delete: '-' } as const;
const OUTCOME_HEADINGS = {
  applied: 'Applied:',
  incomplete: 'Failed or unfinished, so a part may have been applied:',
  'not-applied': 'Not applied:',
} as const;

export type Outcome = keyof typeof OUTCOME_HEADINGS;

interface FieldChange {
  readonly field: string;
  readonly from?: unknown;
  readonly to: unknown;
}

/** A secret appears only as its reference. */
function fieldChangesOf({ entry, before, fields, secrets }: Change): FieldChange[] {
  return [
    ...fields.map((field) => ({ field, ...(before && { from: shownField(before, field) ?? null }), to: shownField(entry, field) ?? null })),
    ...[...secrets.changed].map((key) => ({ field: pathOfSecret(entry, key).join('.'), to: secrets.references.get(key) ?? null })),
  ];
}

export function changeRow(change: Change): object {
  const { kind, tenant, name, version } = change.entry;
  return { action: change.action, kind, tenant, name, version, title: titleOf(change.entry), fields: fieldChangesOf(change) };
}

function headingOf({ action, entry }: Change): string {
  return `${SIGNS[action]} ${titleOf(entry)}`;
}

export function linesText(lines: readonly string[]): string {
  return lines.map((line) => `${printable(line)}\n`).join('');
}

export function planText(changes: readonly Change[], warnings: readonly string[]): string {
  if (changes.length === 0) return 'No changes.\n';
  const shown = (value: unknown): string => (value === null ? '(none)' : JSON.stringify(value));
  const counts = Object.keys(SIGNS).map((action) => `${changes.filter((change) => change.action === action).length} to ${action}`);
  return linesText([
    ...changes.flatMap((change) => [
      headingOf(change),
      ...fieldChangesOf(change).map(({ field, from, to }) => `    ${field}: ${from === undefined ? '' : `${shown(from)} -> `}${shown(to)}`),
    ]),
    '',
    ...warnings.map((warning) => `Warning: ${warning}.`),
    `${counts.join(', ')}.`,
  ]);
}

/** A deletion without steps of its own goes with that of its tenant or user, and has no outcome. */
export function outcomesOf(steps: readonly Step[], { failed, unsent }: Failure): Map<Change, Outcome> {
  const outcomes = new Map<Change, Outcome>();
  for (const [index, { change }] of steps.entries()) {
    const outcome = index < failed ? 'applied' : index < unsent ? 'incomplete' : 'not-applied';
    outcomes.set(change, (outcomes.get(change) ?? outcome) === outcome ? outcome : 'incomplete');
  }
  return outcomes;
}

export function outcomesText(outcomes: ReadonlyMap<Change, Outcome>): string {
  return linesText(
    Object.entries(OUTCOME_HEADINGS).flatMap(([wanted, heading]) => {
      const rows = [...outcomes].filter(([, outcome]) => outcome === wanted).map(([change]) => `  ${headingOf(change)}`);
      return rows.length === 0 ? [`${heading} nothing`] : [heading, ...rows];
    }),
  );
}

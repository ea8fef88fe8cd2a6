import type { Ban } from '../../../../admin/questions/mqtt-access.js';
import { counted } from '../../columns.js';
import type { ImportPlan } from '../plan.js';
import { globOfExpression } from './expressions.js';
import type { Row } from './mnesia-backup.js';
import { fieldsOf, type Term, textOfTerm } from './terms.js';

/** The end of the year 9999. A ban that lasts longer is permanent. */
const UNTIL_SECONDS_MAX = 253_402_300_799;

/** A row is {Kind, Value}, author, reason, start and end. The times are in seconds, and the end may be `infinity`. */
export function planBans(plan: ImportPlan, table: string, rows: readonly Row[], nowMs: number): void {
  let expired = 0;
  for (const [who, by, reason, , until] of rows) {
    if (typeof until === 'number' && until * 1000 <= nowMs) {
      expired += 1;
      continue;
    }
    const subject = subjectOf(who);
    if (typeof subject === 'string') plan.note('wider', table, `a ban is left out: ${subject}`);
    else {
      const untilMs = typeof until === 'number' && until <= UNTIL_SECONDS_MAX ? until * 1000 : 0;
      plan.addBan(table, { ...subject, untilMs, by: remarkOf(by, 255), reason: remarkOf(reason, 1024) });
    }
  }
  if (expired > 0) plan.note('maps', table, `skipped ${counted(expired, 'expired ban')}`);
}

function remarkOf(term: Term | undefined, lengthMax: number): string {
  return (textOfTerm(term) ?? '')
    .replace(/\p{Cc}/gu, ' ')
    .trim()
    .slice(0, lengthMax);
}

/** Returns the reason if the ban cannot be expressed. */
function subjectOf(who: Term | undefined): Pick<Ban, 'kind' | 'value'> | string {
  const [kind, value] = fieldsOf(who);
  switch (kind) {
    case 'clientid':
    case 'username':
      return { kind: kind === 'clientid' ? 'client' : 'user', value: textOfTerm(value) ?? '' };
    case 'peerhost':
      return { kind: 'address', value: addressOf(value) };
    case 'peerhost_net': {
      const [first, , bits] = fieldsOf(value);
      return { kind: 'address', value: `${addressOf(first)}/${bits}` };
    }
    case 'clientid_re':
    case 'username_re': {
      // Older versions store {Compiled, Source}.
      const expression = textOfTerm(fieldsOf(value)[1] ?? value);
      const glob = expression === null ? null : globOfExpression(expression);
      if (glob === null) return `${kind} "${expression}" cannot be written with * and ?`;
      return { kind: kind === 'clientid_re' ? 'client-pattern' : 'user-pattern', value: glob };
    }
    default:
      return `the kind "${textOfTerm(kind)}" is unknown`;
  }
}

function addressOf(term: Term | undefined): string {
  const parts = fieldsOf(term).map(Number);
  return parts.length === 4 ? parts.join('.') : parts.map((part) => part.toString(16)).join(':');
}

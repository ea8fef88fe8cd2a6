import type { AuditEntry } from './audit-entries.js';

/* The action of an audit record in words, as the dashboard shows it and a search finds it. */

const SIGN_INS: readonly string[] = ['operator.signed-in', 'operator.refused'];
/** Events that report a completed action, by the last part of their name. */
const EVENT_VERBS: ReadonlyMap<string, string> = new Map([
  ['written', 'save'],
  ['deleted', 'delete'],
  ['started', 'start'],
  ['stopped', 'stop'],
  ['resumed', 'resume'],
  ['reloaded', 'reload'],
]);
const NOUNS: ReadonlyMap<string, string> = new Map([
  ['acl-rule', 'access rule'],
  ['group', 'consumer group'],
  ['retained', 'retained message'],
]);

export interface AuditWords {
  /** `save access rule` */
  readonly action: string;
  /** `done`, or `refused: wrong password` */
  readonly result: string;
}

/** @param isRequest the record is that of a request, whose name ends with its verb, as in `acl-rule-put`. */
export function wordsOfEntry(event: string, { what, outcome }: Pick<AuditEntry, 'what' | 'outcome'>, isRequest: boolean): AuditWords {
  const result = outcome === 'signed-in' || EVENT_VERBS.has(outcome) ? 'done' : outcome;
  if (SIGN_INS.includes(event)) return { action: 'sign in', result };
  const words = what.split('-');
  const verb = (isRequest ? words.pop() : EVENT_VERBS.get(outcome)) ?? '';
  const noun = NOUNS.get(words.join('-')) ?? words.join(' ');
  return { action: `${verb === 'put' ? 'save' : verb} ${noun}`.trim(), result };
}

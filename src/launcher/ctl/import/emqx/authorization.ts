import { basename, join } from 'node:path';
import { inputError, readText } from '../input-files.js';
import { BOTH_ACTIONS, EVERY_CLIENT, FIRST_ORDER, type ImportPlan } from '../plan.js';
import { parseAclConf } from './acl-conf.js';
import { enabledAt, type Hocon, textAt } from './hocon.js';
import type { Row } from './mnesia-backup.js';
import { translateRule } from './rule.js';
import { fieldsOf, listOf, type Term, textOfTerm } from './terms.js';

/* EMQX asks its sources in order, and the first matching rule decides. If none matches, `no_match` does. */

export interface AuthorizationInput {
  readonly config: Hocon;
  readonly etcPath: string | null;
  readonly majorVersion: number;
  /** The table emqx_acl, or null if the export lacks it. */
  readonly rows: readonly Row[] | null;
}

interface SourceRule {
  readonly where: string;
  readonly term: Term;
  /** The position within the source. Rules that cannot concern the same client share positions. */
  readonly rank: number;
}

const WHERE = 'authorization';
const DEFAULT_SOURCES: readonly Hocon[] = [new Map([['type', 'file']])];

export function planAuthorization(plan: ImportPlan, input: AuthorizationInput): void {
  const sources = enabledAt(input.config, 'authorization.sources') ?? DEFAULT_SOURCES;
  const drafts = [];
  let nextOrder = FIRST_ORDER;
  for (const source of sources) {
    const firstOrder = nextOrder;
    for (const { where, term, rank } of rulesOf(plan, source, input)) {
      for (const rule of translateRule(plan, where, firstOrder + rank, term)) drafts.push({ where, rule });
      nextOrder = Math.max(nextOrder, firstOrder + rank + 1);
    }
  }
  if (input.rows?.length && !sources.some((source) => textAt(source, 'type') === 'built_in_database'))
    plan.note(
      input.etcPath === null ? 'wider' : 'lost',
      'emqx_acl',
      'no enabled source uses these rules; if emqx.conf has one, pass --etc',
    );
  // The filter # does not match topics that begin with $, but a denial of everything must hold against a later rule that allows them.
  const systemFilters = new Set(drafts.flatMap(({ rule }) => (/^\$(?!\{)/.test(rule.filter) ? [`${rule.filter.split('/')[0]}/#`] : [])));
  for (const { where, rule } of drafts) {
    plan.addRule(where, rule);
    if (rule.permission === 'deny' && rule.filter === '#') for (const filter of systemFilters) plan.addRule(where, { ...rule, filter });
  }
  if (allowsTheRest(plan, input))
    plan.addRule('no_match', { order: nextOrder, permission: 'allow', principal: EVERY_CLIENT, actions: BOTH_ACTIONS, filter: '#' });
  else plan.denyTheRest('no_match');
  plan.note('differs', WHERE, 'a wildcard subscription that is allowed only in part is accepted, and delivers exactly the allowed topics');
  plan.note('differs', WHERE, 'topics that begin with $ need a rule that names them, before any rule that denies #');
}

function allowsTheRest(plan: ImportPlan, { config, etcPath, majorVersion }: AuthorizationInput): boolean {
  const written = textAt(config, 'authorization.no_match');
  if (written !== undefined && written !== 'allow' && written !== 'deny') throw inputError(WHERE, 'no_match must be allow or deny');
  if (written !== undefined) return written === 'allow';
  if (etcPath === null) plan.note('differs', WHERE, 'no_match is not in the export and is taken as deny; --etc finds the real value');
  return etcPath !== null && majorVersion < 6; // The default changed in EMQX 6.
}

function rulesOf(plan: ImportPlan, source: Hocon, { etcPath, rows }: AuthorizationInput): SourceRule[] {
  const type = textAt(source, 'type');
  if (textAt(source, 'precondition')) plan.note('wider', WHERE, `the precondition of the source "${type}" is not checked`);
  if (type === 'built_in_database') {
    if (rows === null) throw inputError(WHERE, 'the export lacks the table emqx_acl', 'Export all tables');
    return databaseRules(rows);
  }
  if (type !== 'file') {
    plan.note('wider', WHERE, `the source "${type}" is not imported: what it allowed is lost, and later rules may allow what it denied`);
    return [];
  }
  const name = basename(textAt(source, 'path') ?? 'acl.conf');
  const text = textAt(source, 'rules') ?? (etcPath === null ? null : readText(join(etcPath, name)));
  if (text === null) throw inputError(WHERE, `the export does not contain ${name}`, "Name EMQX's configuration directory with --etc");
  if (!/^(?:\$\{EMQX_ETC_DIR\}\/|$)/.test(textAt(source, 'path') ?? '') && textAt(source, 'rules') === undefined)
    plan.note('differs', WHERE, `${textAt(source, 'path')} is read from ${etcPath}; make sure that it is the same file`);
  return parseAclConf(text, name).map((rule, rank) => ({ ...rule, rank }));
}

/** The key of a row is {2, ClientId}, {1, UserName} or 0 for all clients, and EMQX looks them up in that order. */
function databaseRules(rows: readonly Row[]): SourceRule[] {
  // Stages are at least 1,000 apart, so that a new rule for one client does not renumber the rules of all others.
  const stageLength = rows.reduce((longest, [, rules]) => Math.max(longest, listOf(rules)?.length ?? 0), 1000);
  return rows.flatMap(([key, rules]) => {
    const [code = key, name = ''] = fieldsOf(key);
    const list = listOf(rules);
    if ((code !== 0 && code !== 1 && code !== 2) || list === null) throw inputError('emqx_acl', 'a row has an unknown format');
    const kind = code === 1 ? 'user' : 'client';
    const owner: Term = code === 0 ? 'all' : { tuple: [kind, name] };
    return list.map((rule, index) => {
      // Older versions store no condition in a rule.
      const fields = fieldsOf(rule);
      const [permission = '', who = '', action = '', topic = ''] = fields.length === 3 ? fields.toSpliced(1, 0, 'all') : fields;
      return {
        where: `emqx_acl, rule ${index + 1} of ${code === 0 ? 'all clients' : `${kind} "${textOfTerm(name)}"`}`,
        term: { tuple: [permission, { tuple: ['and', [owner, who]] }, action, [topic]] },
        rank: (2 - code) * stageLength + index,
      };
    });
  });
}

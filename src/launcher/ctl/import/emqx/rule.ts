import { ANONYMOUS_PRINCIPAL } from '../../../../base/access-actions.js';
import { matchesGlob } from '../../../../base/glob.js';
import { inputError } from '../input-files.js';
import { BOTH_ACTIONS, EVERY_CLIENT, type ImportPlan, type Principal, type RuleDraft } from '../plan.js';
import { globOfExpression } from './expressions.js';
import { fieldsOf, listOf, type Term, textOfTerm } from './terms.js';

/* Translates one rule of EMQX: {Permission, Who, Action, Topics}, or {Permission, Who} for all actions and topics. */

interface Context {
  readonly plan: ImportPlan;
  readonly where: string;
  readonly permission: 'allow' | 'deny';
}

type Action = Pick<RuleDraft, 'actions' | 'qos' | 'retain'>;

export function translateRule(plan: ImportPlan, where: string, order: number, term: Term): RuleDraft[] {
  const fields = fieldsOf(term);
  const [permission, who, action = 'all', topics = 'all'] = fields;
  const list = topics === 'all' ? ['#'] : listOf(topics);
  if ((permission !== 'allow' && permission !== 'deny') || (fields.length !== 2 && fields.length !== 4) || list === null)
    throw inputError(where, 'a rule must be {allow or deny, Who, Action, [Topic, ...]} or {allow or deny, all}');
  const context: Context = { plan, where, permission };
  const limits = actionOf(where, action);
  if (limits === null) return [];
  const principals = principalsOf(context, who);
  return list.flatMap((topic) => {
    const target = targetOf(context, topic, limits);
    return target === null ? [] : principals.map((principal) => ({ ...target, order, permission, principal }));
  });
}

function drop({ plan, where, permission }: Context, reason: string): [] {
  plan.dropRule(where, permission, reason);
  return [];
}

/** Returns null for an empty list of QoS levels, which matches nothing in EMQX. */
function actionOf(where: string, term: Term): Action | null {
  const [name = term, options] = fieldsOf(term);
  if (name !== 'all' && name !== 'publish' && name !== 'subscribe') throw inputError(where, 'the action must be publish, subscribe or all');
  // In a property list, a bare atom stands for {Atom, true}.
  const pairs = (listOf(options) ?? []).map((option) => (typeof option === 'string' ? [option, 'true'] : fieldsOf(option)));
  const given = pairs.filter(([key]) => key === 'qos');
  const levels: readonly Term[] = given.length === 0 ? [0, 1, 2] : given.flatMap(([, value = '']) => listOf(value) ?? [value]);
  const retain = pairs.find(([key]) => key === 'retain')?.[1] ?? 'all';
  const isValid =
    levels.every((level): boolean => level === 0 || level === 1 || level === 2) && ['all', 'true', 'false'].includes(String(retain));
  if (!isValid || (options !== undefined && listOf(options) === null))
    throw inputError(where, 'the options of an action must be a list such as [{qos, [0, 1]}, {retain, false}]');
  const qos = [0, 1, 2].filter((level) => levels.includes(level));
  if (qos.length === 0) return null;
  return {
    actions: name === 'all' ? BOTH_ACTIONS : [name],
    qos: qos.length === 3 ? [] : qos,
    retain: retain === 'all' || name === 'subscribe' ? 'any' : retain === 'true' ? 'retained' : 'plain',
  };
}

/** Returns principals of which a client must match any one. */
function principalsOf(context: Context, who: Term | undefined): Principal[] {
  if (who === 'all') return [EVERY_CLIENT];
  const [kind, value] = fieldsOf(who);
  const parts = listOf(value);
  if (kind === 'user' || kind === 'username') return namesOf(context, 'user', value);
  if (kind === 'client' || kind === 'clientid') return namesOf(context, 'client', value);
  if (kind === 'ipaddr') return [{ kind: 'address', value: textOfTerm(value) ?? '' }];
  if (kind === 'ipaddrs' && parts !== null) return parts.map((part) => ({ kind: 'address', value: textOfTerm(part) ?? '' }));
  if (kind === 'or' && parts !== null) return parts.flatMap((part) => principalsOf(context, part));
  if (kind === 'and' && parts !== null) {
    const conditions = parts.filter((part) => part !== 'all');
    if (conditions.length <= 1) return principalsOf(context, conditions.at(0) ?? 'all');
    return drop(context, 'it combines several conditions, but a rule has only one user, client or address');
  }
  return drop(context, `the condition "${textOfTerm(kind ?? who)}" has no equivalent`);
}

function namesOf(context: Context, kind: 'user' | 'client', term: Term | undefined): Principal[] {
  const exactly = (value: string): Principal[] =>
    value === ANONYMOUS_PRINCIPAL ? drop(context, `the name ${value} is reserved`) : [{ kind, value }];
  const [marker, source] = fieldsOf(term);
  if (marker !== 're') return exactly(textOfTerm(term) ?? '');
  const expression = textOfTerm(source);
  const glob = expression === null ? null : globOfExpression(expression);
  if (glob !== null && !/[*?]/.test(glob)) return exactly(glob);
  if (glob === null || kind === 'client') return drop(context, `a rule cannot select a ${kind} by the expression "${expression}"`);
  const { plan, where, permission } = context;
  plan.note(
    permission === 'allow' ? 'differs' : 'wider',
    where,
    `the rule for "${expression}" covers the imported users, but no other users`,
  );
  // EMQX matches bytes, so a dot is one byte of a name.
  const bytes = (text: string): string => Buffer.from(text).toString('latin1');
  return [...plan.users.keys()].filter((name) => matchesGlob(bytes(glob), bytes(name))).flatMap(exactly);
}

function targetOf(context: Context, topic: Term, action: Action): (Action & { readonly filter: string }) | null {
  const { plan, where, permission } = context;
  const [marker, literal] = fieldsOf(topic);
  const text = marker === 'eq' ? `eq ${textOfTerm(literal) ?? ''}` : (textOfTerm(topic) ?? '');
  const isLiteral = text.startsWith('eq ');
  const filter = isLiteral ? text.slice(3) : text;
  if ((isLiteral ? /\$\{/ : /\$\{(?!(?:clientid|username)\})/).test(filter)) {
    drop(context, `the placeholder in "${text}" has no equivalent`);
    return null;
  }
  if (/^\$(?:delayed|share|queue|exclusive)\//.test(filter)) {
    drop(context, `rules apply to the topic behind the prefix of "${filter}"`);
    return null;
  }
  if (!isLiteral || !/[+#]/.test(filter)) return { ...action, filter };
  // EMQX compares such a filter with the text of a subscription, while rules here decide about the topics that it matches.
  if (!action.actions.includes('subscribe')) return null;
  if (permission === 'deny') {
    plan.note(
      'wider',
      where,
      `a subscription to exactly "${filter}" is no longer refused; it delivers the topics that the client may read`,
    );
    return null;
  }
  plan.note('differs', where, `the right to subscribe to exactly "${filter}" now includes narrower filters`);
  return { ...action, actions: ['subscribe'], retain: 'any', filter };
}

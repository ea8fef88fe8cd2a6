import { ANONYMOUS_PRINCIPAL, type TopicAction } from '../../../../base/access-actions.js';
import { isTopicFilter } from '../../../../settings/topic-filters.js';
import { inputError } from '../input-files.js';
import { BOTH_ACTIONS, EVERY_CLIENT, FIRST_ORDER, type ImportPlan, type Principal } from '../plan.js';
import { type ConfigFiles, type Line, refuseFalseSpace, splitWord } from './config-files.js';

/*
  Mosquitto checks the `topic` lines of the client's user and then the `pattern` lines, in each list the denials first. So a user's own
  allowance beats a denying pattern. `topic` lines before the first `user` line are for anonymous clients only.

  Each stage below has two orders: one for its denying rules, and the next for its allowing rules.
*/

const OWN_TOPICS = FIRST_ORDER;
/** Patterns that are written out for a name which a placeholder treats differently from Mosquitto. */
const OWN_PATTERNS = FIRST_ORDER + 2;
const PATTERNS = FIRST_ORDER + 4;

interface Entry {
  readonly where: string;
  readonly permission: 'allow' | 'deny';
  readonly actions: readonly TopicAction[];
  readonly filter: string;
}

/** On how many listeners the user name replaces the client identifier (`use_username_as_clientid`). */
export type NameAsClientId = 'none' | 'some' | 'all';

const ACTIONS: ReadonlyMap<string, readonly TopicAction[]> = new Map([
  ['read', ['subscribe']],
  ['write', ['publish']],
  ['readwrite', BOTH_ACTIONS],
  ['deny', BOTH_ACTIONS],
]);
const PLACEHOLDER = /\$\{(?:clientid|username)\}/;

/** @param knownUsers the names in the password files. */
export function planAcl(plan: ImportPlan, files: ConfigFiles, path: string, knownUsers: readonly string[], nameAsId: NameAsClientId): void {
  const users = new Set(knownUsers);
  const patterns: Entry[] = [];
  let user = ANONYMOUS_PRINCIPAL;
  for (const line of files.linesOf(path)) {
    const { where, key, value } = line;
    if (!['user', 'topic', 'pattern'].includes(key))
      throw inputError(where, 'a line of an ACL file must begin with user, topic or pattern');
    if (value === '') throw inputError(where, `${key} has no value`);
    if (key === 'user') {
      if (value === ANONYMOUS_PRINCIPAL) throw inputError(where, `the user name ${value} is reserved`, 'Rename the user');
      user = value;
      users.add(user);
      continue;
    }
    const entry = entryOf(line);
    if (PLACEHOLDER.test(entry.filter)) plan.dropRule(where, entry.permission, 'its topic contains text that would be a placeholder here');
    else if (key === 'topic') add(plan, OWN_TOPICS, { kind: 'user', value: user }, entry);
    else patterns.push(nameAsId === 'all' ? { ...entry, filter: entry.filter.replaceAll('%c', '%u') } : entry);
  }
  planPatterns(plan, patterns, users);
  const shown = files.shown(path);
  plan.denyTheRest(shown);
  const byClient = patterns.find(({ filter }) => filter.includes('%c'));
  if (byClient !== undefined && nameAsId === 'some')
    plan.note('wider', byClient.where, 'only some listeners have use_username_as_clientid, so their clients can now choose what %c is');
  if (patterns.length > 0) {
    const text = 'a client identifier, or a user name that is not in these files, fills no placeholder if it contains /, + or #';
    plan.note('differs', shown, `${text}; patterns without that placeholder still apply to the client`);
  }
  plan.note('maps', shown, 'a subscription without any readable topic succeeds and gets nothing: mqtt.denied_subscriptions = "grant"');
}

function entryOf({ where, key, value, text }: Line): Entry {
  const [first, rest] = splitWord(value);
  if (/^(?:read|write|deny)/i.test(first)) refuseFalseSpace(where, first + rest.slice(0, 1));
  // Mosquitto starts with such a line but does not apply it, so reading the tab as a space could grant something new.
  if (text[key.length] === ' ' && rest !== '' && !value.includes(' '))
    throw inputError(where, 'Mosquitto reads the tab as part of the topic, so the line has no effect', 'Write a space, or remove the line');
  const [access, filter] = rest === '' ? ['readwrite', first] : [first.toLowerCase(), rest];
  const actions = ACTIONS.get(access);
  if (actions === undefined) throw inputError(where, 'the access must be read, write, readwrite or deny');
  if (!isTopicFilter(filter))
    throw inputError(where, 'the topic filter is invalid: + and # must be whole levels, and no comment may follow');
  return { where, permission: access === 'deny' ? 'deny' : 'allow', actions, filter };
}

function planPatterns(plan: ImportPlan, patterns: readonly Entry[], users: ReadonlySet<string>): void {
  const filled = (entry: Entry, user: string): Entry => ({
    ...entry,
    filter: entry.filter.replace(/%[cu]/g, (mark) => (mark === '%c' ? '${clientid}' : user)),
  });
  const nameless = patterns.filter(({ filter }) => !filter.includes('%u'));
  for (const entry of patterns) add(plan, PATTERNS, EVERY_CLIENT, filled(entry, '${username}'));
  // Mosquitto skips %u for an anonymous client, whereas a denying rule would treat the missing name as a wildcard.
  if (patterns.some(({ permission, filter }) => permission === 'deny' && filter.includes('%u')))
    for (const entry of nameless) add(plan, OWN_PATTERNS, { kind: 'user', value: ANONYMOUS_PRINCIPAL }, filled(entry, ''));
  for (const user of users) {
    const principal: Principal = { kind: 'user', value: user };
    // Mosquitto grants no pattern to a name with a wildcard, and lets a name with a slash span several levels.
    if (/[+#]/.test(user) || (user.includes('/') && PLACEHOLDER.test(user)))
      for (const entry of nameless) add(plan, OWN_PATTERNS, principal, { ...filled(entry, ''), permission: 'deny' });
    else if (user.includes('/')) for (const entry of patterns) add(plan, OWN_PATTERNS, principal, filled(entry, user));
  }
}

function add(plan: ImportPlan, stage: number, principal: Principal, { where, ...rule }: Entry): void {
  plan.addRule(where, { ...rule, principal, order: rule.permission === 'deny' ? stage : stage + 1 });
}

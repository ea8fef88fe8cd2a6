/*
  The audit log as people read it: one row for each event.

    2026-03-01T12:00:00.000Z  http 10.0.0.7 as ann       acl-rule-put    no-guests  done
    2026-03-01T12:00:04.000Z  client sensor-7, 10.0.0.9  authentication  -          refused: wrong password (3 times)

  A change by an operator has two records: what was asked, by whom, and what the catalogue has since. They are one row. The node
  that was asked sends the first to the other nodes. Further records that follow from a request, such as the users of a deleted tenant, are
  rows of their own with the request's author.
*/

export interface AuditEntry {
  readonly time: string;
  /** Empty: it is not known on this node, or the broker did it. */
  readonly who: string;
  readonly what: string;
  readonly about: string;
  readonly outcome: string;
}

type Fields = Readonly<Record<string, unknown>>;

interface Read extends AuditEntry {
  /** The question of an operator that is done; the kind of a record that was changed. */
  readonly done: string | null;
  readonly changed: string | null;
  /** The tenant of a request or a changed record. A tenant belongs to itself. Empty if there is none. */
  readonly tenant: string;
}

/** Between the two records of a change: time, and other records. */
const APART_MS_MAX = 5000;
const APART_MAX = 100;
const CONSEQUENCES_MAX = 1000;
const DEFAULT_TENANT = 'default';
/** Fields that name what something is about, where it has no name of its own. */
const NAMING = ['key', 'clientId', 'user', 'client', 'group', 'topic', 'filter', 'address'] as const;
/** Fields that are in other columns, or are of the chain. `changes` repeats the settings of a reload with their values. */
const SHOWN = new Set([
  'changes',
  'seq',
  'time',
  'event',
  'previous',
  'hash',
  'by',
  'error',
  'why',
  'count',
  'tenant',
  'clientId',
  'user',
  'address',
]);
/** Refusals whose reason is the topic, queue or exchange. */
const ABOUT_TOPICS = new Set(['publish', 'subscribe', 'will', 'resource']);

/** Requests that change further records of their tenant, and the event and object of those changes. */
const CONSEQUENCES: readonly (readonly [request: RegExp, change: RegExp])[] = [
  [/tenant-(?:delete|clear)$|^(?:delete|clear)-tenant$|^amqp-vhost-delete$/, /^(?!setting)[\w-]+\.deleted /],
  [/tenant-put$|^put-tenant$|^amqp-vhost-put$/, /^tenant\.written |^stream\.written mqtt of tenant /],
  [/^mqtt-user-put$/, /^acl-rule\.written (?:the-rest|.* (?:publish|subscribe) \d+)/],
  [/^acl-rule-create$/, /^acl-rule\.written the-rest/],
  [/^mqtt-acl-rule-delete$/, /^acl-rule\.written closed-/],
  [/user-delete$/, /^(?:permission|amqp-user)\.deleted /],
];

/** Returns one entry for each event. @param lines of the log, the oldest first. One that is damaged is shown as it is. */
export function auditEntries(lines: readonly string[]): readonly AuditEntry[] {
  return entriesOfLines(lines).filter(({ isRepeat }) => !isRepeat);
}

/** Returns one entry for each line. `isRepeat` marks the second record of a change whose request is among the lines. */
export function entriesOfLines(lines: readonly string[]): readonly (AuditEntry & { readonly isRepeat: boolean })[] {
  const entries = lines.map(entryOf);
  const told = new Set<Read>();
  return entries.map((entry, at) => {
    const near = entry.changed === null ? [] : entries.slice(Math.max(0, at - APART_MAX), at + APART_MAX);
    const asked = near.find((other) => !told.has(other) && isOf(other, entry));
    if (asked !== undefined) told.add(asked);
    const { time, what, about, outcome } = entry;
    const isUnexplained = entry.changed !== null && asked === undefined;
    // A request is recorded when it has ended, so it comes after what it has changed.
    const cause = isUnexplained ? entries.slice(at, at + CONSEQUENCES_MAX).find((other) => isCauseOf(other, entry)) : undefined;
    const who = cause?.who ?? entry.who;
    return { time, who, what, about, outcome, isRepeat: asked !== undefined };
  });
}

/** Whether the line records a request that may have changed further records. */
export function hasConsequences(line: string): boolean {
  const { done } = entryOf(line);
  return done !== null && CONSEQUENCES.some(([request]) => request.test(done));
}

/** Whether it is the question that made this change. */
function isOf({ done, about, time }: Read, change: Read): boolean {
  const noun = change.changed?.split('-').at(-1) ?? '';
  const subject = done?.replace(/^(?:sink|source)-/, 'connector-');
  return subject?.includes(noun) === true && about === change.about && isNear(time, change.time);
}

function isCauseOf({ done, tenant, time }: Read, change: Read): boolean {
  if (done === null || (change.tenant !== '' && change.tenant !== tenant) || !isNear(time, change.time)) return false;
  return CONSEQUENCES.some(([request, effect]) => request.test(done) && effect.test(`${change.what}.${change.outcome} ${change.about}`));
}

function isNear(time: string, other: string): boolean {
  return Math.abs(Date.parse(time) - Date.parse(other)) <= APART_MS_MAX;
}

function entryOf(line: string): Read {
  const fields = fieldsOf(line);
  if (fields === null) return { time: '', who: '', what: 'damaged', about: line, outcome: '', done: null, changed: null, tenant: '' };
  const time = textOf(fields.time);
  const who = textOf(fields.by) || clientOf(fields);
  const [what = '', outcome = ''] = textOf(fields.event).split('.');
  if (isFields(fields.ask)) {
    const question = textOf(fields.question);
    const isDone = outcome === 'done';
    const error = isDone ? '' : `: ${textOf(fields.error)}`;
    const asked = { what: question.replace(/^mqtt-/, ''), about: thingOf(fields.ask), outcome: outcome + error };
    const tenant = /tenant|vhost/.test(question) ? textOf(fields.ask.name) : textOf(fields.ask.tenant) || DEFAULT_TENANT;
    return { time, who, ...asked, done: isDone ? question : null, changed: null, tenant };
  }
  const changed = isFields(fields.record) ? fields.record : isFields(fields.key) ? fields.key : null;
  if (changed !== null) {
    const tenant = textOf(what === 'tenant' ? changed.name : changed.tenant);
    return { time, who, what, about: thingOf(changed), outcome, done: null, changed: what, tenant };
  }
  const why = textOf(fields.why) || textOf(fields.error);
  const isAboutTopic = ABOUT_TOPICS.has(what);
  const times = typeof fields.count === 'number' && fields.count > 1 ? ` (${fields.count} times)` : '';
  return {
    time,
    who,
    what,
    about: isAboutTopic ? why : textOf(fields.request) || restOf(fields),
    outcome: `${outcome}${why === '' || isAboutTopic ? '' : `: ${why}`}${times}`,
    done: null,
    changed: null,
    tenant: '',
  };
}

/** `client sensor-7, user ann, 10.0.0.9` */
function clientOf({ clientId, user, address }: Fields): string {
  const parts = [textOf(clientId) && `client ${textOf(clientId)}`, textOf(user) && `user ${textOf(user)}`, textOf(address)];
  return parts.filter(Boolean).join(', ');
}

/** `no-guests`, `client sensor-7`, `orders of tenant acme`. */
function thingOf(fields: Fields): string {
  if (isFields(fields.stream)) return thingOf(fields.stream);
  const { name, kind, value, tenant } = fields;
  const own = textOf(name) || (textOf(kind) === '' ? '' : `${textOf(kind)} ${textOf(value)}`);
  const thing =
    own ||
    NAMING.map((field) => textOf(fields[field]))
      .filter(Boolean)
      .join(' ');
  return textOf(tenant) === '' || tenant === DEFAULT_TENANT ? thing : `${thing} of tenant ${textOf(tenant)}`;
}

function restOf(fields: Fields): string {
  const rest = Object.entries(fields).filter(([name]) => !SHOWN.has(name));
  return rest.flatMap(([name, value]) => (textOf(value) === '' ? [] : [`${name} ${textOf(value)}`])).join(', ');
}

function textOf(value: unknown): string {
  if (Array.isArray(value)) return value.map(textOf).join(', ');
  if (value === undefined || value === null) return '';
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function fieldsOf(line: string): Fields | null {
  try {
    const parsed: unknown = JSON.parse(line);
    return isFields(parsed) ? parsed : null;
  } catch {
    return null;
  }
}

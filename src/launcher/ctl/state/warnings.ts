import type { StateEntry, StateValues } from '../../../admin/questions/state-forms.js';
import { type AccessThing, thingOf } from '../../../base/access-actions.js';
import { type RoutedStream, routingWarnings } from '../../../settings/stream-routing.js';
import { counted } from '../columns.js';
import type { Change, Entries } from './changes.js';
import { type Fields, keyOf, keyOfName, titleOf } from './entries.js';
import { shownField } from './file-text.js';
import { LIMIT_FIELDS, LIMITING_POLICY_KEYS, liftedLimitsOf } from './limits.js';
import { goesWithOwner } from './steps.js';

/* Finds the changes that can lose data, lock clients out, or lift a protection or a limit. */

const THINGS: Readonly<Record<AccessThing, string>> = {
  topic: 'topics',
  stream: 'streams',
  group: 'consumer groups',
  transaction: 'transactional ids',
  queue: 'queues',
  exchange: 'exchanges',
};

export function warningsOf(changes: readonly Change[], current: Entries): string[] {
  const deleted = deletedKeys(changes);
  const after = entriesAfter(changes, current);
  const tenantKey = (tenant: string): string => keyOfName({ kind: 'tenants', tenant, name: tenant });
  const warnings: string[] = [];
  const guardsBefore = guardsOf(current);
  const guardsAfter = guardsOf(after);
  // A new tenant has neither clients nor data.
  for (const [key, { tenant, thing }] of guardsAfter)
    if (!guardsBefore.has(key) && current.has(tenantKey(tenant))) warnings.push(`tenant "${tenant}" ${firstGuardText(thing)}`);
  for (const [key, { tenant, thing }] of guardsBefore)
    if (!guardsAfter.has(key) && after.has(tenantKey(tenant))) warnings.push(`tenant "${tenant}" ${lastGuardText(thing)}`);
  for (const change of changes) {
    const { entry, action } = change;
    if (!current.has(tenantKey(entry.tenant)) || goesWithOwner(entry, deleted)) continue;
    for (const risk of action === 'delete'
      ? risksOfDeletion(entry)
      : [...risksOfWrite(change, current), ...liftedLimitsOf(change, current)])
      warnings.push(`${titleOf(entry)}: ${risk}`);
  }
  return warnings;
}

/** Finds the filters that the changes hide, and the topics that they move to weaker storage. */
export function routingWarningsOf(changes: readonly Change[], current: Entries): string[] {
  const after = entriesAfter(changes, current);
  const [oldByTenant, newByTenant] = [current, after].map((entries) => Map.groupBy(entries.values(), ({ tenant }) => tenant));
  const streamsOf = (entries: readonly StateEntry[] = []): RoutedStream[] =>
    entries.flatMap((entry) => (entry.kind === 'streams' ? [{ ...entry.value, name: entry.name }] : []));
  const tenants = new Set(changes.filter(({ entry }) => entry.kind === 'streams').map(({ entry }) => entry.tenant));
  return [...tenants]
    .filter((tenant) => after.has(keyOfName({ kind: 'tenants', tenant, name: tenant })))
    .flatMap((tenant) =>
      routingWarnings(streamsOf(oldByTenant.get(tenant)), streamsOf(newByTenant.get(tenant))).map(
        ({ text }) => `tenant "${tenant}": ${text}`,
      ),
    );
}

function deletedKeys(changes: readonly Change[]): Set<string> {
  return new Set(changes.filter(({ action }) => action === 'delete').map(({ entry }) => keyOf(entry)));
}

function entriesAfter(changes: readonly Change[], current: Entries): Entries {
  const deleted = deletedKeys(changes);
  return new Map([...current, ...changes.map(({ entry }) => [keyOf(entry), entry] as const)].filter(([key]) => !deleted.has(key)));
}

interface Guard {
  readonly tenant: string;
  readonly thing: AccessThing | 'login';
}

/** A tenant checks logins once it has a user, and a kind of resource once it has a rule for it. */
function guardsOf(entries: Entries): Map<string, Guard> {
  const guards = new Map<string, Guard>();
  for (const { kind, tenant, value } of entries.values()) {
    const thing = kind === 'users' ? 'login' : kind === 'access_rules' ? thingOf(value.actions) : null;
    if (thing !== null) guards.set(`${thing} ${tenant}`, { tenant, thing });
  }
  return guards;
}

function firstGuardText(thing: Guard['thing']): string {
  if (thing === 'login')
    return 'gets its first user: clients with an unknown user name or a wrong password will be refused, and anonymous ones unless auth.anonymous = true';
  const others =
    thing === 'topic' || thing === 'stream' ? ', in every protocol; AMQP queues and exchanges then need a rule or permission' : '';
  return `gets its first access rule for ${THINGS[thing]}: what no rule allows will be denied${others}`;
}

function lastGuardText(thing: Guard['thing']): string {
  if (thing === 'login') return 'loses its last user: listeners that accept anonymous clients may no longer check user names';
  return `loses its last access rule for ${THINGS[thing]}: a closing rule will deny them to all clients`;
}

function risksOfDeletion({ kind, value, records = 0 }: StateEntry): string[] {
  switch (kind) {
    case 'tenants':
      return ['all its messages, sessions, users, operators and tokens will be deleted'];
    case 'users':
      return ['its clients will be locked out'];
    case 'access_rules':
      return [value.permission === 'allow' ? 'clients can lose what it allows' : 'clients can gain what it denies'];
    case 'permissions':
      if (value.anonymous) return ['anonymous clients will enter only through the listeners of this tenant, which can allow more or less'];
      return [
        value.user_tenant === '' ? 'the access rules alone will decide, which can allow more or less' : 'the user will be locked out',
      ];
    case 'streams':
      return [`it will be deleted with ${counted(records, 'record')}`];
    case 'queues':
      return ['it will be deleted with its messages'];
    case 'exchanges':
    case 'bindings':
      return ['messages will no longer be routed through it'];
    case 'policies':
    case 'operator_policies':
      return ['its queues lose its settings, and can fall under the limits of another policy'];
    case 'sinks':
    case 'sources':
      return ['its position will be lost'];
    default:
      return [];
  }
}

function* risksOfWrite(change: Change, current: Entries): Iterable<string> {
  const { entry, before, fields, secrets } = change;
  const { kind, tenant, value } = entry;
  if (kind === 'tenants' || kind === 'users')
    for (const [field, none] of Object.entries(LIMIT_FIELDS[kind] ?? {}))
      if (isLowered(change, field, none)) yield `the lower ${field} can turn clients or messages away`;
  if (kind === 'tenants' && fields.includes('guest_tags')) yield 'the built-in guest can lose its access';
  if (kind === 'users' && before?.kind === 'users') {
    const old = before.value;
    if (secrets.changed.size > 0 && old.password !== undefined) yield 'clients with the old password will be locked out';
    if (old.superuser && !value.superuser) yield 'it will be subject to the access rules';
    if (old.secret_key && !value.secret_key) yield 'its RocketMQ clients will be locked out';
    if (fields.includes('roles')) yield 'other roles change which access rules apply to its clients';
    if (old.amqp_tags.some((tag) => !value.amqp_tags.includes(tag))) yield "it loses rights in RabbitMQ's management API";
  }
  if (kind === 'access_rules' && (before !== undefined || value.permission === 'deny')) yield 'clients can lose access';
  if (kind === 'permissions') {
    const isOwnUser = value.user_tenant === '' && current.has(keyOfName({ kind: 'users', tenant, name: value.user }));
    if (value.anonymous && value.granted) yield 'anonymous clients of all listeners can enter the tenant, with these permissions only';
    else if (before !== undefined || value.anonymous || isOwnUser)
      yield value.granted ? 'clients can lose access' : 'clients will be locked out';
  }
  if (kind === 'streams' && before?.kind === 'streams') yield* risksOfStream(change, value, before.value);
  if (kind === 'policies' || kind === 'operator_policies') {
    const keys = LIMITING_POLICY_KEYS.filter((key) => key in value.definition);
    if (keys.length > 0) yield `${keys.join(' and ')} can drop messages from the queues that match`;
    else if (before !== undefined) yield 'queues can lose its settings, or fall under the limits of another policy';
  }
  if (kind === 'sinks' && before !== undefined && fields.some((field) => ['filters', 'streams', 'sql', 'rule', 'until'].includes(field)))
    yield 'it keeps its position, and will skip unread records that it no longer selects';
}

function* risksOfStream(change: Change, value: StateValues['streams'], old: StateValues['streams']): Iterable<string> {
  const { entry, fields } = change;
  for (const field of ['retention_time', 'retention_bytes', 'retention_records', ...(value.compact ? ['tombstone_time'] : [])])
    if (isLowered(change, field, field === 'tombstone_time' ? -1 : 0))
      yield `${field} falls to ${shownField(entry, field)}, so older records will be deleted`;
  if (value.compact && !old.compact) yield 'compaction will delete all but the last record of each key';
  if (old.flush === 'commit' && value.flush !== 'commit') yield 'a crash will be able to lose acknowledged records';
  if (old.qos0 && !value.qos0) yield 'QoS 0 messages will no longer be stored';
  if (old.tier !== 'off' && value.tier === 'off') yield 'new records will no longer go to the remote store';
  if (old.filters.some((filter) => !value.filters.includes(filter))) yield 'it will no longer get the messages of the removed filters';
  if (fields.includes('partitions') || fields.includes('key')) yield 'keys will move to other partitions, which breaks their order once';
  if (value.schema_subject !== '' && value.schema_action !== 'count' && fields.some((field) => field.startsWith('schema_')))
    yield 'it will no longer take messages that do not match the schema';
  if (fields.includes('topic_configs')) yield 'other topic_configs can make it refuse Kafka or RocketMQ clients';
}

/** @param none the value that means "no limit". */
function isLowered({ entry, before }: Change, field: string, none: number): boolean {
  const [wanted, old] = [entry, before].map((one) => (one?.value as Fields | undefined)?.[field]);
  return typeof wanted === 'number' && typeof old === 'number' && wanted !== none && (old === none || wanted < old);
}

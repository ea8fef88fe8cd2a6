import { type EntryKey, isStreamSetting, type StateEntry, type StateKind } from '../../../admin/questions/state-forms.js';
import { ORDER_CLOSING } from '../../../base/access-actions.js';
import { DEFAULT_TENANT } from '../../../base/tenant-names.js';
import { areEqual, builtInSettingsOf, byKey, CATCH_ALL, isRunTimeStream, keyOf, keyOfName, titleOf } from './entries.js';
import { defaultsOf, differingFields } from './file-text.js';
import { completed } from './normal-form.js';
import { type EntrySecrets, referencesOf } from './secrets.js';
import type { StateFile } from './state-file.js';
import { temporaryKeysOf } from './temporary-entries.js';

/* Compares a file with the entries of a broker. */

/** Secrets are compared by their values, and not by these references. */
const REFERENCE_FIELDS: readonly string[] = ['password', 'value', 'secrets'];
const NO_SECRETS: EntrySecrets = { references: new Map(), values: new Map(), changed: new Set() };

export interface Change {
  readonly action: 'create' | 'update' | 'delete';
  /** The entry as it will be, or as it is before its deletion. */
  readonly entry: StateEntry;
  readonly before: StateEntry | undefined;
  /** The fields that differ from `before`, or from the defaults for a new entry. */
  readonly fields: readonly string[];
  readonly secrets: EntrySecrets;
}

export type Entries = ReadonlyMap<string, StateEntry>;

export function writesOf(file: StateFile, current: Entries, allSecrets: ReadonlyMap<string, EntrySecrets>): Change[] {
  const changes: Change[] = [];
  for (const [key, given] of byKey(file.entries)) {
    const before = current.get(key) ?? inheritedStream(given, current);
    const entry = completed(given, before);
    const secrets = allSecrets.get(key) ?? NO_SECRETS;
    const fields = differingFields(entry, before?.value ?? defaultsOf(entry)).filter(
      (field) => !REFERENCE_FIELDS.includes(field) && !(field === 'topic_configs' && hasSameConfigs(entry, before)),
    );
    // A subject exists only through its versions and settings.
    if ((before !== undefined || entry.kind === 'schemas') && fields.length + secrets.changed.size === 0) continue;
    const change: Change = { action: before === undefined ? 'create' : 'update', entry, before, fields, secrets };
    if (before === undefined || checkUpdate(file, change)) changes.push(change);
  }
  return changes;
}

/** A config that only refines the stream's own settings stays if the file leaves it out, because earlier versions did not export these. */
function hasSameConfigs(entry: StateEntry, before: StateEntry | undefined): boolean {
  if (entry.kind !== 'streams' || before?.kind !== 'streams') return false;
  const [wanted, old] = [entry.value.topic_configs, before.value.topic_configs];
  return areEqual(wanted, Object.fromEntries(Object.entries(old).filter(([name]) => name in wanted || !isStreamSetting(name))));
}

/** A new tenant begins with a copy of the default tenant's catch-all stream. */
function inheritedStream({ kind, tenant, name }: StateEntry, current: Entries): StateEntry | undefined {
  const model = name === CATCH_ALL ? current.get(keyOfName({ kind, tenant: DEFAULT_TENANT, name })) : undefined;
  return model?.kind === 'streams'
    ? { kind: 'streams', tenant, name, value: { ...model.value, filters: [] }, fitted: model.fitted }
    : undefined;
}

/** Reports what cannot change in place. Apply never deletes something in order to create it again. */
function checkUpdate(file: StateFile, { entry, before, fields }: Change): boolean {
  const [field = ''] = fields;
  if (before?.isFromSettings) file.report(entry, [field], "it is defined in the broker's settings file; change it there");
  else if (entry.kind === 'versions') file.report(entry, [field], 'a registered version cannot be changed; add a new version');
  else if (entry.kind === 'queues' || entry.kind === 'exchanges')
    file.report(entry, [field], `${fields.join(' and ')} cannot be changed; use a policy or another name, or delete it first`);
  else if (entry.kind === 'streams' && fields.includes('storage'))
    file.report(entry, ['storage'], 'storage cannot be changed; use another name, or delete the stream first');
  else return true;
  return false;
}

/** Returns the deletions that `--prune` makes. */
export function deletionsOf(file: StateFile, current: Entries): Change[] {
  const tenants = new Set(file.entries.map(({ tenant }) => tenant));
  const kept = new Set([...file.entries.map(keyOf), ...temporaryKeysOf([...current.values()])]);
  for (const entry of file.entries)
    for (const reference of referencesOf(entry).values())
      if ('secret' in reference) kept.add(keyOfName({ kind: 'secrets', tenant: entry.tenant, name: reference.secret }));
  const isImplied = ({ kind, tenant, name, value, queue, isReferenced }: StateEntry): boolean => {
    // The broker has left it behind a deleted rule, and the next `apply` must not open what it closes.
    if (kind === 'access_rules')
      return value.order === ORDER_CLOSING && value.permission === 'deny' && (tenant === DEFAULT_TENANT || tenants.has(tenant));
    // The registry needs it to decode stored records, even after the version that refers to it is deleted.
    if (isReferenced) return tenant === DEFAULT_TENANT || tenants.has(tenant);
    if (kind !== 'streams') return kind === 'tenants' && name === DEFAULT_TENANT;
    if (queue !== undefined && kept.has(keyOfName({ kind: 'queues', tenant, name: queue }))) return true;
    return builtInSettingsOf(name) !== null || isRunTimeStream(name) || name === 'client-events';
  };
  return [...current]
    .filter(
      ([key, entry]) => !kept.has(key) && !entry.isFromSettings && !isImplied(entry) && (!file.isPartial || tenants.has(entry.tenant)),
    )
    .map(([, entry]) => ({ action: 'delete', entry, before: entry, fields: [], secrets: NO_SECRETS }));
}

/** Reports deletions that would break or remove an entry that stays. */
export function checkDeletions(file: StateFile, current: Entries, deletions: readonly Change[]): void {
  const deleted = byKey(deletions.map(({ entry }) => entry));
  for (const entry of [...file.entries, ...[...current.values()].filter(({ isFromSettings }) => isFromSettings)])
    for (const key of needsOf(entry, current.get(keyOf(entry)))) {
      const needed = deleted.get(keyOfName(key));
      if (needed !== undefined) file.report(entry, [], `it depends on the ${titleOf(needed)}, which --prune would delete`);
    }
}

function needsOf({ kind, tenant, value }: StateEntry, current: StateEntry | undefined): EntryKey[] {
  const keys = (of: StateKind, ...names: readonly (string | undefined)[]): EntryKey[] =>
    names.flatMap((name) => (name ? [{ kind: of, tenant, name }] : []));
  switch (kind) {
    case 'bindings':
      return [...keys('exchanges', value.source, value.exchange), ...keys('queues', value.queue)];
    case 'permissions':
      return [{ kind: 'users', tenant: value.user_tenant || tenant, name: value.user }];
    case 'streams':
      // Deleting a stream queue deletes its stream.
      return [...keys('schemas', value.schema_subject), ...keys('queues', current?.queue)];
    case 'versions':
      return value.references.map(({ subject, version }) => ({ kind, tenant, name: subject, version }));
    case 'sinks':
      return [...keys('tenants', tenant), ...keys('streams', ...value.streams), ...keys('sql_rules', value.rule)];
    default:
      return keys('tenants', tenant);
  }
}

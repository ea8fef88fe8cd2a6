import { Document, isScalar, visit } from 'yaml';
import { STATE_FORMS, type StateEntry } from '../../../admin/questions/state-forms.js';
import { SIZE_LIMIT_DEFAULT } from '../../../base/size-limit.js';
import { RETENTION_TIME_DEFAULT, STREAM_SCHEMA } from '../../../settings/journal-schema.js';
import { formatDuration, formatSize } from '../../../settings/units.js';
import {
  areEqual,
  builtInSettingsOf,
  byKey,
  CATCH_ALL,
  FILE_VERSION,
  type Fields,
  isList,
  isRunTimeStream,
  usualQueueType,
  withSortedKeys,
} from './entries.js';
import { temporaryKeysOf } from './temporary-entries.js';

/* Writes entries as a state file. The same state always gives the same text. */

const FLOW_LIST_LENGTH_MAX = 80;

type Tree = Map<string | number, unknown>;

const FORM_DEFAULTS: Readonly<Record<string, Fields>> = Object.fromEntries(
  Object.entries(STATE_FORMS).map(([kind, { shape }]) => [
    kind,
    Object.fromEntries(Object.entries(shape).map(([field, form]) => [field, form.safeParse(undefined).data])),
  ]),
);

/** Has every field of the entry's kind, in the order of the file. */
export function defaultsOf({ kind, name, value, fitted }: StateEntry): Fields {
  if (kind !== 'streams') return FORM_DEFAULTS[kind];
  const flush = value.storage === 'memory' ? 'none' : 'commit';
  const { name: _name, ...settings } = STREAM_SCHEMA.parse({ name: 'any', storage: value.storage, flush, ...builtInSettingsOf(name) });
  // A file that states a retention time or a tier for `mqtt` ends its default size limit.
  const hasDefaultSize = name === CATCH_ALL && value.tier === 'off' && value.retention_time === RETENTION_TIME_DEFAULT;
  return {
    ...settings,
    partitions: fitted?.partitions ?? settings.partitions,
    storage: 'lmdb',
    retention_bytes: hasDefaultSize ? (fitted?.retention_bytes ?? SIZE_LIMIT_DEFAULT) : settings.retention_bytes,
    topic_configs: {},
  };
}

/** Returns a field as the file spells it. */
export function shownField({ kind, value }: StateEntry, field: string): unknown {
  const given = (value as Fields)[field];
  if (kind !== 'streams' || typeof given !== 'number') return withSortedKeys(given);
  return field.endsWith('_time') ? formatDuration(given) : field.endsWith('_bytes') ? formatSize(given) : given;
}

export function differingFields(entry: StateEntry, others: Fields): string[] {
  return Object.keys(defaultsOf(entry)).filter((field) => !areEqual((entry.value as Fields)[field], others[field]));
}

function treeOf(entries: readonly StateEntry[]): Tree {
  const tenants: Tree = new Map();
  let settings = STATE_FORMS.tenants.parse({}) as Parameters<typeof usualQueueType>[1];
  const temporary = temporaryKeysOf(entries);
  for (const [key, entry] of byKey(entries)) {
    if (temporary.has(key)) continue;
    const { kind, name } = entry;
    if (entry.kind === 'tenants') settings = entry.value;
    const defaults = { ...defaultsOf(entry), ...(entry.kind === 'queues' && { type: usualQueueType(entry.value, settings) }) };
    const fields: Tree = new Map(differingFields(entry, defaults).map((field) => [field, shownField(entry, field)]));
    const isImplied = kind === 'streams' && (isRunTimeStream(name) || (builtInSettingsOf(name) !== null && fields.size === 0));
    if (entry.isFromSettings || isImplied) continue;
    const tenant = branch(tenants, entry.tenant);
    if (kind === 'tenants') tenants.set(name, fields);
    else if (entry.version !== undefined) ['schemas', name, 'versions'].reduce(branch, tenant).set(entry.version, fields);
    else if (!isList(kind)) branch(tenant, kind).set(name, fields);
    else {
      const list = tenant.get(kind);
      if (Array.isArray(list)) list.push(fields);
      else tenant.set(kind, [fields]);
    }
  }
  return tenants;
}

function branch(tree: Tree, key: string): Tree {
  if (!tree.has(key)) tree.set(key, new Map());
  return tree.get(key) as Tree;
}

export function fileTextOf(entries: readonly StateEntry[], isPartial: boolean, isJson: boolean): string {
  const content = { version: FILE_VERSION, ...(isPartial && { partial: true }), tenants: treeOf(entries) };
  if (isJson) return `${JSON.stringify(content, (_key, value) => (value instanceof Map ? Object.fromEntries(value) : value), 2)}\n`;
  // Many tools still read YAML 1.1, in which `no` and `on` are booleans.
  const document = new Document(content, { aliasDuplicateObjects: false, compat: 'yaml-1.1' });
  visit(document, {
    Seq(_key, list) {
      const text = list.items.every(isScalar) ? list.items.join(', ') : '\n';
      list.flow = text.length <= FLOW_LIST_LENGTH_MAX && !text.includes('\n');
    },
    Scalar(_key, scalar) {
      // The reader refuses some of these without quotes, and editors remove spaces at the end of a line.
      if (/^<<$|^[‘“„]|[\u00a0\u200b\ufeff]|[ \t]$/m.test(String(scalar.value))) scalar.type = 'QUOTE_DOUBLE';
    },
  });
  return document.toString({ lineWidth: 0, blockQuote: 'literal', doubleQuotedAsJSON: true, flowCollectionPadding: false });
}

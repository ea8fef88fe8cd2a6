import * as z from 'zod';
import {
  type EntryKey,
  STATE_FORMS,
  type StateEntry,
  type StateKind,
  type StateValues,
  TEXT_TABLE,
} from '../../../admin/questions/state-forms.js';
import { STREAM_CREATE } from '../../../admin/questions/streams.js';
import { nearest } from '../../../base/nearest.js';
import { keepsCatchAllSize } from '../../../settings/journal-schema.js';
import { builtInSettingsOf, FILE_VERSION, type Fields, isList, isMapping, KINDS, keyOf, titleOf } from './entries.js';
import { faultOfEntry, normalized } from './normal-form.js';
import type { Path, SourceFile } from './source-file.js';

const SECTIONS = KINDS.filter((kind) => kind !== 'tenants' && kind !== 'versions');
const HEAD = z.strictObject({
  version: z.literal(FILE_VERSION, `must be ${FILE_VERSION}, which is the format that this robust-ctl reads`),
  partial: z.boolean().default(false),
});
/** A state file has the compression among its `topic_configs`. */
const { name: _name, tenant: _tenant, compression: _compression, ...STREAM_SHAPE } = (STREAM_CREATE.asks as unknown as z.ZodObject).shape;
const FORMS: Readonly<Record<StateKind, z.ZodObject>> = {
  ...STATE_FORMS,
  streams: z.strictObject({ ...STREAM_SHAPE, topic_configs: TEXT_TABLE }),
};
const TYPE_TEXTS: Readonly<Record<string, string>> = {
  string: 'a text',
  boolean: 'true or false',
  number: 'a number without quotes',
  int: 'a whole number',
  array: 'a list such as [a, b]',
};

/** The entries that a file asks for, with all their defaults. */
export class StateFile {
  readonly source: SourceFile;
  readonly entries: StateEntry[] = [];
  /** The file says nothing about the tenants that it lacks. */
  readonly isPartial: boolean;
  readonly #paths = new Map<string, Path>();

  /** @throws BrokerError RMQ-1036. */
  constructor(source: SourceFile) {
    this.source = source;
    if (source.content === null) source.report(1, 'the file is empty');
    const top = this.#mapping(source.content, []);
    source.stopIfInvalid();
    this.isPartial = this.#parse(HEAD, top, [], ['tenants'])?.partial === true;
    // A file that was cut off must not pass for an empty broker.
    if ((top.tenants ?? null) === null) this.#report(['tenants'], 'is missing or empty');
    for (const [tenant, body] of Object.entries(this.#mapping(top.tenants, ['tenants']))) this.#readTenant(tenant, body);
    source.stopIfInvalid();
  }

  /** @returns 0 for an entry that the file lacks. */
  lineOf(entry: StateEntry, below: Path = []): number {
    const path = this.#paths.get(keyOf(entry));
    return path === undefined ? 0 : this.source.lineOf([...path, ...below]);
  }

  report(entry: StateEntry, below: Path, text: string): void {
    this.source.report(this.lineOf(entry, below), `${titleOf(entry)}: ${text}`);
  }

  #readTenant(tenant: string, body: unknown): void {
    const fields = this.#mapping(body, ['tenants', tenant]);
    const usual = STATE_FORMS.tenants.parse({});
    const entry = this.#add({ kind: 'tenants', tenant, name: tenant }, fields, ['tenants', tenant], usual);
    const settings = entry?.kind === 'tenants' ? entry.value : usual;
    for (const kind of SECTIONS) {
      const path = ['tenants', tenant, kind];
      const section = isList(kind) ? this.#list(fields[kind], path) : this.#mapping(fields[kind], path);
      for (const [name, given] of Object.entries(section)) {
        this.#add({ kind, tenant, name: isList(kind) ? '' : name }, given, [...path, name], settings);
        if (kind === 'schemas' && isMapping(given)) this.#readVersions(tenant, name, given.versions, settings);
      }
    }
  }

  #readVersions(tenant: string, name: string, versions: unknown, settings: StateValues['tenants']): void {
    const path = ['tenants', tenant, 'schemas', name, 'versions'];
    for (const [number, given] of Object.entries(this.#mapping(versions, path))) {
      const key = { kind: 'versions', tenant, name, version: Number(number) } as const;
      if (/^[1-9]\d{0,9}$/.test(number)) this.#add(key, given, [...path, number], settings);
      else this.#report([...path, number], 'is not a version number such as 1');
    }
  }

  #add(key: EntryKey, given: unknown, path: Path, tenant: StateValues['tenants']): StateEntry | null {
    const { kind, name } = key;
    const fields = { ...(kind === 'streams' && builtInSettingsOf(name)), ...this.#mapping(given, path) };
    if (kind === 'streams' && fields.storage === 'memory') fields.flush ??= 'none';
    const value = this.#parse(FORMS[kind], fields, path, kind === 'tenants' ? SECTIONS : kind === 'schemas' ? ['versions'] : []);
    if (value === null) return null;
    const size = kind === 'streams' && keepsCatchAllSize({ ...fields, name }) && { hasDefaultSize: true };
    const entry = normalized({ ...key, value, ...size } as StateEntry, tenant); // The form is that of the kind.
    if (this.#paths.has(keyOf(entry)))
      this.source.report(this.source.lineOf(path), `${titleOf(entry)} is already defined in line ${this.lineOf(entry)}`);
    this.#paths.set(keyOf(entry), path);
    const fault = faultOfEntry(entry);
    if (fault !== null) this.report(entry, [fault.field], fault.text);
    this.entries.push(entry);
    return entry;
  }

  /** @param sections keys that the caller reads. */
  #parse(form: z.ZodObject, given: Fields, path: Path, sections: readonly string[]): Fields | null {
    const fields = structuredClone(Object.fromEntries(Object.entries(given).filter(([key]) => !sections.includes(key))));
    const first = form.safeParse(fields);
    if (first.success) return first.data;
    // Where a text is expected, `007` and `true` are texts.
    for (const issue of first.error.issues) {
      const isText = issue.code === 'invalid_type' && issue.expected === 'string';
      const spelling = isText ? this.source.spellingOf([...path, ...issue.path]) : undefined;
      if (spelling !== undefined) Reflect.set(Object(valueAt(fields, issue.path.slice(0, -1))), issue.path.at(-1) ?? '', spelling);
    }
    const { data = null, error } = form.safeParse(fields);
    for (const issue of error?.issues ?? []) {
      const at = [...path, ...issue.path];
      const known = issue.path.length === 0 ? [...Object.keys(form.shape), ...sections] : [];
      if (issue.code === 'unrecognized_keys') for (const key of issue.keys) this.#report([...at, key], unknownText(key, known));
      else this.#report(at, issueText(issue, valueAt(fields, issue.path)));
    }
    return data;
  }

  #mapping(value: unknown, path: Path): Fields {
    if (isMapping(value)) return value;
    if (value !== null && value !== undefined) this.#report(path, 'must be a mapping of the form "name: value"');
    return {};
  }

  #list(value: unknown, path: Path): readonly unknown[] {
    if (Array.isArray(value)) return value;
    if (value !== null && value !== undefined) this.#report(path, 'must be a list, whose entries begin with "- "');
    return [];
  }

  #report(path: Path, text: string): void {
    const name = path.slice(path.length > 2 ? 2 : 0).join('.') || 'the file';
    this.source.report(this.source.lineOf(path), `${name} ${text}`);
  }
}

function valueAt(root: unknown, path: Path): unknown {
  return path.reduce((value, key) => Reflect.get(Object(value), key), root);
}

function unknownText(key: string, known: readonly string[]): string {
  const similar = nearest(key, known);
  if (similar !== null) return `is unknown; did you mean ${similar}?`;
  return known.length === 0 ? 'is unknown' : `is unknown; the fields here are ${known.join(', ')}`;
}

function issueText(issue: z.core.$ZodIssue, value: unknown): string {
  if (value === undefined) return 'is missing';
  if (value === null) return 'has no value; leave it out for its default, and note that a text that begins with # needs quotes';
  if (issue.message.startsWith('must ')) return issue.message;
  if (issue.code === 'invalid_type') return `must be ${TYPE_TEXTS[issue.expected] ?? 'a mapping'}`;
  return issue.code === 'invalid_value' ? `must be one of ${issue.values.join(', ')}` : `is invalid: ${issue.message}`;
}

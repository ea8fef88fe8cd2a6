import * as z from 'zod';
import { nearest } from '../base/nearest.js';
import { asMeant, type Remark, type SchemaNode } from './as-meant.js';
import { nodeWideNameOf } from './node-wide-names.js';
import type { Places } from './places.js';
import { REMOVED_SETTINGS } from './removed-settings.js';
import { SETTINGS_SCHEMA } from './schema.js';
import { shownSetting } from './secrets.js';

/*
  Settings come in layers; a layer is a flat list of `path = value`. This file knows the paths of the schema and turns each kind of
  source into a layer. What it cannot place it reports as a problem, and goes on, so that one run shows every mistake.

    TOML table --------> fromTable   mqtt.tcp.port = 1884
    environment -------> fromEnvironment   ROBUST_MQ_SERVER_MQTT_TCP_PORT=1884
    --set a.b=c -------> fromAssignment
*/

export type SourceKind = 'default' | 'file' | 'override' | 'environment' | 'set';

/** Where a value comes from: kind, and file:line:column, variable or argument; empty for defaults. */
export interface SettingSource {
  readonly kind: SourceKind;
  readonly where: string;
}

export interface LayerEntry {
  readonly path: string;
  readonly value: unknown;
  readonly source: SettingSource;
  /** Where a part of the value is, as `streams.1.filters`; absent: where all of it is. */
  readonly whereOf?: (path: string) => string;
}

/** What is wrong, and where: `config/server.toml:12:1`. */
export interface Problem {
  readonly where: string;
  readonly what: string;
}

export interface Layer {
  readonly entries: LayerEntry[];
  readonly problems: Problem[];
  /** What is taken, and may not be what was meant. */
  readonly warnings: Problem[];
}

export type LeafKind = 'boolean' | 'integer' | 'list' | 'tables' | 'text';

export const ENVIRONMENT_PREFIX = 'ROBUST_MQ_SERVER_';

/** Every setting that has a value, with what the schema says of it. */
export const LEAF_NODES: ReadonlyMap<string, SchemaNode> = collectLeaves();

/** Every setting that has a value, with the form of its value. */
export const LEAF_KINDS: ReadonlyMap<string, LeafKind> = new Map([...LEAF_NODES].map(([path, node]) => [path, kindOf(node)]));

/** The path of each setting, by every name that it can be given by. */
const PATH_BY_NAME: ReadonlyMap<string, string> = new Map(
  [...LEAF_KINDS.keys()].flatMap((path) => [[path, path] as const, [nodeWideNameOf(path) ?? path, path] as const]),
);

const TABLES: ReadonlySet<string> = new Set([...PATH_BY_NAME.keys()].flatMap(prefixesOf));

/** Both spellings: dots as one underscore, and as two. */
const PATH_BY_VARIABLE: ReadonlyMap<string, string> = new Map(
  [...PATH_BY_NAME].flatMap(([name, path]) => [
    [variableOf(name, '_'), path],
    [variableOf(name, '__'), path],
  ]),
);

function variableOf(path: string, separator: string): string {
  return ENVIRONMENT_PREFIX + path.toUpperCase().replaceAll('.', separator);
}

function prefixesOf(path: string): string[] {
  const parts = path.split('.');
  return parts.slice(1).map((_, index) => parts.slice(0, index + 1).join('.'));
}

function collectLeaves(): Map<string, SchemaNode> {
  const leaves = new Map<string, SchemaNode>();
  const walk = (schema: SchemaNode, path: string): void => {
    if (schema.type !== 'object') {
      leaves.set(path, schema);
      return;
    }
    for (const [key, child] of Object.entries(schema.properties ?? {})) {
      if (typeof child === 'object') walk(child, path === '' ? key : `${path}.${key}`);
    }
  };
  walk(z.toJSONSchema(SETTINGS_SCHEMA, { io: 'input' }), '');
  return leaves;
}

function kindOf({ type, items }: SchemaNode): LeafKind {
  if (type === 'boolean') return 'boolean';
  if (type === 'integer' || type === 'number') return 'integer';
  if (type !== 'array') return 'text';
  return isTable(items) ? 'tables' : 'list';
}

function isTable(items: SchemaNode['items']): boolean {
  if (typeof items !== 'object' || Array.isArray(items)) return false;
  return items.type === 'object' || [...(items.anyOf ?? []), ...(items.oneOf ?? [])].some(isTable); // One of several forms of tables.
}

/** A parsed TOML file. @param whereOf finds line and column of a path in it. */
export function fromTable(table: object, source: SettingSource, whereOf: (path: string) => string): Layer {
  const layer: Layer = { entries: [], problems: [], warnings: [] };
  const walk = (node: object, prefix: string): void => {
    for (const [key, value] of Object.entries(node)) {
      const name = prefix === '' ? key : `${prefix}.${key}`;
      const path = PATH_BY_NAME.get(name);
      const where = whereOf(name);
      if (path !== undefined) {
        const earlier = layer.entries.find((entry) => entry.path === path);
        if (earlier !== undefined)
          layer.problems.push({ where, what: `${name} is already set by its other name, at ${earlier.source.where}` });
        // The file has no position for the path of a setting that it gives by its other name.
        layer.entries.push({ path, value, source: { ...source, where }, whereOf: name === path ? whereOf : () => where });
      } else if (!TABLES.has(name)) layer.problems.push({ where, what: unknownKey(name) });
      else if (typeof value === 'object' && value !== null && !Array.isArray(value)) walk(value, name);
      else layer.problems.push({ where, what: `${name} is a table: write [${name}] and its keys below it` });
    }
  };
  walk(table, '');
  return layer;
}

/** Variables that begin with the prefix must be settings: a misspelt one would otherwise be lost in silence. */
export function fromEnvironment(environment: Readonly<Record<string, string | undefined>>): Layer {
  const layer: Layer = { entries: [], problems: [], warnings: [] };
  for (const [variable, text] of Object.entries(environment)) {
    if (!variable.startsWith(ENVIRONMENT_PREFIX) || text === undefined) continue;
    const path = PATH_BY_VARIABLE.get(variable);
    if (path === undefined) {
      layer.problems.push(unknownVariable(variable));
      continue;
    }
    layer.entries.push({ path, value: typedValue(path, text), source: { kind: 'environment', where: variable } });
  }
  return layer;
}

/** One `--set path=value`. */
export function fromAssignment(assignment: string): Layer {
  const layer: Layer = { entries: [], problems: [], warnings: [] };
  const equals = assignment.indexOf('=');
  const name = assignment.slice(0, equals === -1 ? undefined : equals).trim();
  const path = PATH_BY_NAME.get(name) ?? name;
  const value = equals === -1 ? '' : typedValue(path, assignment.slice(equals + 1).trim());
  const where = `--set ${shownAssignment(assignment, path, value)}`;
  if (equals === -1) layer.problems.push({ where, what: 'must have the form section.key=value' });
  else if (LEAF_KINDS.has(path)) {
    layer.entries.push({ path, value, source: { kind: 'set', where } });
  } else layer.problems.push({ where, what: TABLES.has(path) ? `${path} is a table: set one of its keys` : unknownKey(path) });
  return layer;
}

/** Without secrets: it is told to whoever asks for the status. */
function shownAssignment(assignment: string, path: string, value: unknown): string {
  const shown = shownSetting(path, value);
  if (LEAF_KINDS.get(path) === 'tables') return `${path}=${typeof value === 'string' ? '(no JSON)' : JSON.stringify(shown)}`;
  return shown === value ? assignment : `${path}=${String(shown)}`;
}

function unknownVariable(variable: string): Problem {
  const removed = [...REMOVED_SETTINGS.keys()].find((path) => variable === variableOf(path, '_') || variable === variableOf(path, '__'));
  if (removed !== undefined) return { where: variable, what: unknownKey(removed) };
  const near = nearest(variable, PATH_BY_VARIABLE.keys());
  return { where: 'environment', what: `unknown variable ${variable}${near === null ? '' : `; did you mean ${near}?`}` };
}

function unknownKey(path: string): string {
  if (REMOVED_SETTINGS.has(path)) return `${path} ${REMOVED_SETTINGS.get(path)}`;
  const near = namesLike(path);
  return `unknown key ${path}${near.length === 0 ? '' : `; did you mean ${near.join(' or ')}?`}`;
}

/** A key that lacks its table, such as `amqp.port`, comes first. A correctly spelled section is never replaced by another one. */
function namesLike(path: string): string[] {
  const names = [...PATH_BY_NAME.keys(), ...TABLES];
  const table = path.slice(0, path.lastIndexOf('.') + 1);
  const key = path.slice(table.length);
  const deeper = names.filter((name) => name.startsWith(table) && name.slice(table.length).replace(/^\w+\./, '') === key);
  if (table !== '' && deeper.length > 0) return deeper;
  const [section] = path.split('.');
  const near = nearest(path, TABLES.has(section) ? names.filter((name) => name.startsWith(`${section}.`)) : names);
  return near === null ? [] : [near];
}

/** A list or a table out of a text. Other words are read in `as-meant.ts`, as those of files. */
function typedValue(path: string, text: string): unknown {
  const kind = LEAF_KINDS.get(path);
  if (kind === 'list') return text.split(',').map((part) => part.trim());
  return kind === 'tables' ? parsedJson(text) : text;
}

/** The layer with its values as they are meant, and what is to be said of them. */
export function meantLayer(layer: Layer, places: Places): Layer {
  const problems = [...layer.problems];
  const warnings = [...layer.warnings];
  const entries = layer.entries.map((entry) => {
    const node = LEAF_NODES.get(entry.path);
    if (node === undefined) return entry;
    const remarks: Remark[] = [];
    const value = asMeant(node, entry.value, entry.path, places, remarks);
    for (const { at, isFault, what } of remarks)
      (isFault ? problems : warnings).push({ where: entry.whereOf?.(at) ?? entry.source.where, what });
    return { ...entry, value };
  });
  return { entries, problems, warnings };
}

function parsedJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text; // The schema says what it wants.
  }
}

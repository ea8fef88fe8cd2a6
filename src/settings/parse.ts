import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { BrokerError } from '../base/errors.js';
import { withSetting } from './changes.js';
import { contradictionsIn, doubtsIn, exposureOf } from './contradictions.js';
import { defaultSettingsFile } from './default-file.js';
import { issueText } from './issue-text.js';
import { type FileLayer, readLayerFile } from './layer-file.js';
import {
  fromAssignment,
  fromEnvironment,
  type Layer,
  type LayerEntry,
  LEAF_KINDS,
  meantLayer,
  type Problem,
  type SettingSource,
} from './layers.js';
import { DATA_PATH_DEFAULT } from './places.js';
import { SETTINGS_SCHEMA, type Settings } from './schema.js';
import { type Environment, fillSecrets } from './secret-sources.js';
import { inheritedFromTls } from './shared-tls.js';
import { unusedCertificatesIn } from './unused-certificates.js';

/*
  The one reader of settings: files, environment and arguments. Later layers win:

    defaults < what follows from [tls] < file < data_path/override.toml < environment < --set
*/

export interface SettingsInput {
  /** Settings file, or null for the default one, if there is any (default-file.ts). */
  readonly configPath: string | null;
  /** Arguments of `--set`, in order. */
  readonly assignments: readonly string[];
  /** Defaults to that of the process. */
  readonly environment?: Environment;
  /** What relative paths of arguments and defaults are relative to; defaults to that of the process. */
  readonly workingDirectory?: string;
}

export interface LoadedSettings {
  readonly settings: Settings;
  /** By path: `mqtt.tcp.port`. Every setting has one. */
  readonly sources: ReadonlyMap<string, SettingSource>;
  /** Files that were read, as shown to people. */
  readonly files: readonly string[];
  /** What was taken, and may not be what was meant. */
  readonly warnings: readonly Problem[];
}

/** Settings with all that is wrong with them. */
export interface ExaminedSettings {
  /** What is wrong has its default; null: nothing can be said. */
  readonly loaded: LoadedSettings | null;
  readonly problems: readonly Problem[];
  /** Of RMQ-1012: who listens beyond this machine and lets everybody in; null: nobody. */
  readonly exposure: string | null;
  /** File, line and column, variable or argument that a path has its value from; empty: it has its default. */
  readonly whereOf: (path: string) => string;
}

/**
 * For a library that reads the environment itself. What whoever started the process says there counts more. On main, before the library is loaded: other
 * threads have a copy that no library sees.
 */
export function setForLibrary(name: string, value: string): void {
  process.env[name] ??= value;
}

/** The socket on which systemd expects notifications; empty if it expects none. */
export function notifySocket(): string {
  return process.env['NOTIFY_SOCKET'] ?? '';
}

/** The variables with which robust-ctl selects a broker and finds its contexts. */
export function environmentOfCtl(): Record<string, string | undefined> {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => /^(ROBUST_MQ_|HOME$|XDG_CONFIG_HOME$|APPDATA$)/.test(name)));
}

/** The value of a variable that a state file names as the place of a secret. */
export function secretVariable(name: string): string | undefined {
  return Object.hasOwn(process.env, name) ? process.env[name] : undefined;
}

/** The variables from which the engines of the remote store take credentials. */
export function environmentOfStore(): Record<string, string> {
  const isForStore = (name: string): boolean => name.startsWith('AWS_') || name === 'HOME' || name === 'UV_THREADPOOL_SIZE';
  return Object.fromEntries(Object.entries(process.env).flatMap(([name, value = '']) => (isForStore(name) ? [[name, value]] : [])));
}

const DEFAULT_SOURCE: SettingSource = { kind: 'default', where: '' };

/** Reads every layer, checks the whole, and throws RMQ-1001, RMQ-1002 or RMQ-1012 with all problems at once. */
export function loadSettings(input: SettingsInput): LoadedSettings {
  const { loaded, problems, exposure } = examineSettings(input);
  if (loaded === null || problems.length > 0) throw problemsError(problems);
  if (exposure !== null) throw new BrokerError('RMQ-1012', `(${exposure})`);
  return loaded;
}

/** The directory of the broker that these settings are of. Whatever else is wrong with them: that broker can be asked and stopped. Throws RMQ-1001 and RMQ-1002. */
export function dataPathOf(input: SettingsInput): string {
  // A command that names the directory does not need the default file, which its user may not be allowed to read.
  const named = readLayers(input, input.configPath);
  const { layers, workingDirectory } = input.configPath === null && dataPathIn(named.layers) === null ? readLayers(input) : named;
  const problems = layers.flatMap((layer) => layer.problems);
  const path = dataPathIn(layers);
  if (path === null && problems.length > 0) throw problemsError(problems); // It may stand in a line that is not understood.
  return resolve(workingDirectory, path ?? DATA_PATH_DEFAULT);
}

/** As `loadSettings`, for who wants to know more than whether they are good. Throws RMQ-1001. */
export function examineSettings(input: SettingsInput): ExaminedSettings {
  const { layers: others, file, workingDirectory } = readLayers(input);
  // data_path says where the override file is, so it is read from the other layers first and cannot stand in that file.
  const override = readLayerFile(
    resolve(workingDirectory, dataPathIn(others) ?? DATA_PATH_DEFAULT, 'override.toml'),
    'override',
    workingDirectory,
  );
  if (override !== null) refuseDataPath(override);
  const layers = [file, override, ...others.filter((layer) => layer !== file)].filter((layer) => layer !== null);
  const winners = new Map<string, LayerEntry>();
  for (const layer of layers) for (const entry of layer.entries) winners.set(entry.path, entry);
  const remarksOnSecrets = fillSecrets(layers, winners, input.environment ?? process.env);
  const problems = layers.flatMap((layer) => layer.problems);
  const warnings = layers.flatMap((layer) => layer.warnings);
  const whereOf = (path: string): string => {
    const winner = winners.get(leafOf(path));
    return winner?.whereOf?.(path) ?? winner?.source.where ?? '';
  };

  const wrong = new Set<string>();
  for (const { at, isFault, what } of remarksOnSecrets) {
    (isFault ? problems : warnings).push({ where: whereOf(at), what });
    if (isFault) wrong.add(leafOf(at));
  }
  const unreadSecrets = remarksOnSecrets.filter(({ isFault }) => isFault).map(({ at }) => at);
  let checked = SETTINGS_SCHEMA.safeParse(nest(winners.values()));
  for (const issue of checked.error?.issues ?? []) {
    const leaf = leafOf(issue.path.map(String).join('.'));
    const place = LEAF_KINDS.get(leaf) === 'tables' ? issue.path.map(String).join('.') : leaf;
    // A table whose secret could not be read would also be reported for lacking it.
    if (unreadSecrets.some((at) => at.startsWith(place))) continue;
    const what = issueText(issue, valueAt(winners.get(leaf)?.value, issue.path.slice(leaf.split('.').length)));
    problems.push({ where: whereOf(place), what: `${place}: ${what}` });
    wrong.add(leaf);
  }
  if (wrong.size > 0) checked = SETTINGS_SCHEMA.safeParse(nest([...winners.values()].filter(({ path }) => !wrong.has(path))));
  if (checked.data === undefined) return { loaded: null, problems, exposure: null, whereOf };

  let settings: Settings = { ...checked.data, data_path: resolve(workingDirectory, checked.data.data_path) };
  const given = nest(winners.values());
  const isGiven = (path: string): boolean => valueAt(given, path.split('.')) !== undefined;
  for (const { path, value, from } of inheritedFromTls(settings, isGiven)) {
    settings = withSetting(settings, path.split('.'), value);
    if (LEAF_KINDS.has(path)) winners.set(path, { path, value, source: winners.get(from)?.source ?? DEFAULT_SOURCE });
  }
  const sections = new Set([...wrong].map(sectionOf));
  for (const [path, what] of contradictionsIn(settings))
    if (!sections.has(sectionOf(path))) problems.push({ where: whereOf(path), what: `${leafOf(path)}: ${what}` });
  for (const [path, what] of unusedCertificatesIn(settings, isGiven))
    if (!sections.has(sectionOf(path))) problems.push({ where: whereOf(path), what: `${path} ${what}` });
  const sources = new Map<string, SettingSource>();
  for (const path of LEAF_KINDS.keys()) sources.set(path, winners.get(path)?.source ?? DEFAULT_SOURCE);
  const files = [file, override].filter((layer) => layer !== null).map((layer) => layer.shownPath);
  const exposure = sections.has('auth') || sections.has('security') ? null : exposureOf(settings);
  for (const [path, what] of doubtsIn(settings, isGiven)) warnings.push({ where: whereOf(path), what: `${path} ${what}` });
  return { loaded: { settings, sources, files, warnings }, problems, exposure, whereOf };
}

/** The settings file that is read, or null if there is none. */
export function settingsFileOf({ configPath, environment = process.env }: SettingsInput): string | null {
  return configPath ?? defaultSettingsFile(environment, fileURLToPath(import.meta.url));
}

/** All but the override file, in their order. */
function readLayers(
  input: SettingsInput,
  configPath = settingsFileOf(input),
): { layers: Layer[]; file: FileLayer | null; workingDirectory: string } {
  const workingDirectory = input.workingDirectory ?? process.cwd();
  const file = configPath === null ? null : readLayerFile(resolve(workingDirectory, configPath), 'file', workingDirectory);
  if (configPath !== null && file === null) {
    throw new BrokerError('RMQ-1001', `from ${configPath}: there is no such file`);
  }
  const others = [fromEnvironment(input.environment ?? process.env), ...input.assignments.map(fromAssignment)];
  const meant = others.map((layer) => meantLayer(layer, { own: null, standing: workingDirectory }));
  return { layers: [...(file === null ? [] : [file]), ...meant], file, workingDirectory };
}

/** @returns null if no layer has it. */
function dataPathIn(layers: readonly Layer[]): string | null {
  const entries = layers.flatMap((layer) => layer.entries.filter(({ path }) => path === 'data_path'));
  const value = entries[entries.length - 1]?.value;
  return typeof value === 'string' && value !== '' ? value : null;
}

function refuseDataPath(override: Layer): void {
  const entry = override.entries.find((candidate) => candidate.path === 'data_path');
  if (entry !== undefined)
    override.problems.push({ where: entry.source.where, what: 'data_path cannot be set by a file inside data_path' });
}

/** `a.b.c = 1` as { a: { b: { c: 1 } } }. */
function nest(entries: Iterable<LayerEntry>): Record<string, unknown> {
  const root: Record<string, unknown> = {};
  for (const { path, value } of entries) {
    const parts = path.split('.');
    let node = root;
    for (const part of parts.slice(0, -1)) {
      const known = node[part];
      const child: Record<string, unknown> = isTable(known) ? known : {};
      node[part] = child;
      node = child;
    }
    node[parts[parts.length - 1]] = value;
  }
  return root;
}

function isTable(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** The setting that a path is of or in: an issue in an element of a list is one of the list. */
function leafOf(path: string): string {
  let leaf = path;
  while (!LEAF_KINDS.has(leaf) && leaf.includes('.')) leaf = leaf.slice(0, leaf.lastIndexOf('.'));
  return leaf;
}

/** Settings that are looked at together: where one of them is wrong, what the others say to each other means nothing. */
function sectionOf(path: string): string {
  const [first, second] = path.split('.');
  if (first === 'mqtt') return ['tcp', 'tls', 'ws', 'wss', 'listeners'].includes(second) ? 'auth' : second === 'bridges' ? second : 'mqtt';
  return ['node', 'roles', 'grpc'].includes(first) ? 'metadata' : first;
}

function valueAt(value: unknown, path: readonly PropertyKey[]): unknown {
  let node = value;
  for (const key of path) node = typeof node === 'object' && node !== null ? Reflect.get(node, key) : undefined;
  return node;
}

function problemsError(problems: readonly Problem[]): BrokerError {
  const lines = problems.map(({ where, what }) => (where === '' ? what : `${where}: ${what}`));
  const detail = lines.length === 1 ? `(${lines[0]})` : `(${lines.length} problems)\n${lines.map((line) => `  ${line}`).join('\n')}`;
  return new BrokerError('RMQ-1002', detail);
}

import { inputError } from '../input-files.js';
import type { ImportPlan } from '../plan.js';
import { type ConfigFiles, type Line, refuseFalseSpace } from './config-files.js';
import { canonicalName, OPTIONS } from './options.js';

/** The options of the broker, of one listener or of one bridge. It remembers which were read, so that the report can name all others. */
export class Section {
  readonly where: string;
  readonly lines: Line[] = [];
  readonly #read = new Set<string>();

  constructor(where: string) {
    this.where = where;
  }

  all(key: string): Line[] {
    this.#read.add(key);
    return this.lines.filter((line) => line.key === key);
  }

  line(key: string): Line | undefined {
    return this.all(key).at(-1);
  }

  words(key: string): string[] {
    const line = this.line(key);
    return line === undefined ? [] : wordsOf(line);
  }

  choice(key: string, choices: readonly string[]): string | undefined {
    const line = this.line(key);
    if (line === undefined) return undefined;
    const word = wordsOf(line)[0].toLowerCase();
    if (!choices.includes(word)) throw inputError(line.where, `${key} must be one of ${choices.join(', ')}`);
    return word;
  }

  flag(key: string): boolean | undefined {
    const word = this.choice(key, ['true', 'false', '1', '0']);
    return word === undefined ? undefined : word === 'true' || word === '1';
  }

  integer(key: string): number | undefined {
    const line = this.line(key);
    if (line === undefined) return undefined;
    const [word] = wordsOf(line);
    if (!/^[-+]?\d{1,15}$/.test(word)) throw inputError(line.where, `${key} must be a whole number`);
    return Number(word);
  }

  reportUnread(plan: ImportPlan): void {
    for (const { where, key } of this.lines) {
      const facts = OPTIONS.get(key);
      if (facts !== undefined && !this.#read.has(key)) plan.note(facts.outcome, where, `${key} ${facts.effect}`);
    }
  }
}

/** Splits a value, and drops a comment at its end. The first word may be the topic filter `#`. */
export function wordsOf({ where, value }: Line): string[] {
  const [text] = value.split(/[ \t]#/);
  refuseFalseSpace(where, text);
  return text.trimEnd().split(/[ \t]+/);
}

export interface MosquittoConfig {
  readonly global: Section;
  readonly listeners: readonly Section[];
  readonly bridges: readonly Section[];
  readonly isPerListener: boolean;
  /** No listener is configured, so Mosquitto listens on loopback and allows anonymous clients by default. */
  readonly isLocalOnly: boolean;
}

const SINGLE_FILES = ['acl_file', 'password_file', 'psk_file'];

export function readConfig(files: ConfigFiles, plan: ImportPlan): MosquittoConfig {
  const global = new Section(files.shown(files.mainFile));
  const defaultListener = new Section(global.where);
  const listeners: Section[] = [];
  const bridges: Section[] = [];
  const isPerListener = (): boolean => global.flag('per_listener_settings') === true;
  const read = (path: string, isMain: boolean): void => {
    // Mosquitto 2.0 ends the section of a listener or bridge at the end of each file.
    let listener = defaultListener;
    let bridge: Section | undefined;
    for (const written of files.linesOf(path)) {
      const line = { ...written, key: canonicalName(written.key) };
      const { where, key, value } = line;
      const scope = OPTIONS.get(key)?.scope;
      // An unknown word is not quoted: it may be the rest of a password that was wrapped.
      if (scope === undefined && key !== 'include_dir')
        throw inputError(where, 'the line does not begin with an option of Mosquitto 2.1 and a space', 'Correct or remove the line');
      if (value === '') throw inputError(where, `${key} has no value`);
      if (scope === undefined) {
        if (isMain) for (const file of files.included(line)) read(file, false);
        else plan.note('maps', where, 'include_dir is ignored in an included file, as Mosquitto ignores it');
        continue;
      }
      if (key === 'listener') listener = addSection(listeners, where);
      if (key === 'connection') bridge = addSection(bridges, where);
      const sections = { global, listener, bridge, security: isPerListener() ? listener : global };
      const section = key === 'port' || key === 'bind_address' ? defaultListener : sections[scope];
      if (section === undefined) throw inputError(where, `${key} must follow a connection line in the same file`);
      if (SINGLE_FILES.includes(key) && section.lines.some((other) => other.key === key)) throw inputError(where, `${key} is set twice`);
      section.lines.push(line);
    }
  };
  read(files.mainFile, true);
  const misplaced = (isPerListener() ? [global] : [defaultListener, ...listeners])
    .flatMap(({ lines }) => lines)
    .find(({ key }) => OPTIONS.get(key)?.scope === 'security');
  if (misplaced !== undefined) throw inputError(misplaced.where, `per_listener_settings must be set before ${misplaced.key}`);
  const hasDefault = defaultListener.lines.some(({ key }) => key === 'port' || key === 'bind_address');
  const isLocalOnly = !hasDefault && listeners.length === 0;
  if (hasDefault || isLocalOnly) listeners.unshift(defaultListener);
  else for (const { where, key } of defaultListener.lines) reportStray(plan, where, key);
  return { global, listeners, bridges, isPerListener: isPerListener(), isLocalOnly };
}

function addSection(sections: Section[], where: string): Section {
  const section = new Section(where);
  sections.push(section);
  return section;
}

function reportStray(plan: ImportPlan, where: string, key: string): void {
  const mayRestrict = !['max_connections', 'protocol', 'max_topic_alias'].includes(key);
  const text = `${key} follows no listener line in its file and is ignored; move it below one, or write "listener 1883" above it`;
  plan.note(mayRestrict ? 'wider' : 'lost', where, text);
}

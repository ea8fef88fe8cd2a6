import { inputError } from '../input-files.js';
import { Scanner } from './scanner.js';
import { DEPTH_MAX } from './terms.js';

/*
  Parses EMQX's dialect of HOCON, whose indented strings ("""~ ... ~""") are not part of standard HOCON. Includes and substitutions are
  refused, since they could change the settings that are imported. Numbers and booleans stay text.
*/

export type Hocon = string | readonly Hocon[] | HoconObject;
export type HoconObject = Map<string, Hocon>;

const BLANK = /[\s,]+|(?:#|\/\/)[^\n]*/y;
const QUOTED = /"[^"\\]*(?:\\.[^"\\]*)*"/y;
const ESCAPES: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' };
const FLATTEN = 'Save the output of `emqx ctl conf show` as emqx.conf in a copy of the directory';

export function parseHocon(text: string, name: string): HoconObject {
  const scanner = new Scanner(text, name);
  scanner.skip(BLANK);
  const object = readObject(scanner, scanner.take(/\{/y) === null ? /$/y : /\}/y, 0);
  scanner.skip(BLANK);
  if (!scanner.isAtEnd) throw scanner.expected('the end of the file');
  return object;
}

/** Objects are merged key by key. Any other value of `upper` replaces that of `lower`. */
export function mergeInto(lower: HoconObject, upper: HoconObject): HoconObject {
  for (const [key, value] of upper) {
    const known = lower.get(key);
    lower.set(key, known instanceof Map && value instanceof Map ? mergeInto(known, value) : value);
  }
  return lower;
}

export function valueAt(root: Hocon | undefined, path: string): Hocon | undefined {
  return path.split('.').reduce((value, key) => (value instanceof Map ? value.get(key) : undefined), root);
}

export function textAt(root: Hocon | undefined, path: string): string | undefined {
  const value = valueAt(root, path);
  return typeof value === 'string' ? value : undefined;
}

/** Returns the enabled entries of a list. EMQX also accepts a single object in its place. */
export function enabledAt(root: Hocon, path: string): readonly Hocon[] | undefined {
  const value = valueAt(root, path);
  if (value === undefined) return undefined;
  if (value instanceof Map && [...value.keys()].some((key) => /^\d+$/.test(key)))
    throw inputError(path, 'the list is set by index', FLATTEN);
  return [value].flat().filter((entry) => !['false', 'off'].includes(textAt(entry, 'enable') ?? ''));
}

function readObject(scanner: Scanner, end: RegExp, depth: number): HoconObject {
  const object: HoconObject = new Map();
  for (scanner.skip(BLANK); scanner.take(end) === null; scanner.skip(BLANK)) {
    if (scanner.take(/include\s+["\w]/y) !== null) throw inputError(scanner.where, 'include is not supported', FLATTEN);
    mergeInto(object, readField(scanner, depth));
  }
  return object;
}

function readField(scanner: Scanner, depth: number): HoconObject {
  if (depth > DEPTH_MAX) throw scanner.expected('less deeply nested settings');
  const key = readQuoted(scanner) ?? scanner.take(/[\p{L}\p{N}_@-]+/uy);
  if (key === null) throw scanner.expected('the name of a setting');
  if (scanner.take(/\./y) !== null) return new Map([[key, readField(scanner, depth + 1)]]);
  scanner.skip(BLANK);
  if (scanner.take(/[=:]|(?=[{[])/y) === null) throw scanner.expected('= or {');
  scanner.skip(BLANK);
  return new Map([[key, readValue(scanner, depth + 1)]]);
}

function readValue(scanner: Scanner, depth: number): Hocon {
  if (depth > DEPTH_MAX) throw scanner.expected('less deeply nested settings');
  if (scanner.take(/\{/y) !== null) return readObject(scanner, /\}/y, depth);
  if (scanner.take(/\[/y) !== null) {
    const items: Hocon[] = [];
    for (scanner.skip(BLANK); scanner.take(/\]/y) === null; scanner.skip(BLANK)) items.push(readValue(scanner, depth + 1));
    return items;
  }
  // The indentation of a long string is kept, since the only one that is imported, the rules, does not depend on it.
  const long = scanner
    .take(/""".*?"{3,}/sy)
    ?.slice(3, -3)
    .replace(/^~[ \t]*\n|~$/g, '');
  const text = long ?? readQuoted(scanner) ?? scanner.take(/(?:[^\s,{}[\]#"$/\u2018-\u201f]|\/(?!\/))+/y);
  if (scanner.take(/\$\{/y) !== null) throw inputError(scanner.where, 'substitutions are not supported', FLATTEN);
  if (text === null) throw scanner.expected('a value');
  return text;
}

function readQuoted(scanner: Scanner): string | undefined {
  const escaped = (_: string, code: string): string =>
    code.length > 1 ? String.fromCharCode(Number.parseInt(code.slice(1), 16)) : (ESCAPES[code] ?? code);
  return scanner
    .take(QUOTED)
    ?.slice(1, -1)
    .replace(/\\(u[\da-fA-F]{4}|.)/g, escaped);
}

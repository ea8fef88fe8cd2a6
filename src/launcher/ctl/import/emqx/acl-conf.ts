import { Scanner } from './scanner.js';
import { DEPTH_MAX, type Term } from './terms.js';

const BLANK = /\s+|%[^\n]*/y;
const STRING = /"[^"\\]*(?:\\.[^"\\]*)*"/sy;
const ESCAPES: Readonly<Record<string, string>> = { b: '\b', d: '\x7f', e: '\x1b', f: '\f', n: '\n', r: '\r', s: ' ', t: '\t', v: '\v' };

/** Parses acl.conf, which consists of Erlang terms that each end with a full stop. Strings become binaries. */
export function parseAclConf(text: string, name: string): { readonly where: string; readonly term: Term }[] {
  const scanner = new Scanner(text, name);
  const terms = [];
  for (scanner.skip(BLANK); !scanner.isAtEnd; scanner.skip(BLANK)) {
    terms.push({ where: scanner.where, term: readTerm(scanner, 0) });
    if (next(scanner, /\./y) === null) throw scanner.expected('a full stop after the rule');
  }
  return terms;
}

function next(scanner: Scanner, pattern: RegExp): string | null {
  scanner.skip(BLANK);
  return scanner.take(pattern);
}

function readTerm(scanner: Scanner, depth: number): Term {
  if (depth > DEPTH_MAX) throw scanner.expected('less deeply nested terms');
  if (next(scanner, /\{/y) !== null) return { tuple: readItems(scanner, /\}/y, depth) };
  if (next(scanner, /\[/y) !== null) return readItems(scanner, /\]/y, depth);
  const word = next(scanner, /[a-z][\w@]*|'[^'\\]*'|\d+/y);
  if (word !== null) return /^\d/.test(word) ? Number(word) : word.replaceAll("'", '');
  const isBinary = next(scanner, /<</y) !== null;
  const quoted = next(scanner, STRING);
  if (quoted === null) throw scanner.expected('a tuple, list, atom, number or string');
  if (isBinary && next(scanner, /(?:\/utf8\s*)?>>/y) === null) throw scanner.expected('>>');
  return Buffer.from(
    quoted.slice(1, -1).replace(/\\(x\{[\da-fA-F]{1,5}\}|x[\da-fA-F]{2}|[0-7]{1,3}|.)/gs, (_, code: string) => escaped(code)),
  );
}

function escaped(code: string): string {
  if (/^x./.test(code)) return String.fromCodePoint(Number.parseInt(code.replace(/[x{}]/g, ''), 16));
  return /^[0-7]/.test(code) ? String.fromCodePoint(Number.parseInt(code, 8)) : (ESCAPES[code] ?? code);
}

function readItems(scanner: Scanner, end: RegExp, depth: number): Term[] {
  const items: Term[] = [];
  while (next(scanner, end) === null) {
    if (items.length > 0 && next(scanner, /,/y) === null) throw scanner.expected('a comma or a closing bracket');
    items.push(readTerm(scanner, depth + 1));
  }
  return items;
}

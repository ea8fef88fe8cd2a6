import { RuleMistake } from '../ports.js';

export interface Token {
  /** A string stands in single quotes, and a quoted name in double quotes. */
  readonly kind: 'word' | 'number' | 'string' | 'quoted' | 'symbol' | 'end';
  /** Without quotes. */
  readonly text: string;
  readonly at: number;
  readonly end: number;
}

const SQL_LENGTH_MAX = 65_536;

const GAP = /(?:\s+|--[^\r\n]*|\/\*[\s\S]*?\*\/)*/y;
/** Directly after a dot, a name may begin with a digit, as in `payload.1.2` and `payload.3phase`. */
const NAME_AFTER_DOT = /(?<=[^.]\.)\d[\p{L}\p{M}\p{N}_$]*/uy;
const FORMS: readonly (readonly [Token['kind'], RegExp])[] = [
  ['word', /[\p{L}_$][\p{L}\p{M}\p{N}_$]*/uy],
  ['word', NAME_AFTER_DOT],
  ['number', /\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/y],
  ['string', /'(?:[^']|'')*'/y],
  ['quoted', /"(?:[^"]|"")*"/y],
  ['symbol', /<>|[!<>=]=|=~|\.\.|\/(?!\*)|[-+*=<>()[\],.;]/y],
];

const HINTS: readonly (readonly [RegExp, string])[] = [
  [/['"]/, 'this quote is never closed'],
  [/\//, 'this comment is never closed'],
  [/#/, 'a topic filter needs quotes, as in "sensors/#", and a comment begins with --'],
  [/[‘’“”`]/, `only the straight quotes ' and " are allowed`],
  [/[&|!]/, 'write AND, OR and NOT for conditions, and + to join strings'],
  [/%/, 'write mod for a remainder'],
  [/[\0\ufffd]/, 'the rule is not UTF-8 text'],
];

export function mistakeAt(sql: string, at: number, what: string): RuleMistake {
  const lines = sql.slice(sql.startsWith('\ufeff') ? 1 : 0, at).split(/\r\n?|\n/);
  return new RuleMistake(what, lines.length, [...lines[lines.length - 1]].length + 1);
}

/** The last token has the kind `end`. @throws RuleMistake. */
export function tokensOf(sql: string): Token[] {
  if (sql.length > SQL_LENGTH_MAX) throw mistakeAt(sql, SQL_LENGTH_MAX, `a rule has at most ${SQL_LENGTH_MAX} characters`);
  const tokens: Token[] = [];
  let end = 0;
  for (;;) {
    const at = end + matchAt(GAP, sql, end).length;
    if (at === sql.length) return [...tokens, { kind: 'end', text: '', at: end, end }];
    const token = tokenAt(sql, at);
    tokens.push(token);
    end = token.end;
  }
}

function tokenAt(sql: string, at: number): Token {
  for (const [kind, form] of FORMS) {
    const written = matchAt(form, sql, at);
    if (written === '') continue;
    const hasQuotes = kind === 'string' || kind === 'quoted';
    const text = hasQuotes ? written.slice(1, -1).replaceAll(sql[at].repeat(2), sql[at]) : written;
    return { kind, text, at, end: at + written.length };
  }
  const [character] = sql.slice(at, at + 2);
  const hint = HINTS.find(([form]) => form.test(character))?.[1];
  throw mistakeAt(sql, at, hint ?? `the character ${JSON.stringify(character)} is not allowed here`);
}

function matchAt(form: RegExp, sql: string, at: number): string {
  form.lastIndex = at;
  return form.exec(sql)?.[0] ?? '';
}

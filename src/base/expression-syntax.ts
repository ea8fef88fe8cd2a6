/*
  Regular expressions as operators write them in rules, in the words of JavaScript:

    alternatives => sequence ('|' sequence)*
    sequence     => (atom quantifier?)*
    atom         => character | '.' | '^' | '$' | class | escape | '(' alternatives ')' | '(?:' alternatives ')'
    quantifier   => ('*' | '+' | '?' | '{n}' | '{n,}' | '{n,m}') '?'?

  What cannot be matched in time that is linear in the text is not part of it: back references, looking ahead and behind. Word boundaries and
  named groups are left out as well.

  The dialect `pcre` is that of RabbitMQ's patterns, which name-pattern.ts matches. It also has lookahead and lookbehind, named groups, a
  leading (?i), \A, \z, \b and POSIX classes. A brace or bracket that opens nothing is a literal character there.
*/

/** Pairs of code points, each from and to. */
export interface CharacterSet {
  readonly ranges: readonly number[];
  readonly isNegated: boolean;
}

export type ExpressionNode =
  | { readonly kind: 'empty' | 'begin' | 'end' }
  | { readonly kind: 'set'; readonly set: CharacterSet }
  | { readonly kind: 'sequence' | 'alternatives'; readonly parts: readonly ExpressionNode[] }
  | { readonly kind: 'group'; readonly index: number; readonly part: ExpressionNode }
  | { readonly kind: 'look'; readonly part: ExpressionNode; readonly isAhead: boolean; readonly isNegated: boolean }
  /** `max` -1: without end. */
  | { readonly kind: 'repeat'; readonly part: ExpressionNode; readonly min: number; readonly max: number; readonly isGreedy: boolean };

/** What is wrong with an expression, in words. */
export class ExpressionFault extends Error {}

/** Groups within groups: reading them is recursive. */
const DEPTH_MAX = 50;
const GROUPS_MAX = 99;

const DIGITS = [0x30, 0x39];
const WORD = [0x30, 0x39, 0x41, 0x5a, 0x5f, 0x5f, 0x61, 0x7a];
const BLANK = [0x09, 0x0d, 0x20, 0x20, 0xa0, 0xa0, 0x1680, 0x1680, 0x2000, 0x200a, 0x2028, 0x2029, 0x202f, 0x202f, 0x205f, 0x205f];
const BLANKS = [...BLANK, 0x3000, 0x3000, 0xfeff, 0xfeff];
const LINE_ENDS: CharacterSet = { ranges: [0x0a, 0x0a, 0x0d, 0x0d, 0x2028, 0x2029], isNegated: true };
const CODE_POINT_LAST = 0x10ffff;

const CLASS_BY_LETTER: Readonly<Record<string, CharacterSet>> = {
  d: { ranges: DIGITS, isNegated: false },
  D: { ranges: DIGITS, isNegated: true },
  w: { ranges: WORD, isNegated: false },
  W: { ranges: WORD, isNegated: true },
  s: { ranges: BLANKS, isNegated: false },
  S: { ranges: BLANKS, isNegated: true },
};
const CHARACTER_BY_LETTER: Readonly<Record<string, number>> = { t: 0x09, n: 0x0a, v: 0x0b, f: 0x0c, r: 0x0d };

const POSIX_CLASSES: ReadonlyMap<string, readonly number[]> = new Map([
  ['alpha', [0x41, 0x5a, 0x61, 0x7a]],
  ['alnum', [...DIGITS, 0x41, 0x5a, 0x61, 0x7a]],
  ['digit', DIGITS],
  ['lower', [0x61, 0x7a]],
  ['upper', [0x41, 0x5a]],
  ['space', [0x09, 0x0d, 0x20, 0x20]],
  ['punct', [0x21, 0x2f, 0x3a, 0x40, 0x5b, 0x60, 0x7b, 0x7e]],
  ['word', WORD],
  ['xdigit', [...DIGITS, 0x41, 0x46, 0x61, 0x66]],
]);
/** The escapes of PCRE that match a position, as expressions. */
const POSITION_BY_LETTER: ReadonlyMap<string, string> = new Map([
  ['A', '^'],
  ['z', '$'],
  ['Z', '$'],
  ['b', '(?<=\\w)(?!\\w)|(?<!\\w)(?=\\w)'],
  ['B', '(?<=\\w)(?=\\w)|(?<!\\w)(?!\\w)'],
]);
/** The parser looks this far ahead for a count, a group's name or a POSIX class. */
const PEEKED_MAX = 40;

export type Dialect = 'javascript' | 'pcre';

/** @returns the tree and how many groups are numbered. @throws ExpressionFault. */
export function parseExpression(text: string, dialect: Dialect = 'javascript'): { readonly tree: ExpressionNode; readonly groups: number } {
  const parser = new Parser(text, dialect === 'pcre');
  const tree = parser.readAll();
  return { tree, groups: parser.groups };
}

class Parser {
  groups = 0;
  readonly #characters: readonly string[];
  #at = 0;
  #depth = 0;

  readonly #isPcre: boolean;
  readonly #ignoresCase: boolean;

  constructor(text: string, isPcre: boolean) {
    this.#isPcre = isPcre;
    this.#characters = [...text]; // By code points: a character is never cut in two.
    this.#ignoresCase = this.#takePcre(/^\(\?i\)/) !== null;
  }

  readAll(): ExpressionNode {
    const tree = this.#alternatives();
    if (this.#at < this.#characters.length) throw new ExpressionFault('unmatched )');
    return tree;
  }

  #alternatives(): ExpressionNode {
    const parts = [this.#sequence()];
    while (this.#take('|')) parts.push(this.#sequence());
    return parts.length === 1 ? parts[0] : { kind: 'alternatives', parts };
  }

  #sequence(): ExpressionNode {
    const parts: ExpressionNode[] = [];
    while (this.#at < this.#characters.length && this.#next !== '|' && this.#next !== ')') parts.push(this.#repeated(this.#atom()));
    if (parts.length === 0) return { kind: 'empty' };
    return parts.length === 1 ? parts[0] : { kind: 'sequence', parts };
  }

  #repeated(part: ExpressionNode): ExpressionNode {
    const counts = this.#counts();
    if (counts === null) return part;
    if (part.kind === 'begin' || part.kind === 'end') throw new ExpressionFault('^ and $ cannot be repeated');
    const [min, max] = counts;
    const repeat: ExpressionNode = { kind: 'repeat', part, min, max, isGreedy: !this.#take('?') };
    if (this.#counts() !== null) throw new ExpressionFault('a quantifier after a quantifier');
    return repeat;
  }

  /** How often the atom before is repeated; null: nothing is said. */
  #counts(): readonly [min: number, max: number] | null {
    if (this.#take('*')) return [0, -1];
    if (this.#take('+')) return [1, -1];
    if (this.#take('?')) return [0, 1];
    const isLiteral = this.#isPcre && this.#next === '{' && !/^\{\d+(?:,\d*)?\}/.test(this.#ahead);
    if (isLiteral || !this.#take('{')) return null;
    const min = this.#number();
    let max = min;
    if (this.#take(',')) max = this.#next === '}' ? -1 : this.#number();
    if (!this.#take('}')) throw new ExpressionFault('{ must begin {n}, {n,} or {n,m}; write \\{ for a literal brace');
    if (max >= 0 && max < min) throw new ExpressionFault(`{${min},${max}} has a minimum above its maximum`);
    return [min, max];
  }

  #number(): number {
    let digits = '';
    while (/^\d$/.test(this.#next)) digits += this.#step();
    if (digits === '' || digits.length > 4) throw new ExpressionFault('{ must begin {n}, {n,} or {n,m}; write \\{ for a literal brace');
    return Number(digits);
  }

  #atom(): ExpressionNode {
    const position = this.#isPcre && this.#next === '\\' ? POSITION_BY_LETTER.get(this.#characters[this.#at + 1]) : undefined;
    if (position !== undefined) {
      this.#at += 2;
      return new Parser(position, true).readAll();
    }
    const node = this.#plainAtom();
    return this.#ignoresCase && node.kind === 'set' ? { kind: 'set', set: inBothCases(node.set) } : node;
  }

  #plainAtom(): ExpressionNode {
    const character = this.#step();
    if (this.#isPcre && '{}]'.includes(character)) return { kind: 'set', set: only(character) };
    switch (character) {
      case '(':
        return this.#group();
      case '[':
        return { kind: 'set', set: this.#class() };
      case '.':
        return { kind: 'set', set: LINE_ENDS };
      case '^':
        return { kind: 'begin' };
      case '$':
        return { kind: 'end' };
      case '\\':
        return { kind: 'set', set: this.#escape() };
      case '*':
      case '+':
      case '?':
      case '{':
        throw new ExpressionFault(`a ${character} with nothing before it`);
      case '}':
      case ']':
        throw new ExpressionFault(`unmatched ${character}; write \\${character} for the literal character`);
      default:
        return { kind: 'set', set: only(character) };
    }
  }

  #group(): ExpressionNode {
    this.#depth += 1;
    if (this.#depth > DEPTH_MAX) throw new ExpressionFault(`groups are nested more than ${DEPTH_MAX} deep`);
    let index = -1;
    const look = this.#takePcre(/^\?<?[=!]/);
    if (look !== null || this.#takePcre(/^\?P?<\w+>/) !== null) index = -1;
    else if (this.#take('?')) {
      const kinds = this.#isPcre ? 'atomic groups, conditions and options but a leading (?i)' : 'lookahead, lookbehind and named groups';
      if (!this.#take(':')) throw new ExpressionFault(`${kinds} are not supported; use (...) or (?:...)`);
    } else {
      this.groups += 1;
      index = this.groups;
      if (index > GROUPS_MAX) throw new ExpressionFault(`more than ${GROUPS_MAX} groups`);
    }
    const part = this.#alternatives();
    if (!this.#take(')')) throw new ExpressionFault('unmatched (');
    this.#depth -= 1;
    if (look !== null) return { kind: 'look', part, isAhead: !look.includes('<'), isNegated: look.endsWith('!') };
    return index < 0 ? part : { kind: 'group', index, part };
  }

  #class(): CharacterSet {
    const isNegated = this.#take('^');
    const ranges: number[] = this.#takePcre(/^]/) === null ? [] : [...only(']').ranges];
    while (!this.#take(']')) {
      const from = this.#classMember();
      const isClass = this.#isPcre && (from.isNegated || from.ranges[0] !== from.ranges.at(-1)); // In [\w-.] the hyphen is literal.
      if (this.#next !== '-' || this.#characters[this.#at + 1] === ']' || isClass) {
        ranges.push(...spanOf(from));
        continue;
      }
      this.#step();
      const to = this.#classMember();
      const [first, last] = [singleOf(from), singleOf(to)];
      if (first > last) throw new ExpressionFault('a range in [] is out of order');
      ranges.push(first, last);
    }
    return { ranges, isNegated };
  }

  #classMember(): CharacterSet {
    const posix = this.#next === '[' ? this.#takePcre(/^\[:\^?\w+:]/) : null;
    if (posix !== null) {
      const ranges = POSIX_CLASSES.get(posix.slice(2, -2));
      if (ranges === undefined) throw new ExpressionFault(`the class ${posix} is not supported`);
      return { ranges, isNegated: false };
    }
    const character = this.#step();
    if (character === '') throw new ExpressionFault('unmatched [');
    return character === '\\' ? this.#escape() : only(character);
  }

  #escape(): CharacterSet {
    const letter = this.#step();
    if (letter === '') throw new ExpressionFault('a \\ at the end of the expression');
    if (letter in CLASS_BY_LETTER) return CLASS_BY_LETTER[letter];
    if (letter in CHARACTER_BY_LETTER) return onlyPoint(CHARACTER_BY_LETTER[letter]);
    if (letter === 'x') return onlyPoint(this.#hexadecimal(2));
    if (letter === 'u') return onlyPoint(this.#hexadecimal(4));
    if (/^[1-9]$/.test(letter))
      throw new ExpressionFault('back references are not supported, because they cannot be matched in linear time');
    if (/^[a-z0-9]$/i.test(letter)) throw new ExpressionFault(`\\${letter} is not supported`);
    return only(letter);
  }

  #hexadecimal(digits: number): number {
    let text = '';
    for (let i = 0; i < digits; i += 1) text += this.#step();
    if (text.length !== digits || !/^[0-9a-f]+$/i.test(text))
      throw new ExpressionFault(`\\x and \\u must be followed by 2 and 4 hexadecimal digits`);
    return Number.parseInt(text, 16);
  }

  get #ahead(): string {
    return this.#characters.slice(this.#at, this.#at + PEEKED_MAX).join('');
  }

  /** Takes ASCII syntax that only PCRE has. @returns null if it does not come next. */
  #takePcre(syntax: RegExp): string | null {
    const taken = this.#isPcre ? (syntax.exec(this.#ahead)?.[0] ?? null) : null;
    this.#at += taken?.length ?? 0;
    return taken;
  }

  /** Empty at the end. */
  get #next(): string {
    return this.#characters[this.#at] ?? '';
  }

  #step(): string {
    const character = this.#next;
    this.#at += 1;
    return character;
  }

  #take(character: string): boolean {
    if (this.#next !== character) return false;
    this.#at += 1;
    return true;
  }
}

/** Adds the other case of the ASCII letters. */
function inBothCases({ ranges, isNegated }: CharacterSet): CharacterSet {
  const both = [...ranges];
  for (let i = 0; i < ranges.length; i += 2)
    for (const [first, last, shift] of [
      [0x41, 0x5a, 0x20],
      [0x61, 0x7a, -0x20],
    ]) {
      const [from, to] = [Math.max(ranges[i], first), Math.min(ranges[i + 1], last)];
      if (from <= to) both.push(from + shift, to + shift);
    }
  return { ranges: both, isNegated };
}

function only(character: string): CharacterSet {
  return onlyPoint(character.codePointAt(0) ?? 0);
}

function onlyPoint(point: number): CharacterSet {
  return { ranges: [point, point], isNegated: false };
}

function singleOf({ ranges, isNegated }: CharacterSet): number {
  if (isNegated || ranges.length !== 2 || ranges[0] !== ranges[1]) throw new ExpressionFault('a range in [] from or to a class');
  return ranges[0];
}

/** The ranges that a set stands for within another one. */
function spanOf({ ranges, isNegated }: CharacterSet): readonly number[] {
  if (!isNegated) return ranges;
  const rest: number[] = [];
  let from = 0;
  for (let i = 0; i < ranges.length; i += 2) {
    if (ranges[i] > from) rest.push(from, ranges[i] - 1);
    from = ranges[i + 1] + 1;
  }
  rest.push(from, CODE_POINT_LAST);
  return rest;
}

import { setImmediate as nextTurn } from 'node:timers/promises';

/*
  The reader of JSON from outside. `JSON.parse` cannot be interrupted, and its time and memory follow the number of values. It also accepts
  any nesting, on which `JSON.stringify`, structured cloning and validators overflow the stack. So a text is measured before it is parsed.
*/

/** Leaves room for a request that wraps a payload of the greatest depth that exact-json.ts accepts. */
export const REQUEST_DEPTH_MAX = 256;
/** The longest arguments of an AMQP queue have fewer values. */
export const REQUEST_VALUES_MAX = 16_384;
/** The limit for a message, and for the answer of another server. Parsed values take up to 30 times the memory of their text. */
export const PAYLOAD_VALUES_MAX = 500_000;
/** The limits for `parseJsonLists`. At about 130 bytes and 8 values for an entry, 20 MiB of RabbitMQ's definitions stay below them. */
const LIST_ENTRIES_MAX = 250_000;
const LISTS_VALUES_MAX = 1_500_000;
/** `parseJsonLists` ends its turn after this many characters. */
const TURN_LENGTH = 32 * 1024;

const BLANK = 0x20;
const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const OPENING_BRACKET = 0x5b;
const CLOSING_BRACKET = 0x5d;
const OPENING_BRACE = 0x7b;
const CLOSING_BRACE = 0x7d;
const SPACE = /[ \t\r\n]*/y;
const ESCAPED = /["\\/bfnrt]|u[\da-fA-F]{4}/y;
const LITERAL = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;

/** The text exceeds a limit. The message follows "is". */
export class JsonTooLarge extends SyntaxError {}

/** @throws SyntaxError, which is a JsonTooLarge if the text exceeds a limit. */
export function parseBoundedJson(text: string, valuesMax: number = REQUEST_VALUES_MAX, depthMax: number = REQUEST_DEPTH_MAX): unknown {
  checkJsonBounds(text, valuesMax, depthMax);
  return JSON.parse(text);
}

/** Each comma, array and object counts as one value. @throws JsonTooLarge. */
export function checkJsonBounds(text: string, valuesMax: number, depthMax: number = REQUEST_DEPTH_MAX): void {
  if (text.length > Math.min(valuesMax, depthMax)) endOfValue(text, 0, valuesMax, depthMax);
}

/** Checks a text that is passed on as it is. No value is built, so it needs no limits. @throws SyntaxError. */
export function checkJsonSyntax(text: string): void {
  new SyntaxCheck(text).run();
}

/** Says why parsing failed, in words that follow "is". It never quotes the text, which may hold a secret. */
export function faultOfParsing(error: unknown): string {
  return error instanceof JsonTooLarge ? error.message : 'not valid JSON';
}

/**
 * Cuts an array into the texts of its elements, or an object into those of its members. The caller checks the syntax of each.
 * @param json begins and ends with its brackets. @throws SyntaxError.
 */
export function* partsOfJson(json: string): Generator<string> {
  if (/^(?:\[[ \t\r\n]*\]|\{[ \t\r\n]*\})$/.test(json)) return;
  let end = 0;
  do {
    const start = end + 1;
    end = endOfValue(json, start, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
    yield json.slice(start, end);
  } while (json.charCodeAt(end) === COMMA);
  if (json.slice(end) !== (json.startsWith('[') ? ']' : '}')) throw new SyntaxError('an array or an object does not end properly');
}

/** Parses an object of long lists in many turns. Each entry of a list has the limits of a request. @throws SyntaxError. */
export async function parseJsonLists(text: string): Promise<unknown> {
  const json = text.trim();
  if (json.length <= REQUEST_VALUES_MAX || !json.startsWith('{')) return parseBoundedJson(text);
  await nextTurn();
  checkJsonBounds(json, LISTS_VALUES_MAX);
  await nextTurn();
  const members: [string, unknown][] = [];
  for (const member of partsOfJson(json)) {
    await nextTurn();
    if (members.length === REQUEST_VALUES_MAX) throw tooManyValues(REQUEST_VALUES_MAX);
    const colon = member.indexOf(':', endOfString(member, member.indexOf('"')));
    const name = colon < 0 ? null : parseBoundedJson(member.slice(0, colon));
    if (typeof name !== 'string') throw new SyntaxError('a member of the object has no name');
    const value = member.slice(colon + 1).trim();
    members.push([name, value.startsWith('[') ? await parseList(value) : parseBoundedJson(value)]);
  }
  return Object.fromEntries(members);
}

async function parseList(json: string): Promise<unknown[]> {
  const entries: unknown[] = [];
  let length = 0;
  for (const entry of partsOfJson(json)) {
    length += entry.length;
    if (length > TURN_LENGTH) {
      await nextTurn();
      length = entry.length;
    }
    if (entries.length === LIST_ENTRIES_MAX) throw new JsonTooLarge(`too large: a list has more than ${LIST_ENTRIES_MAX} entries`);
    entries.push(parseBoundedJson(entry));
  }
  return entries;
}

/** Finds the comma or bracket that follows a value, or else the end of the text. `JSON.parse` reads no further than that either. */
function endOfValue(text: string, start: number, valuesMax: number, depthMax: number): number {
  let depth = 0;
  let values = 0;
  for (let at = start; at < text.length; at += 1) {
    const unit = text.charCodeAt(at);
    if (unit === QUOTE) at = endOfString(text, at);
    else if (unit === CLOSING_BRACKET || unit === CLOSING_BRACE) {
      if (depth === 0) return at;
      depth -= 1;
    } else if (unit === COMMA || unit === OPENING_BRACKET || unit === OPENING_BRACE) {
      if (unit !== COMMA) depth += 1;
      else if (depth === 0) return at;
      values += 1;
      if (depth > depthMax) throw new JsonTooLarge(`nested more than ${depthMax} levels deep`);
      if (values > valuesMax) throw tooManyValues(valuesMax);
    }
  }
  return text.length;
}

/** Finds the quote that closes the one at `start`, or else the end of the text. */
function endOfString(text: string, start: number): number {
  const quote = text.indexOf('"', start + 1);
  if (quote < 0) return text.length;
  if (text.charCodeAt(quote - 1) !== BACKSLASH) return quote;
  for (let at = start + 1; at < text.length; at += 1) {
    const unit = text.charCodeAt(at);
    if (unit === QUOTE) return at;
    if (unit === BACKSLASH) at += 1;
  }
  return text.length;
}

function tooManyValues(valuesMax: number): JsonTooLarge {
  return new JsonTooLarge(`too large: it has more than ${valuesMax} values`);
}

class SyntaxCheck {
  readonly #text: string;
  /** The closing brackets of the open arrays and objects. */
  readonly #closers: number[] = [];
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  run(): void {
    const closers = this.#closers;
    do {
      if (closers.at(-1) === CLOSING_BRACE) this.#expect(this.#takeString() && this.#take(COLON));
      if (this.#beginValue() === 'open') continue;
      while (closers.length > 0 && this.#take(closers[closers.length - 1])) closers.pop();
      this.#expect(closers.length === 0 || this.#take(COMMA));
    } while (closers.length > 0);
    this.#takeMatch(SPACE);
    this.#expect(this.#at === this.#text.length);
  }

  #beginValue(): 'open' | 'complete' {
    const closer = this.#take(OPENING_BRACKET) ? CLOSING_BRACKET : this.#take(OPENING_BRACE) ? CLOSING_BRACE : null;
    if (closer === null) this.#expect(this.#takeString() || this.#takeMatch(LITERAL));
    if (closer === null || this.#take(closer)) return 'complete';
    this.#closers.push(closer);
    return 'open';
  }

  /** Skips white space, and then the character if it is next. */
  #take(unit: number): boolean {
    if (this.#text.charCodeAt(this.#at) <= BLANK) this.#takeMatch(SPACE);
    if (this.#text.charCodeAt(this.#at) !== unit) return false;
    this.#at += 1;
    return true;
  }

  #takeString(): boolean {
    if (!this.#take(QUOTE)) return false;
    for (;;) {
      const unit = this.#text.charCodeAt(this.#at);
      this.#expect(unit >= BLANK);
      this.#at += 1;
      if (unit === QUOTE) return true;
      if (unit === BACKSLASH) this.#expect(this.#takeMatch(ESCAPED));
    }
  }

  #takeMatch(pattern: RegExp): boolean {
    pattern.lastIndex = this.#at;
    if (!pattern.test(this.#text)) return false;
    this.#at = pattern.lastIndex;
    return true;
  }

  #expect(isValid: boolean): void {
    if (!isValid) throw new SyntaxError(`unexpected ${this.#at < this.#text.length ? 'character' : 'end'} at position ${this.#at}`);
  }
}

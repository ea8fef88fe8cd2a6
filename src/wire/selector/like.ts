import { SelectorFault } from './tokens.js';

/*
  A LIKE pattern is a row of segments with `%` between them. The first must match at the start, the last at the end, and each other one
  is taken at the first place where it matches. That needs no backtracking, so every character of the text is looked at once.
*/

/** A segment has code points, and this for `_`. */
const ANY = -1;
/** `indexOf` is Boyer-Moore's algorithm, and thus linear, up to this length. */
const NATIVE_SEARCH_LENGTH_MAX = 125;

type Segment = readonly number[];
/** @returns the position after the first match that begins at `from` or later, or -1. */
type Search = (text: string, from: number) => number;

export interface Like {
  readonly test: (text: string) => boolean;
  /** The steps that `test` takes in JavaScript for each character of the text, at most. */
  readonly cost: number;
}

/** @param escapeCharacter one code point, or empty. */
export function compileLike(pattern: string, escapeCharacter: string): Like {
  const segments = split(pattern, escapeCharacter);
  const first = segments[0];
  if (segments.length === 1) return { test: (text) => matchAt(first, text, 0) === text.length, cost: 0 };
  const last = segments[segments.length - 1];
  const inner = segments.slice(1, -1).filter((segment) => segment.length > 0);
  const isPlain = (segment: Segment): boolean => segment.length <= NATIVE_SEARCH_LENGTH_MAX && !segment.includes(ANY);
  const searches = inner.map((segment) => (isPlain(segment) ? nativeSearch(segment) : bitSearch(segment)));
  const test = (text: string): boolean => {
    let at = matchAt(first, text, 0);
    for (let i = 0; i < searches.length && at >= 0; i += 1) at = searches[i](text, at);
    if (at < 0) return false;
    const lastAt = startOfLast(text, last.length);
    return lastAt >= at && matchAt(last, text, lastAt) === text.length;
  };
  return { test, cost: Math.max(0, ...inner.map((segment) => (isPlain(segment) ? 0 : Math.ceil(segment.length / 32)))) };
}

function split(pattern: string, escapeCharacter: string): Segment[] {
  const segments: number[][] = [[]];
  let isEscaped = false;
  for (const character of pattern) {
    const segment = segments[segments.length - 1];
    if (isEscaped || (character !== escapeCharacter && character !== '%' && character !== '_')) {
      segment.push(character.codePointAt(0) ?? 0);
      isEscaped = false;
    } else if (character === escapeCharacter) isEscaped = true;
    else if (character === '_') segment.push(ANY);
    else segments.push([]);
  }
  if (isEscaped) throw new SelectorFault('a LIKE pattern ends with its escape character');
  return segments;
}

/** @returns the position after the match, or -1. */
function matchAt(segment: Segment, text: string, from: number): number {
  let at = from;
  for (const wanted of segment) {
    const codePoint = text.codePointAt(at);
    if (codePoint === undefined || (wanted !== ANY && wanted !== codePoint)) return -1;
    at += codePoint > 0xffff ? 2 : 1;
  }
  return at;
}

/** @returns where the last code points begin. It is negative if the text has fewer. */
function startOfLast(text: string, codePoints: number): number {
  let at = text.length;
  for (let i = 0; i < codePoints && at >= 0; i += 1) at -= (text.codePointAt(at - 2) ?? 0) > 0xffff ? 2 : 1;
  return at;
}

function nativeSearch(segment: Segment): Search {
  const wanted = String.fromCodePoint(...segment);
  return (text, from) => {
    const at = text.indexOf(wanted, from);
    return at < 0 ? -1 : at + wanted.length;
  };
}

/** The shift-and algorithm: bit i of the state says that the first i + 1 code points of the segment match up to here. */
function bitSearch(segment: Segment): Search {
  const words = Math.ceil(segment.length / 32);
  const wildcards = new Int32Array(words);
  for (const [i, wanted] of segment.entries()) if (wanted === ANY) wildcards[i >> 5] |= 1 << i;
  const masks = new Map<number, Int32Array>();
  for (const [i, wanted] of segment.entries()) {
    const mask = masks.get(wanted) ?? wildcards.slice();
    mask[i >> 5] |= 1 << i;
    masks.set(wanted, mask);
  }
  // Most text is ASCII, and an array is several times faster than the map.
  const asciiMasks = Array.from({ length: 128 }, (_, codePoint) => masks.get(codePoint) ?? wildcards);
  const lastBit = 1 << (segment.length - 1);
  const state = new Int32Array(words);
  return (text, from) => {
    state.fill(0);
    for (let at = from; at < text.length;) {
      const codePoint = text.codePointAt(at) ?? 0;
      at += codePoint > 0xffff ? 2 : 1;
      const mask = codePoint < 128 ? asciiMasks[codePoint] : (masks.get(codePoint) ?? wildcards);
      for (let word = 0, carry = 1; word < words; word += 1) {
        const previous = state[word];
        state[word] = ((previous << 1) | carry) & mask[word];
        carry = previous >>> 31;
      }
      if ((state[words - 1] & lastBit) !== 0) return at;
    }
    return -1;
  };
}

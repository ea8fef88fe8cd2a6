/*
  Repetitions within a block, as LZ4 and Snappy write them. Greedy: the latest place with the same four bytes, if they are the same indeed.
*/

/** Positions are u16, and offsets of both codecs reach as far. */
export const BLOCK_BYTES_MAX: number = 65_536;
/** The last bytes of a block are literals, and no match begins close before them (lz4_Block_format.md, "End of block restrictions"). */
const LITERALS_LAST = 5;
const MATCH_STARTS_BEFORE_END = 12;
const MATCH_BYTES_MIN = 4;
const HASH_BITS = 13;
const HASH_FACTOR = 0x9e37_79b1;
/** Where nothing repeats itself, steps grow by one after so many misses. */
const MISSES_PER_STEP_BITS = 6;

/** `matchLength` bytes that are `offset` bytes before, too, behind `literalLength` others. */
export interface MatchSink {
  match(literalsFrom: number, literalLength: number, offset: number, matchLength: number): void;
}

/** @returns where the literals begin that are left, to before `to`. */
export function findMatches(bytes: Uint8Array, from: number, to: number, sink: MatchSink): number {
  const places = new Uint16Array(1 << HASH_BITS); // From `from` on. 0 may be none: what is there is looked at anyway.
  const startsTo = to - MATCH_STARTS_BEFORE_END;
  const matchesTo = to - LITERALS_LAST;
  let literals = from;
  let misses = 0;
  for (let at = from + 1; at <= startsTo;) {
    const four = readFour(bytes, at);
    const slot = Math.imul(four, HASH_FACTOR) >>> (32 - HASH_BITS);
    const before = from + places[slot];
    places[slot] = at - from;
    if (readFour(bytes, before) !== four) {
      at += 1 + (misses >> MISSES_PER_STEP_BITS);
      misses += 1;
      continue;
    }
    let end = at + MATCH_BYTES_MIN;
    for (let same = before + MATCH_BYTES_MIN; end < matchesTo && bytes[end] === bytes[same]; same += 1) end += 1;
    sink.match(literals, at - literals, at - before, end - at);
    literals = end;
    at = end;
    misses = 0;
  }
  return literals;
}

function readFour(bytes: Uint8Array, at: number): number {
  return bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16) | (bytes[at + 3] << 24);
}

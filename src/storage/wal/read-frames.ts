import { entriesOf, type Frame, frameAt, GONE_INDEX, magicFrom, NO_SEGMENT, NOTE_ANSWERED, type PlacedEntry } from './frame.js';

/** The file has two of them. */
export const HALF_BYTES: number = 2 ** 20;

export interface HalfContent {
  /** Of its last frame; 0: it has none. */
  readonly number: number;
  /** Where the next frame would begin. */
  readonly end: number;
  /** Those that may not be in their segments yet. */
  readonly entries: readonly PlacedEntry[];
}

export interface LogContent {
  readonly halves: readonly [HalfContent, HalfContent];
  /** All frames up to this number are in their segments. */
  readonly settled: number;
  /** 0: there are no frames. */
  readonly salt: number;
  /** A frame is missing before others: it is not as it was written. */
  readonly isDamaged: boolean;
  /** Appends up to this one are in its frames, or in long commits. */
  readonly answered: number;
}

/** A frame that was written before those that are looked for. The salt is null where none was read yet. */
interface Earlier {
  readonly number: number;
  readonly salt: number | null;
}

const NOTHING_EARLIER: Earlier = { number: 0, salt: null };

interface Frames {
  readonly last: Earlier | null;
  readonly number: number;
  readonly settled: number;
  readonly end: number;
  readonly entries: readonly (readonly [number: number, entry: PlacedEntry])[];
  readonly isDamaged: boolean;
  readonly answered: number;
}

export function readFrames(memory: Buffer): LogContent {
  const halves = readHalves(memory);
  const settled = Math.max(...halves.map((half) => half.settled));
  const gone = new Map<number, number>();
  for (const { entries } of halves)
    for (const [number, { segment, index }] of entries)
      if (index === GONE_INDEX) gone.set(segment, Math.max(number, gone.get(segment) ?? 0));
  const contentOf = ({ number, end, entries }: Frames): HalfContent => ({
    number,
    end,
    entries: entries.filter(([frame, { segment }]) => frame > settled && frame > (gone.get(segment) ?? 0)).map(([, entry]) => entry),
  });
  return {
    halves: [contentOf(halves[0]), contentOf(halves[1])],
    settled,
    salt: halves[0].last?.salt ?? halves[1].last?.salt ?? 0,
    isDamaged: halves.some(({ isDamaged }) => isDamaged),
    answered: Math.max(...halves.map((half) => half.answered)),
  };
}

/** Where a half seems to be empty its first frame may be damaged: those behind it are known by their numbers, which are above those of the other half. */
function readHalves(memory: Buffer): readonly [Frames, Frames] {
  const first = readHalf(memory, 0, null);
  const second = readHalf(memory, HALF_BYTES, null);
  if (first.number === 0) return [readHalf(memory, 0, second.last ?? NOTHING_EARLIER), second];
  return [first, second.number === 0 ? readHalf(memory, HALF_BYTES, first.last) : second];
}

/**
 * The frames of one half in order. Behind them is what was there before the half was used again: frames with lower numbers. A frame is one write, and
 * none begins before the last one was flushed. So one that cannot be read is the end, torn when the power went, unless a later one follows it.
 */
function readHalf(memory: Buffer, from: number, earlier: Earlier | null): Frames {
  const to = from + HALF_BYTES;
  const entries: (readonly [number, PlacedEntry])[] = [];
  let last = earlier;
  let [number, settled, answered, end] = [0, 0, 0, from];
  let isDamaged = false;
  for (let at = from; at >= 0;) {
    const frame = frameAt(memory, at, to);
    if (frame === null || !follows(frame, last, isDamaged)) {
      at = last === null ? -1 : laterFrame(memory, at + 1, to, last);
      isDamaged ||= at >= 0;
      continue;
    }
    for (const entry of entriesOf(memory, at, frame.end))
      if (entry.segment !== NO_SEGMENT) entries.push([frame.number, entry]);
      else if (entry.group === NOTE_ANSWERED) answered = Math.max(answered, entry.index);
    settled = Math.max(settled, frame.settled);
    ({ number, end } = frame);
    last = frame;
    at = end;
  }
  return { last, number, settled, end, entries, isDamaged, answered };
}

function follows(frame: Frame, last: Earlier | null, isAfterDamage: boolean): boolean {
  if (last === null) return true;
  return isOf(frame, last) && (isAfterDamage ? frame.number > last.number : frame.number === last.number + 1);
}

/** Where the next frame begins that was written later; -1 if there is none. */
function laterFrame(memory: Buffer, from: number, to: number, last: Earlier): number {
  for (let at = magicFrom(memory, from, to); at >= 0; at = magicFrom(memory, at + 1, to)) {
    const frame = frameAt(memory, at, to);
    if (frame !== null && isOf(frame, last) && frame.number > last.number) return at;
  }
  return -1;
}

function isOf({ salt }: Frame, last: Earlier): boolean {
  return last.salt === null || salt === last.salt;
}

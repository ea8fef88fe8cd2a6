/*
  Lengths of time and sizes as people write them, and back.

    duration => number unit, unit: ms s m h d, or the word     "10s" "1.5h" "7d" "7 days" "0s"      to milliseconds
    size     => number unit, unit: B, kB MB GB TB (1000), KiB MiB GiB TiB (1024)                    to bytes

  A bare number is milliseconds, respectively bytes; whether that was meant is judged in bare-numbers.ts. Upper and lower case are alike, except
  that "M" is no unit of time: it means months as often as minutes. Results are whole, not negative, and exact.
*/

const MS_BY_UNIT: ReadonlyMap<string, number> = new Map([
  ['ms', 1],
  ['s', 1000],
  ['m', 60_000],
  ['h', 3_600_000],
  ['d', 86_400_000],
]);

/** `d` for `days`. */
const UNIT_BY_WORD: ReadonlyMap<string, string> = new Map([
  ...['msec', 'millisecond', 'milliseconds'].map((word) => [word, 'ms'] as const),
  ...['sec', 'secs', 'second', 'seconds'].map((word) => [word, 's'] as const),
  ...['min', 'mins', 'minute', 'minutes'].map((word) => [word, 'm'] as const),
  ...['hour', 'hours'].map((word) => [word, 'h'] as const),
  ...['day', 'days'].map((word) => [word, 'd'] as const),
]);

const BYTES_BY_UNIT: ReadonlyMap<string, number> = new Map([
  ['b', 1],
  ['kb', 1000],
  ['mb', 1000 ** 2],
  ['gb', 1000 ** 3],
  ['tb', 1000 ** 4],
  ['kib', 1024],
  ['mib', 1024 ** 2],
  ['gib', 1024 ** 3],
  ['tib', 1024 ** 4],
]);

/** @returns milliseconds, or null if the text is not a length of time. */
export function parseDuration(text: string): number | null {
  return ambiguityOfDuration(text) === null ? parseAmount(text, MS_BY_UNIT) : null;
}

/** @returns the advice for a duration such as `6M`, which may mean months or minutes; null for any other text. */
export function ambiguityOfDuration(text: string): string | null {
  const amount = /^(\d{1,15}(?:\.\d{1,6})?)\s*M$/.exec(text.trim())?.[1];
  if (amount === undefined) return null;
  return `${text.trim()} is ambiguous: write "${Number((Number(amount) * 30).toFixed(6))}d" or "${amount}m"`;
}

/** @returns bytes, or null if the text is not a size. */
export function parseSize(text: string): number | null {
  return parseAmount(text, BYTES_BY_UNIT);
}

function parseAmount(text: string, factorByUnit: ReadonlyMap<string, number>): number | null {
  const match = /^(\d{1,15}(?:\.\d{1,6})?)\s*([a-z]*)$/i.exec(text.trim());
  if (match === null) return null;
  const word = match[2].toLowerCase();
  const unit = UNIT_BY_WORD.get(word) ?? word;
  const factor = unit === '' ? 1 : factorByUnit.get(unit);
  if (factor === undefined) return null;
  const amount = Math.round(Number(match[1]) * factor);
  return Number.isSafeInteger(amount) ? amount : null;
}

/** The shortest exact form: 10000 is `10s`. */
export function formatDuration(ms: number): string {
  if (ms === 0) return '0s';
  for (const [unit, factor] of [...MS_BY_UNIT].reverse()) if (ms % factor === 0) return `${ms / factor}${unit}`;
  return `${ms}ms`;
}

/** The shortest exact form: 67108864 is `64MiB`. */
export function formatSize(bytes: number): string {
  if (bytes === 0) return '0B';
  for (const unit of ['TiB', 'TB', 'GiB', 'GB', 'MiB', 'MB', 'KiB', 'kB']) {
    const factor = BYTES_BY_UNIT.get(unit.toLowerCase());
    if (factor !== undefined && bytes % factor === 0) return `${bytes / factor}${unit}`;
  }
  return `${bytes}B`;
}

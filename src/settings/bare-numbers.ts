import { formatDuration, formatSize, parseDuration, parseSize } from './units.js';

/*
  A number without a unit: was it meant as the program reads it? Many count time in seconds and memory in MiB, and `session_expiry_max = 3600` would end
  sessions after 3.6 s. One rule for all settings, from what each is like:

    A duration is milliseconds, unless seconds are much likelier. Likely is what is near the usual value, and short to write: 3600000 is 1h and not
    1000h, 86400 is 1d and not 86400ms. What is less than a hundred-thousandth of the usual is never wanted.
    A size is bytes, unless it has three digits or less where thousands of times as much is usual.

  What is read as it stands is spelled out in a warning; what is not is refused with the spellings to choose from.
*/

/** What a setting is like: enough to judge a number. Milliseconds or bytes. */
export interface AmountScale {
  readonly kind: 'duration' | 'size';
  /** Its default. 0: it has none, or no limit. */
  readonly usual: number;
  /** A size that users are likely to set, where the default is no limit. */
  readonly typical?: number;
  readonly min: number;
  readonly max: number;
}

export interface BareNumberRemark {
  readonly isFault: boolean;
  /** Follows the value: `is read as 30 s; write "30s"`. */
  readonly what: string;
}

/** How much likelier seconds must be, as a power of ten. */
const SECONDS_LIKELIER = 0.9;
const NEVER_WANTED = 100_000;
const BYTES_UNUSUAL = 2500;

/** @returns null if nothing is to be said, or if the number is out of bounds however it is read, which the schema tells. */
export function judgeBareNumber(amount: number, scale: AmountScale): BareNumberRemark | null {
  if (!(amount > 0) || amount > scale.max) return null;
  return scale.kind === 'duration' ? judgeDuration(amount, scale) : judgeSize(amount, scale);
}

/** A text that has digits alone, as a number; null if it has more, such as a unit. */
export function bareNumberIn(text: string): number | null {
  return /^\s*\d[\d_]*(\.\d+)?\s*$/.test(text) ? Number(text.replaceAll('_', '')) : null;
}

/** What somebody typed as an option. @returns the amount, null if it is none, and what is to be said about it. */
export function readAmount(text: string, scale: AmountScale): { readonly amount: number | null; readonly remark: BareNumberRemark | null } {
  const bare = bareNumberIn(text);
  if (bare !== null) return { amount: Math.round(bare), remark: judgeBareNumber(bare, scale) };
  return { amount: scale.kind === 'duration' ? parseDuration(text) : parseSize(text), remark: null };
}

function judgeDuration(amount: number, scale: AmountScale): BareNumberRemark | null {
  const usual = scale.usual > 0 ? scale.usual : Math.sqrt(1000 * scale.max);
  const unlikely = (ms: number): number => Math.abs(Math.log10(ms / usual)) + digitsOf(ms);
  const seconds = amount * 1000;
  const fitsSeconds = seconds >= scale.min && seconds <= scale.max;
  const isMeantSo =
    Number.isInteger(amount) &&
    amount >= scale.min &&
    amount * NEVER_WANTED >= usual &&
    !(fitsSeconds && unlikely(amount) - unlikely(seconds) > SECONDS_LIKELIER);
  if (!isMeantSo) return { isFault: true, what: `has no unit: ${spellings(amount, usual, scale)}` };
  return spelledOut(formatDuration(amount));
}

/** Of the number that people would write. Nobody says 500m for 30000 s. */
function digitsOf(ms: number): number {
  const written = formatDuration(ms);
  const amount = Number.parseInt(written, 10);
  return String(amount >= 100 && /[mh]$/.test(written) ? ms / 1000 : amount).length;
}

/** `3600 seconds are "1h" (or "3600s"), 3600 milliseconds "3600ms"`; for a small number the units that it may have. */
function spellings(amount: number, usual: number, { min, max }: AmountScale): string {
  const inSeconds = Number.isInteger(amount) ? formatDuration(amount * 1000) : `${amount}s`;
  if (inSeconds !== `${amount}s`) {
    const asRead = amount >= min ? `, ${amount} milliseconds "${amount}ms"` : '';
    return `${amount} seconds are "${inSeconds}" (or "${amount}s")${asRead}`;
  }
  const units = [['d', 86_400_000] as const, ['h', 3_600_000] as const, ['m', 60_000] as const, ['s', 1000] as const];
  const distance = (factor: number): number => Math.abs(Math.log(usual / (amount * factor)));
  const [nearest] = units.filter(([, factor]) => amount * factor <= max).sort(([, a], [, b]) => distance(a) - distance(b));
  const likely = nearest === undefined || nearest[0] === 's' || amount >= 100 ? [] : [nearest[0]];
  return `write ${orList([...likely, 's', ...(amount >= min ? ['ms'] : [])].map((unit) => `"${amount}${unit}"`))}`;
}

function orList(words: readonly string[]): string {
  return words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} or ${words[words.length - 1]}`;
}

function judgeSize(amount: number, scale: AmountScale): BareNumberRemark | null {
  const usual = scale.usual > 0 ? scale.usual : (scale.typical ?? Math.sqrt(scale.max));
  const isInBounds = amount >= scale.min;
  if (isInBounds && amount * BYTES_UNUSUAL >= usual) return null;
  if (amount >= 1000) return isInBounds ? spelledOut(formatSize(amount)) : null;
  const units = [['KiB', 2 ** 10] as const, ['MiB', 2 ** 20] as const, ['GiB', 2 ** 30] as const];
  const distance = (factor: number): number => Math.abs(Math.log(usual / (amount * factor)));
  const [nearest] = units
    .filter(([, factor]) => amount * factor >= scale.min && amount * factor <= scale.max)
    .sort(([, a], [, b]) => distance(a) - distance(b));
  const choices = [...(nearest === undefined ? [] : [`"${amount}${nearest[0]}"`]), ...(isInBounds ? [`"${amount}B"`] : [])];
  return { isFault: true, what: `has no unit: write ${orList(choices)}` };
}

function spelledOut(written: string): BareNumberRemark {
  return { isFault: false, what: `is read as ${written.replace(/(?<=\d)(?=[A-Za-z])/, ' ')}; write "${written}"` };
}

import * as z from 'zod';
import { ambiguityOfDuration, formatDuration, formatSize, parseDuration, parseSize } from '../../settings/units.js';

/* The options of a connector arrive as text. Each form reads one kind of value, and has a default and a description. */

const BOOLEAN_BY_WORD: ReadonlyMap<string, boolean> = new Map([
  ...['true', 'yes', 'on', '1'].map((word) => [word, true] as const),
  ...['false', 'no', 'off', '0'].map((word) => [word, false] as const),
]);

/** The forms of the options in `T`, for `z.strictObject`. */
export type OptionForms<T> = { readonly [Name in keyof T]: z.ZodType<T[Name]> };

export function textOption(fallback: string, description: string): z.ZodType<string> {
  return z.string().default(fallback).describe(description);
}

export function requiredOption(description: string): z.ZodType<string> {
  return z.string({ error: 'this option is required' }).min(1, 'this option must not be empty').describe(description);
}

export function booleanOption(fallback: boolean, description: string): z.ZodType<boolean> {
  const read = (text: string): boolean | null => BOOLEAN_BY_WORD.get(text.toLowerCase()) ?? null;
  return parsedOption(String(fallback), description, read, () => 'expected true or false');
}

export function integerOption(fallback: number, min: number, max: number, description: string): z.ZodType<number> {
  const read = (text: string): number | null => (/^[+-]?\d+$/.test(text) ? within(Number(text), min, max) : null);
  return parsedOption(String(fallback), description, read, () => `expected a whole number from ${min} to ${max}`);
}

/** The items are separated by commas. The empty text is the empty list. */
export function listOption(fallback: readonly string[], description: string): z.ZodType<readonly string[]> {
  return z
    .string()
    .transform((text) => text.split(',').flatMap((item) => item.trim() || []))
    .prefault(fallback.join(','))
    .describe(description);
}

/** Takes a choice in any case, and gives it as `choices` spells it. */
export function choiceOption<const T extends string>(choices: readonly T[], fallback: NoInfer<T>, description: string): z.ZodType<T> {
  const read = (text: string): T | null => choices.find((choice) => choice.toLowerCase() === text.toLowerCase()) ?? null;
  return parsedOption(fallback, description, read, () => `expected one of ${choices.join(', ')}`);
}

/** Gives milliseconds. A number other than 0 needs a unit, because seconds and milliseconds are equally likely to be meant. */
export function durationOption(fallbackMs: number, minMs: number, maxMs: number, description: string): z.ZodType<number> {
  const read = (text: string): number | null => (Number(text) > 0 ? null : within(parseDuration(text), minMs, maxMs));
  const expected = `expected a duration with a unit (ms, s, m, h, d) from ${formatDuration(minMs)} to ${formatDuration(maxMs)}`;
  return parsedOption(formatDuration(fallbackMs), description, read, (text) => ambiguityOfDuration(text) ?? expected);
}

export function bytesOption(fallback: number, min: number, max: number, description: string): z.ZodType<number> {
  const read = (text: string): number | null => within(parseSize(text), min, max);
  return parsedOption(formatSize(fallback), description, read, () => `expected a size from ${formatSize(min)} to ${formatSize(max)}`);
}

/** @param read gets the trimmed text, and returns null to refuse it with the message of `faultOf`. */
export function parsedOption<T>(
  fallback: string,
  description: string,
  read: (text: string) => T | null,
  faultOf: (text: string) => string,
): z.ZodType<T> {
  return z
    .string()
    .transform((text, context) => {
      const value = read(text.trim());
      if (value !== null) return value;
      context.addIssue({ code: 'custom', message: faultOf(text) });
      return z.NEVER;
    })
    .prefault(fallback)
    .describe(description) as z.ZodType<T>;
}

function within(value: number | null, min: number, max: number): number | null {
  return value !== null && value >= min && value <= max ? value : null;
}

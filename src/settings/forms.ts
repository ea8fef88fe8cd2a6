import * as z from 'zod';
import type { AmountScale } from './bare-numbers.js';
import type { PlaceKind } from './places.js';
import { ambiguityOfDuration, formatDuration, formatSize, parseDuration, parseSize } from './units.js';

// For all schemas of the process. Most of them read a few values in its life, and to compile one takes longer than that.
z.config({ jitless: true });

/* Forms that settings have: lengths of time, sizes and counts, each with its bounds. */

export const SECOND = 1000;
export const DAY: number = 86_400 * SECOND;
export const MIB: number = 2 ** 20;

type Amount = z.ZodDefault<z.ZodPipe<z.ZodUnion<readonly [z.ZodString, z.ZodNumber]>, z.ZodTransform<number, string | number>>>;

/** A text or a bare number that `parse` understands, within bounds. What it is like is in the schema, for `as-meant.ts`. */
function amount(scale: AmountScale, meaning: string): Amount {
  const { kind, usual, min, max } = scale;
  const [parse, format, form] =
    kind === 'duration'
      ? ([parseDuration, formatDuration, 'a duration like "10s" (ms, s, m, h, d)'] as const)
      : ([parseSize, formatSize, 'a size like "64MiB" (B, kB, MB, GB, KiB, MiB, GiB)'] as const);
  return z
    .union([z.string(), z.number()], `must be ${form}`)
    .transform((value, context) => {
      const parsed = parse(String(value));
      if (parsed === null || parsed < min || parsed > max) {
        const wanted = parsed === null ? `is not ${form}` : `is not between ${format(min)} and ${format(max)}`;
        const ambiguity = kind === 'duration' ? ambiguityOfDuration(String(value)) : null;
        context.addIssue({ code: 'custom', message: ambiguity ?? `${JSON.stringify(value)} ${wanted}` });
        return z.NEVER;
      }
      return parsed;
    })
    .default(usual)
    .describe(meaning)
    .meta({ scale });
}

export function duration(defaultMs: number, minMs: number, maxMs: number, meaning: string): Amount {
  return amount({ kind: 'duration', usual: defaultMs, min: minMs, max: maxMs }, meaning);
}

export function size(defaultBytes: number, minBytes: number, maxBytes: number, meaning: string): Amount {
  return amount({ kind: 'size', usual: defaultBytes, min: minBytes, max: maxBytes }, meaning);
}

/** A size whose default is 0, for no limit. A number without a unit is judged by `typicalBytes`. */
export function sizeLimit(typicalBytes: number, maxBytes: number, meaning: string): Amount {
  return amount({ kind: 'size', usual: 0, typical: typicalBytes, min: 0, max: maxBytes }, meaning);
}

export function count(defaultCount: number, min: number, max: number, meaning: string): z.ZodDefault<z.ZodInt> {
  return z.int().min(min).max(max).default(defaultCount).describe(meaning);
}

/** In per cent: 80 or "80%". */
export function percent(defaultPercent: number, meaning: string): z.ZodDefault<z.ZodInt> {
  return count(defaultPercent, 1, 100, meaning).meta({ isPercent: true });
}

/** A file that a setting names; what it is relative to is in places.ts. */
export function file(meaning: string): z.ZodDefault<z.ZodString> {
  return z.string().default('').describe(meaning).meta(FILE);
}

/** The setting `<key>_file`, which every secret has beside it. secret-sources.ts reads the file into `<key>`. */
export function secretFile(key: string): z.ZodDefault<z.ZodString> {
  return z
    .string()
    .default('')
    .describe(`File that contains the value of ${key}, as one line`)
    .meta({ ...FILE, isSecretFile: true });
}

/** As `secretFile`, for a table whose values are secrets. */
export function secretFiles(key: string): z.ZodDefault<z.ZodRecord<z.ZodString, z.ZodString>> {
  return z
    .record(z.string().max(255), z.string().min(1).meta(FILE))
    .default({})
    .describe(`Further entries of ${key}, each with the file that contains its value`)
    .meta({ isSecretFile: true });
}

/** For schemas of files that have a form of their own. */
export const FILE: { readonly place: PlaceKind } = { place: 'file' };

import { createHash } from 'node:crypto';
import { deflateSync, inflateSync } from 'node:zlib';
import * as z from 'zod';
import type { HeldSegment } from '../../../journal/snapshot/held-segment.js';
import { WireViolation } from '../../../wire/violation.js';

/** The backups of one chain, including its full backup. */
export const LINKS_MAX = 1000;
const MANIFEST_BYTES_MAX = 256 * 2 ** 20;

/** The data that a broker need not send again. */
export interface HeldData {
  /** The number of lanes with log groups, to which the lane numbers of the segments refer. It is 0 before the first snapshot. */
  readonly groupLanes: number;
  readonly segments: readonly HeldSegment[];
  readonly objects: readonly string[];
}

/** Everything that a restore of the backup consists of, whichever link of its chain has it. It is stored as deflated JSON. */
export interface Manifest extends HeldData {
  /** The ids of the links, from the full backup to this one. */
  readonly chain: readonly string[];
  readonly clusterId: string;
  readonly takenAtMs: number;
  /** See `pageName`. */
  readonly pages: readonly string[];
}

const WHOLE = z.int().min(0);
const SAMPLE = z.tuple([WHOLE.max(2 ** 48 - 2), z.int(), WHOLE]);
const RUN = z.object({ group: WHOLE.max(0xffff), last: SAMPLE, samples: z.array(SAMPLE).max(2), summary: z.int() });
const SEGMENT = z.object({ lane: WHOLE, id: WHOLE, state: z.enum(['partial', 'open', 'sealed']), bytes: WHOLE, runs: z.array(RUN) });
const HELD_FIELDS = { groupLanes: WHOLE, segments: z.array(SEGMENT), objects: z.array(z.string()) };

export const HELD_DATA: z.ZodType<HeldData> = z.object(HELD_FIELDS);
const MANIFEST: z.ZodType<Manifest> = z.object({
  ...HELD_FIELDS,
  chain: z.array(z.string()).min(1).max(LINKS_MAX),
  clusterId: z.string(),
  takenAtMs: WHOLE.max(2 ** 48),
  pages: z.array(z.string()),
});

export function encodeManifest(manifest: Manifest): Buffer {
  return deflateSync(JSON.stringify(manifest));
}

/** @throws WireViolation. */
export function decodeManifest(bytes: Uint8Array): Manifest {
  try {
    return MANIFEST.parse(JSON.parse(inflateSync(bytes, { maxOutputLength: MANIFEST_BYTES_MAX }).toString()));
  } catch {
    throw new WireViolation('it is not a valid manifest');
  }
}

/** A page is one part of a lane's table. It is named by its content, so an increment stores only the pages that have changed. */
export function pageName(lane: number, part: Uint8Array): string {
  return `${lane}/${createHash('sha256').update(part).digest().toString('base64url', 0, 18)}`;
}

export function segmentKey(lane: number, id: number): string {
  return `${lane}/${id}`;
}

/** The lanes that a split adds, each with the lane whose sealed segments it inherits (journal/split/README.md). */
export function forksOf(from: number, to: number): { readonly lane: number; readonly parent: number }[] {
  return Array.from({ length: from === 0 ? 0 : Math.max(0, to - from) }, (_, at) => ({ lane: from + at, parent: (from + at) % from }));
}

/** The held segments under another number of lanes. Unsealed ones are given up, because a split divides their entries. */
export function segmentsAfterSplit(segments: readonly HeldSegment[], from: number, to: number): readonly HeldSegment[] {
  if (from === to) return segments;
  const sealed = segments.filter(({ lane, state }) => lane < from && state === 'sealed');
  const inherited = forksOf(from, to).flatMap(({ lane, parent }) =>
    sealed.filter((segment) => segment.lane === parent).map((segment) => ({ ...segment, lane })),
  );
  return [...sealed, ...inherited];
}

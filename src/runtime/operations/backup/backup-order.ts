import * as z from 'zod';
import { HELD_DATA, type HeldData } from './manifest.js';

/* What robust-ctl asks of the node, as one line of JSON. The two may differ in version. */

/** Asks for a new snapshot, without the data that is held. */
export interface PassOrder {
  readonly kind: 'pass';
  readonly id: string;
  /** It rises with each request for this backup. */
  readonly attempt: number;
  /** The number of earlier passes, and the bytes that they have stored. */
  readonly resumes: number;
  readonly copiedBytes: number;
  /** The names of the backup and of its base, for messages. The base of a full backup is null. */
  readonly location: string;
  readonly base: string | null;
  /** The cluster that the held data is from; null if there is none. */
  readonly clusterId: string | null;
  readonly held: HeldData;
}

/** Reports how the backup has ended. The error is null if it is saved and verified. */
export interface OutcomeOrder {
  readonly kind: 'outcome';
  readonly id: string;
  readonly error: string | null;
  /** The size of the saved backup. The node sends more, because robust-ctl drops the parts that the base already has. */
  readonly storedBytes?: number | undefined;
}

export type BackupOrder = PassOrder | OutcomeOrder;

const TEXT = z.string().transform((text) => text.slice(0, 1000));

export const BACKUP_ORDER: z.ZodType<BackupOrder> = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('pass'),
    id: z.guid(),
    attempt: z.int(),
    resumes: z.int(),
    copiedBytes: z.int(),
    location: TEXT,
    base: TEXT.nullable(),
    clusterId: TEXT.nullable(),
    held: HELD_DATA,
  }),
  z.object({ kind: z.literal('outcome'), id: z.guid(), error: TEXT.nullable(), storedBytes: z.int().optional() }),
]);

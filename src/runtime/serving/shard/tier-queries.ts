import type { StreamId } from '../../../journal/ports.js';
import type { Collected } from '../../../journal/tiering/ports.js';
import { ObjectError, type StoredObject } from '../../../storage/objects/ports.js';
import { jobsByOwner } from '../../core/threads/long-jobs.js';
import type { AskedShard } from './questions.js';

/** A text says why the store could not be listed or cleaned. */
export type CollectionOutcome = Collected | string;

const collectionsOf = jobsByOwner<CollectionOutcome>();

/** Runs one collection for each `job`. @returns null while it runs. */
function pollCollection(
  { journal: { tiering } }: AskedShard,
  { job, isDryRun }: { readonly job: string; readonly isDryRun: boolean },
): Promise<CollectionOutcome | null> {
  return collectionsOf(tiering).poll(`${isDryRun} ${job}`, async () => {
    try {
      return await tiering.collect(isDryRun);
    } catch (error) {
      if (error instanceof ObjectError) return error.message;
      throw error;
    }
  });
}

/** Null means all streams. */
type Scope = { readonly stream: StreamId | null };

function upload({ journal, inTurn }: AskedShard, { stream }: Scope): null {
  inTurn(() => journal.tiering.hurry(stream));
  return null;
}

/** @returns the number of bytes. */
function evict({ journal, inTurn }: AskedShard, { stream, isDryRun }: Scope & { readonly isDryRun: boolean }): Promise<number> {
  return new Promise((resolve) => inTurn(() => resolve(journal.tiering.evict(stream, isDryRun))));
}

function listObjects({ journal }: AskedShard, ask: Scope & { readonly after: string; readonly countMax: number }): readonly StoredObject[] {
  return journal.tiering.objects(ask.stream, ask.after, ask.countMax);
}

export const TIER_QUERIES = [
  { name: 'tier-status', on: 'lanes', isRepeatable: true, run: ({ journal }: AskedShard) => journal.tiering.status() },
  { name: 'tier-upload', on: 'lanes', isRepeatable: true, run: upload },
  { name: 'tier-evict', on: 'lanes', run: evict },
  { name: 'tier-objects', on: 'lanes', isRepeatable: true, run: listObjects },
  { name: 'tier-collect', on: 'lanes', run: pollCollection },
] as const;

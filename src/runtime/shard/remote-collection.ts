import type { Collected, Tiering } from '../../journal/tiering/ports.js';
import { ObjectError } from '../../storage/objects/ports.js';
import { jobsByOwner } from '../operators/long-jobs.js';

/** A text says why the store could not be listed or cleaned. */
export type CollectionOutcome = Collected | string;

const collectionsOf = jobsByOwner<CollectionOutcome>();

/** Runs one collection for each `job`. @returns null while it runs. */
export function pollCollection(tiering: Tiering, job: string, isDryRun: boolean): Promise<CollectionOutcome | null> {
  return collectionsOf(tiering).poll(`${isDryRun} ${job}`, async () => {
    try {
      return await tiering.collect(isDryRun);
    } catch (error) {
      if (error instanceof ObjectError) return error.message;
      throw error;
    }
  });
}

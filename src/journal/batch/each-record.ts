import { BatchError } from './batch-error.js';
import type { BatchView } from './batch-view.js';
import { CODEC } from './layout.js';

/**
 * Visits the records of a batch until `visit` returns false. Earlier versions stored compressed batches unread, so their records end where they cannot be read.
 * @returns whether all could be read, as far as they were wanted.
 */
export function eachRecord(batch: BatchView, visit: () => boolean): boolean {
  try {
    while (batch.next()) {
      if (batch.codec !== CODEC.none) batch.checkHeaders();
      if (!visit()) break;
    }
    return true;
  } catch (error) {
    if (!(error instanceof BatchError)) throw error;
    return false;
  }
}

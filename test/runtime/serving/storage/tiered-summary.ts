import type { StreamTierStatus } from '../../../../src/journal/tiering/ports.js';
import { summaryOf, type TieringSummary } from '../../../../src/runtime/serving/storage/tiering-summary.js';

/** The summary of a journal with four log groups and one tiered stream. */
export function tieredSummary(stream: Partial<StreamTierStatus>, uploadFault: string | null = null): TieringSummary {
  const streams = [{ stream: 7, localBytes: 0, remoteBytes: 0, lagBytes: 0, lagMs: 0, ...stream }];
  return summaryOf({ streams, objects: 1, expiredObjects: 0, uploadedBytes: 0, evictedBytes: 0, deletedObjects: 0, uploadFault }, 4);
}

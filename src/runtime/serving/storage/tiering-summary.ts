import { joinCheckpointStatuses } from '../../../journal/checkpoints/checkpoint-pace.js';
import type { StreamTierStatus, TieringStatus } from '../../../journal/tiering/ports.js';

/** Only the largest streams are reported, to bound the messages between threads and the number of series. */
const STREAMS_MAX = 1000;

/** The tiering of several journals together. Only a log group's leader counts it, so the summaries of all nodes add up to the cluster's. */
export interface TieringSummary extends Omit<StreamTierStatus, 'stream'>, TieringStatus {
  /** The log groups of these journals. Each has up to an object's worth of records waiting when all is well. */
  readonly logGroups: number;
}

/** The totals include the streams that are left out. */
export function summaryOf(status: TieringStatus, logGroups: number): TieringSummary {
  return { ...status, ...totalOf(status.streams), logGroups };
}

export function joinSummaries(summaries: readonly TieringSummary[]): TieringSummary {
  const sumOf = (count: (summary: TieringSummary) => number): number => summaries.reduce((sum, summary) => sum + count(summary), 0);
  const streams = new Map<number, StreamTierStatus>();
  for (const part of summaries.flatMap((summary) => summary.streams)) {
    const known = streams.get(part.stream);
    streams.set(part.stream, known === undefined ? part : { stream: part.stream, ...totalOf([known, part]) });
  }
  return {
    ...totalOf(summaries),
    streams: [...streams.values()].sort((left, right) => sizeOf(right) - sizeOf(left)).slice(0, STREAMS_MAX),
    logGroups: sumOf(({ logGroups }) => logGroups),
    objects: sumOf(({ objects }) => objects),
    expiredObjects: sumOf(({ expiredObjects }) => expiredObjects),
    uploadedBytes: sumOf(({ uploadedBytes }) => uploadedBytes),
    evictedBytes: sumOf(({ evictedBytes }) => evictedBytes),
    deletedObjects: sumOf(({ deletedObjects }) => deletedObjects),
    uploadFault: summaries.find(({ uploadFault }) => uploadFault !== null)?.uploadFault ?? null,
    checkpoint: joinCheckpointStatuses(summaries.map(({ checkpoint }) => checkpoint)),
  };
}

function totalOf(parts: readonly Omit<StreamTierStatus, 'stream'>[]): Omit<StreamTierStatus, 'stream'> {
  const total = { localBytes: 0, remoteBytes: 0, lagBytes: 0, lagMs: 0 };
  for (const { localBytes, remoteBytes, lagBytes, lagMs } of parts) {
    total.localBytes += localBytes;
    total.remoteBytes += remoteBytes;
    total.lagBytes += lagBytes;
    total.lagMs = Math.max(total.lagMs, lagMs);
  }
  return total;
}

function sizeOf({ localBytes, remoteBytes }: StreamTierStatus): number {
  return localBytes + remoteBytes;
}

import { createHash } from 'node:crypto';
import type { StreamId } from '../../../journal/ports.js';

/** Hexadecimal digits of a topic's id that say whose cluster it is; the others are the number of its stream, which is never used again. */
const CLUSTER_DIGITS = 24;
const STREAM_DIGITS = 8;

export function clusterHashOf(clusterId: string): string {
  return createHash('sha256').update(clusterId).digest('hex');
}

export function topicIdOf(clusterHash: string, stream: StreamId): string {
  return clusterHash.slice(0, CLUSTER_DIGITS) + stream.toString(16).padStart(STREAM_DIGITS, '0');
}

export function streamIdOf(topicId: string): StreamId {
  return Number.parseInt(topicId.slice(CLUSTER_DIGITS), 16);
}

import type { GroupId, Journal } from '../../journal/ports.js';
import { murmur2 } from '../streams/murmur2.js';

const NO_STREAM = 0;
const ENCODER = new TextEncoder();

/**
 * The log group on disk that keeps the facts about a key, for good: a session, a consumer group, a transactional id or an exclusive filter.
 * The hash is part of the data format.
 */
export function homeOf(journal: Pick<Journal, 'groupOf'>, key: string): GroupId {
  return journal.groupOf(NO_STREAM, murmur2(ENCODER.encode(key)) & 0x7fff_ffff);
}

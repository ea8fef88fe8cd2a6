import { BrokerError } from '../../base/errors.js';
import type { ShardId } from '../../broker/core/model.js';
import type { Enquiries } from '../operations/operators/enquiries.js';

/** Sessions that are looked at on each shard. A node with more is assumed to have persistent ones among them. */
const SESSIONS_MAX = 1000;
const ALL_SESSIONS = { sort: 'name', afterValue: 0, tenant: '', after: '', limit: SESSIONS_MAX, match: '' } as const;

/**
 * What a broker by itself would lose with its journal, in words. Empty if nothing. Retained messages are records of a stream.
 * @throws BrokerError RMQ-1024 if a shard does not answer.
 */
export async function holdingsOfShards(enquiries: Pick<Enquiries, 'ask'>, shardCount: number): Promise<string> {
  let records = 0;
  let hasSessions = false;
  for (let shard: ShardId = 0; shard < shardCount; shard += 1) {
    const totals = await enquiries.ask(shard, { kind: 'totals', streams: null });
    const sessions = await enquiries.ask(shard, { kind: 'sessions', ask: ALL_SESSIONS });
    if (totals === null || sessions === null) throw new BrokerError('RMQ-1024', `(shard ${shard})`);
    for (const stream of totals.body) records += stream.records;
    hasSessions ||= sessions.body.total > SESSIONS_MAX || sessions.body.sessions.some(({ expirySeconds }) => expirySeconds !== 0);
  }
  const messages = records === 1 ? '1 stored or retained message' : `${records} stored or retained messages`;
  return [...(records > 0 ? [messages] : []), ...(hasSessions ? ['persistent sessions'] : [])].join(' and ');
}

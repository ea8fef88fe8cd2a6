import { askAll } from '../../../base/ask-all.js';
import { ACKNOWLEDGE, type AcknowledgementBatch, type ShareFault, type ShareName } from '../../../broker/queues/shares/ports.js';
import { mayRead } from '../../../broker/topics/streams/rights.js';
import { DONE, type Outcome, refusal } from '../answers/topic-changes.js';
import { ERROR } from '../error-codes.js';
import { type TopicPartition, topicPartition } from '../groups/topic-partitions.js';
import { SHARE_ACKNOWLEDGE } from '../messages/share-records.js';
import { type Exchange, type Route, route } from '../route.js';
import type { RequestOf } from '../wire/api.js';
import { refusalOfMember } from './member-routes.js';
import { CLOSES, SESSION_PARTITIONS_MAX, type ShareSession, type ShareSessions } from './share-sessions.js';

/* ShareAcknowledge, and the steps that ShareFetch has in common with it. */

/** Without a hint at the leader, a client that gets NOT_LEADER_OR_FOLLOWER asks for metadata. */
export const NO_LEADER = { leaderId: -1, leaderEpoch: -1 } as const;
export const EMPTY_RESPONSE = { throttleTimeMs: 0, acquisitionLockTimeoutMs: 0, responses: [], nodeEndpoints: [] } as const;

export const SHARE_FAULTS: Readonly<Record<ShareFault, Outcome>> = {
  unavailable: refusal(ERROR.notLeaderOrFollower, 'this broker cannot reach the leader of the partition'),
  unknown: refusal(ERROR.unknownTopicOrPartition, 'the share group does not exist, or does not read this partition'),
  'no-room': refusal(ERROR.kafkaStorageError, 'the broker has reached its limit of share-partitions; delete unused share groups'),
  unreadable: refusal(ERROR.kafkaStorageError, 'the stored records cannot be read'),
  'not-held': refusal(ERROR.invalidRecordState, 'the member does not hold all these records; their locks may have expired'),
  'never-acquired': refusal(ERROR.invalidRequest, 'the offsets are past the acquired records'),
  'no-renewal': refusal(ERROR.invalidRecordState, 'share.renew.acknowledge.enable is false for this group'),
};

interface PartitionId {
  readonly topicId: string;
  readonly partitionIndex: number;
}

export interface Acknowledged extends PartitionId {
  readonly batches: AcknowledgementBatch[];
  outcome: Outcome;
}

export function shareAcknowledgeRoute(sessions: ShareSessions): Route {
  return route(SHARE_ACKNOWLEDGE, (request, exchange) => {
    const { client, answer } = exchange;
    const groupId = request.groupId ?? '';
    const memberId = request.memberId ?? '';
    const session =
      refusalOfMember(exchange, groupId, memberId) ??
      refusalOfSize(request) ??
      sessions.resume(client, groupId, memberId, request.shareSessionEpoch);
    if ('errorCode' in session) return answer({ ...EMPTY_RESPONSE, ...session });
    acknowledgeAll(session, request, exchange, (acknowledged) => {
      const partitions = Array.from(acknowledged.values(), ({ topicId, partitionIndex, outcome }) => ({
        ...outcome,
        topicId,
        partitionIndex,
        currentLeader: NO_LEADER,
      }));
      const respond = (): void =>
        answer({ ...EMPTY_RESPONSE, ...DONE, acquisitionLockTimeoutMs: session.lockMs, responses: inTopics(partitions) });
      if (request.shareSessionEpoch === CLOSES) sessions.close(client, session, respond);
      else respond();
    });
  });
}

/** The partitions of a request are checked in one turn. */
export function refusalOfSize({ topics }: Pick<RequestOf<typeof SHARE_ACKNOWLEDGE>, 'topics'>): Outcome | null {
  if (topics.reduce((sum, { partitions }) => sum + partitions.length, 0) <= SESSION_PARTITIONS_MAX) return null;
  return refusal(ERROR.invalidRequest, `a request can name at most ${SESSION_PARTITIONS_MAX} partitions`);
}

/** Applies the acknowledgements of a request, and calls back with the outcome for each partition when they are durable. */
export function acknowledgeAll(
  session: ShareSession,
  { topics, isRenewAck }: Pick<RequestOf<typeof SHARE_ACKNOWLEDGE>, 'topics' | 'isRenewAck'>,
  exchange: Exchange<never>,
  done: (acknowledged: ReadonlyMap<TopicPartition, Acknowledged>) => void,
): void {
  const all = new Map<TopicPartition, Acknowledged>();
  for (const { topicId, partitions } of topics)
    for (const { partitionIndex, acknowledgementBatches } of partitions) {
      const key = topicPartition(topicId, partitionIndex);
      const entry: Acknowledged = all.get(key) ?? { topicId, partitionIndex, batches: [], outcome: DONE };
      for (const batch of acknowledgementBatches) entry.batches.push(batch);
      all.set(key, entry);
    }
  const acknowledge = (entry: Acknowledged, settle: () => void): void => {
    const finish = (outcome: Outcome): void => {
      entry.outcome = outcome;
      settle();
    };
    const name = refusalOfBatches(entry.batches, isRenewAck) ?? shareNameOf(exchange, session.groupId, entry);
    if ('errorCode' in name) finish(name);
    else if (entry.batches.length === 0) finish(DONE);
    else exchange.kafka.shares.acknowledge(session, name, entry.batches, (fault) => finish(fault === null ? DONE : SHARE_FAULTS[fault]));
  };
  askAll([...all.values()], acknowledge, () => done(all));
}

/** Checks that a partition exists and that the client may read it. */
export function shareNameOf(
  { kafka, client }: Exchange<never>,
  group: string,
  { topicId, partitionIndex }: PartitionId,
): ShareName | Outcome {
  const { tenantName: tenant } = client;
  const topic = kafka.topics.findById(tenant, topicId);
  // These errors have no messages, because one response can have very many of them.
  if (topic === null) return { errorCode: ERROR.unknownTopicId, errorMessage: null };
  if (!mayRead(kafka.broker, client, topic)) return { errorCode: ERROR.topicAuthorizationFailed, errorMessage: null };
  if (partitionIndex < 0 || partitionIndex >= topic.partitionCount) return { errorCode: ERROR.unknownTopicOrPartition, errorMessage: null };
  return { group, address: { tenant, stream: topic.name, topicId, partition: partitionIndex } };
}

export function inTopics<Partition extends PartitionId>(all: Iterable<Partition>): { topicId: string; partitions: Partition[] }[] {
  const byTopic = Map.groupBy(all, ({ topicId }) => topicId);
  return Array.from(byTopic, ([topicId, partitions]) => ({ topicId, partitions }));
}

function refusalOfBatches(batches: readonly AcknowledgementBatch[], mayRenew: boolean): Outcome | null {
  const typeMax = mayRenew ? ACKNOWLEDGE.renew : ACKNOWLEDGE.reject;
  let previousLast = -1;
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
    if (firstOffset <= previousLast || firstOffset > lastOffset)
      return refusal(ERROR.invalidRequest, 'the offsets of acknowledgements must ascend and must not overlap');
    if (types.length !== 1 && types.length !== lastOffset - firstOffset + 1)
      return refusal(ERROR.invalidRequest, 'a batch of acknowledgements needs one type, or one for each offset');
    if (types.some((type) => type < ACKNOWLEDGE.gap || type > typeMax))
      return refusal(ERROR.invalidRequest, 'unknown type of acknowledgement, or a renewal without IsRenewAck');
    previousLast = lastOffset;
  }
  return null;
}

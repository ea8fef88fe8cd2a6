import type { Acquired, ShareName } from '../../../broker/queues/shares/ports.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import { DONE, type Outcome, refusal } from '../answers/topic-changes.js';
import { KafkaConnection } from '../connection.js';
import { ERROR } from '../error-codes.js';
import { askGroupHome, OTHER_OWNER } from '../groups/own-names.js';
import type { TopicPartition } from '../groups/topic-partitions.js';
import { SHARE_FETCH } from '../messages/share-records.js';
import { redirectsOf } from '../redirects.js';
import { type Exchange, type Route, route } from '../route.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { acknowledgeAll, EMPTY_RESPONSE, inTopics, NO_LEADER, refusalOfSize, SHARE_FAULTS, shareNameOf } from './acknowledge.js';
import { refusalOfMember } from './member-routes.js';
import { CLOSES, OPENS, type SessionPartition, type ShareSession, type ShareSessions } from './share-sessions.js';

/** The records of one response, unless its first batch is larger. */
const RESPONSE_BYTES_MAX = 8 * 2 ** 20;
/** It bounds the work of one request, and the acknowledgements in the next. */
const RECORDS_MAX = 10_000;
/** The values of `share.acquire.mode` (KIP-1206). */
const BATCH_OPTIMIZED = 0;
const RECORD_LIMIT = 1;
const NO_BYTES = new Uint8Array(0);
const NO_SESSION = refusal(ERROR.shareSessionNotFound, 'the nodes that store the group are unavailable');

type Request = RequestOf<typeof SHARE_FETCH>;
type Response = ResponseOf<typeof SHARE_FETCH>;
type Fetched = Response['responses'][number]['partitions'][number] & { readonly topicId: string };

/** A ShareFetch first makes its acknowledgements durable, and then acquires records. */
export function shareFetchRoute(sessions: ShareSessions): Route {
  const serve = (request: Request, exchange: Exchange<Response>): void => {
    const session = sessionOf(sessions, request, exchange);
    if ('errorCode' in session) {
      exchange.answer({ ...EMPTY_RESPONSE, ...session });
      return;
    }
    const topics = hasAcknowledgements(request) ? request.topics : [];
    acknowledgeAll(session, { topics, isRenewAck: request.isRenewAck }, exchange, (acknowledged) => {
      const respond = (fetched: Map<TopicPartition, Fetched> = new Map()): void => {
        for (const [key, { topicId, partitionIndex, outcome }] of acknowledged)
          fetched.set(key, {
            ...(fetched.get(key) ?? withoutRecords(topicId, partitionIndex, DONE)),
            acknowledgeErrorCode: outcome.errorCode,
            acknowledgeErrorMessage: outcome.errorMessage,
          });
        exchange.answer({ ...EMPTY_RESPONSE, ...DONE, acquisitionLockTimeoutMs: session.lockMs, responses: inTopics(fetched.values()) });
      };
      if (request.shareSessionEpoch === CLOSES) sessions.close(exchange.client, session, respond);
      else if (request.isRenewAck) respond();
      else fetchRecords(session, request, exchange, respond);
    });
  };
  return route(SHARE_FETCH, (request, exchange) => {
    const groupId = request.groupId ?? '';
    // A share session needs no membership, so the group's owner is checked when it opens.
    if (request.shareSessionEpoch !== OPENS || refusalOfMember(exchange, groupId, request.memberId ?? '') !== null)
      return serve(request, exchange);
    askGroupHome(exchange.kafka.broker, exchange.client, groupId, (isAdmitted) => {
      if (isAdmitted === true && exchange.client.isOpen) serve(request, exchange);
      else exchange.answer({ ...EMPTY_RESPONSE, ...(isAdmitted === false ? OTHER_OWNER : NO_SESSION) });
    });
  });
}

function hasAcknowledgements({ topics }: Request): boolean {
  return topics.some(({ partitions }) => partitions.some(({ acknowledgementBatches }) => acknowledgementBatches.length > 0));
}

function sessionOf(sessions: ShareSessions, request: Request, exchange: Exchange<Response>): ShareSession | Outcome {
  const { shareSessionEpoch: epoch, shareAcquireMode, maxBytes, minBytes, maxRecords, maxWaitMs } = request;
  const { client } = exchange;
  const groupId = request.groupId ?? '';
  const memberId = request.memberId ?? '';
  const refused = refusalOfMember(exchange, groupId, memberId) ?? refusalOfSize(request);
  if (refused !== null) return refused;
  if (shareAcquireMode !== BATCH_OPTIMIZED && shareAcquireMode !== RECORD_LIMIT)
    return refusal(ERROR.invalidRequest, 'unknown acquire mode');
  if (request.isRenewAck && [maxBytes, minBytes, maxRecords, maxWaitMs].some((limit) => limit !== 0))
    return refusal(ERROR.invalidRequest, 'with IsRenewAck, MaxBytes, MinBytes, MaxRecords and MaxWaitMs must be 0');
  if (epoch === OPENS && hasAcknowledgements(request))
    return refusal(ERROR.invalidRequest, 'the request that opens a share session cannot have acknowledgements');
  const session = epoch === OPENS ? sessions.open(client, groupId, memberId) : sessions.resume(client, groupId, memberId, epoch);
  if ('errorCode' in session || epoch === CLOSES) return session;
  const added = request.topics.map(({ topicId, partitions }) => ({ topicId, partitions: partitions.map((each) => each.partitionIndex) }));
  return sessions.update(client, session, added, epoch === OPENS ? [] : request.forgottenTopicsData) ?? session;
}

function fetchRecords(
  session: ShareSession,
  request: Request,
  exchange: Exchange<Response>,
  done: (fetched: Map<TopicPartition, Fetched>) => void,
): void {
  const { kafka, client } = exchange;
  const isRedirected = redirectsOf(kafka.node, client.listener);
  const fetched = new Map<TopicPartition, Fetched>();
  const polled = new Map<ShareName, [TopicPartition, SessionPartition]>();
  const note = (key: TopicPartition, partition: SessionPartition, outcome: Outcome): void => {
    if (outcome !== DONE || !partition.isQuiet) fetched.set(key, withoutRecords(partition.topicId, partition.partitionIndex, outcome));
    partition.isQuiet = outcome === DONE;
  };
  let needsRefresh = false;
  for (const [key, partition] of session.partitions) {
    const name = shareNameOf(exchange, session.groupId, partition);
    const target =
      'errorCode' in name ? null : kafka.topics.logOf(client.tenantName, { name: name.address.stream }, partition.partitionIndex);
    if ('errorCode' in name) note(key, partition, name);
    else if (target === null || isRedirected(target.group)) note(key, partition, SHARE_FAULTS.unavailable);
    else {
      needsRefresh ||= partition.name === null;
      partition.name = name;
      polled.set(name, [key, partition]);
    }
  }
  const { epoch } = session;
  const bytesMax = Math.min(request.maxBytes, RESPONSE_BYTES_MAX);
  const poll = {
    reader: session,
    names: [...polled.keys()],
    needsRefresh,
    recordsMax: Math.min(request.maxRecords, RECORDS_MAX),
    bytesMax,
    bytesMin: Math.min(request.minBytes, bytesMax),
    batchSize: request.batchSize,
    isExact: request.shareAcquireMode === RECORD_LIMIT,
    waitMs: request.maxWaitMs,
    // Responses leave in order, so a later request of the session ends the wait.
    isWanted: () => session.epoch === epoch && client.isOpen && !client.isClosing,
  };
  kafka.shares.poll(poll, (results) => {
    for (const [name, [key, partition]] of polled) {
      const result = results.get(name);
      note(key, partition, typeof result === 'string' ? SHARE_FAULTS[result] : DONE);
      if (typeof result !== 'object') continue;
      const { topicId, partitionIndex } = partition;
      fetched.set(key, { ...withoutRecords(topicId, partitionIndex, DONE), records: result.records, acquiredRecords: result.ranges });
      if (session.partitions.delete(key)) session.partitions.set(key, partition);
      countSent(exchange, topicId, result);
    }
    done(fetched);
  });
}

function withoutRecords(topicId: string, partitionIndex: number, { errorCode, errorMessage }: Outcome): Fetched {
  return {
    topicId,
    partitionIndex,
    errorCode,
    errorMessage,
    acknowledgeErrorCode: ERROR.none,
    currentLeader: NO_LEADER,
    records: NO_BYTES,
    acquiredRecords: [],
  };
}

function countSent({ kafka: { broker, topics }, client }: Exchange<Response>, topicId: string, { records, ranges }: Acquired): void {
  const count = ranges.reduce((sum, { firstOffset, lastOffset }) => sum + lastOffset - firstOffset + 1, 0);
  const topic = topics.findById(client.tenantName, topicId);
  broker.counts[COUNT.kafkaRecordsSent] += count;
  if (topic !== null && client instanceof KafkaConnection) client.activity?.read(topic, count, records.length, broker.nowMs);
}

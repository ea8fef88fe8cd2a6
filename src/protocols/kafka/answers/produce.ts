import { APPENDED } from '../../../broker/publish/appended.js';
import { type CheckedBatch, checkBatch } from '../../../broker/publish/checked-batch.js';
import type { StoredBatch } from '../../../broker/publish/ports.js';
import { publishBatch } from '../../../broker/publish/publish-batch.js';
import { mayWrite } from '../../../broker/streams/rights.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import type { Client } from '../client.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { PRODUCE } from '../messages/records.js';
import { type KafkaContext, type Route, route } from '../route.js';
import { rulesOf } from './topic-rules.js';

/** From this version on producers may compress with zstd (KIP-110). */
const ZSTD_SINCE = 7;
/** And from this one on they know that a transaction can be aborted and begun anew (KIP-890). */
const KNOWS_ABORTABLE = 11;
const NO_TIME = -1;
const NO_BYTES = new Uint8Array(0);
const ACKS = [-1, 0, 1];
/** So many records are told why they are refused: an answer must not be much longer than its request. */
const REASONS_MAX = 100;

/** Of a partition. Filled in where each is found out: some producers send records one by one, and there is one for each. */
interface Answer {
  readonly index: number;
  errorCode: ErrorCode;
  baseOffset: number;
  logAppendTimeMs: number;
  recordErrors: readonly { readonly batchIndex: number; readonly batchIndexErrorMessage: string | null }[];
  errorMessage: string | null;
}
const NO_ERRORS: Answer['recordErrors'] = [];

/** Each partition's batch is stored as it came. Acknowledged is what is durable, whether one or all are asked for: this node is all. */
export const produceRoute: Route = route(PRODUCE, ({ acks, topicData }, exchange) => {
  const { kafka, client, version } = exchange;
  const answers: { name: string; topicId: string; partitionResponses: Answer[] }[] = [];
  let open = 1;
  const settle = (): void => {
    open -= 1;
    if (open > 0) return;
    // Without an answer too it keeps its place until now: requests that wait for the disk are what holds a producer back.
    if (acks === 0) exchange.answerNothing();
    else exchange.answer({ responses: answers });
  };
  for (const { name, topicId, partitionData } of topicData) {
    const partitionResponses: Answer[] = [];
    answers.push({ name, topicId, partitionResponses });
    for (const { index, records } of partitionData) {
      const answer: Answer = {
        index,
        errorCode: ERROR.none,
        baseOffset: -1,
        logAppendTimeMs: NO_TIME,
        recordErrors: NO_ERRORS,
        errorMessage: null,
      };
      partitionResponses.push(answer);
      open += 1;
      const done = (): void => {
        if (acks === 0 && answer.errorCode !== ERROR.none) client.close(); // There is no other way to tell.
        settle();
      };
      if (ACKS.includes(acks)) store(kafka, client, name, records ?? NO_BYTES, version, answer, done);
      else refuse(answer, ERROR.invalidRequiredAcks, done);
    }
  }
  settle();
});

function store(
  { broker, topics }: KafkaContext,
  client: Client,
  name: string,
  bytes: Uint8Array,
  version: number,
  answer: Answer,
  done: () => void,
): void {
  const { tenantName: tenant } = client;
  const { index: partition } = answer;
  const topic = topics.find(tenant, name);
  if (topic !== null && !mayWrite(broker, client, topic)) {
    refuse(answer, ERROR.topicAuthorizationFailed, done);
    return;
  }
  const isThere = topic !== null && partition >= 0 && partition < topic.partitionCount;
  const target = isThere ? topics.logOf(tenant, topic, partition) : null;
  if (topic === null || target === null) {
    refuse(answer, ERROR.unknownTopicOrPartition, done);
    return;
  }
  const rules = rulesOf(topic);
  const checked = checkBatch(bytes, version < ZSTD_SINCE ? { ...rules, allowsZstd: false } : rules, broker.nowMs);
  if (checked.fault !== null) {
    const { why, records } = checked;
    answer.errorMessage = why;
    answer.recordErrors = records.map((batchIndex, at) => ({ batchIndex, batchIndexErrorMessage: at < REASONS_MAX ? why : null }));
    refuse(answer, errorOf(checked), done);
    return;
  }
  const { recordCount, maxTimestampMs } = checked;
  broker.counts[COUNT.kafkaRecordsReceived] += recordCount;
  publishBatch(broker, { tenant, target, bytes: checked.bytes, recordCount, maxTimestampMs, topics: topic.records }, (stored) => {
    answer.errorCode = outcomeOf(stored, version);
    answer.baseOffset = stored.baseOffset;
    if (rules.hasAppendTime) answer.logAppendTimeMs = maxTimestampMs;
    done();
  });
}

function refuse(answer: Answer, errorCode: ErrorCode, done: () => void): void {
  answer.errorCode = errorCode;
  done();
}

/** As a Kafka 4 answers. */
function errorOf({ fault }: CheckedBatch): ErrorCode {
  switch (fault) {
    case 'bad-checksum':
      return ERROR.corruptMessage;
    case 'too-large':
      return ERROR.messageTooLarge;
    case 'bad-codec':
      return ERROR.unsupportedCompressionType;
    case 'bad-timestamp':
      return ERROR.invalidTimestamp;
    default:
      return ERROR.invalidRecord;
  }
}

/** A full disk is a storage error, too: clients try again. */
function outcomeOf({ outcome, refusal }: StoredBatch, version: number): ErrorCode {
  if (refusal === 'no-transaction') return version < KNOWS_ABORTABLE ? ERROR.invalidTxnState : ERROR.transactionAbortable;
  if (refusal === 'fenced') return ERROR.invalidProducerEpoch;
  if (refusal === 'out-of-order') return ERROR.outOfOrderSequenceNumber;
  return outcome === APPENDED.durable ? ERROR.none : ERROR.kafkaStorageError;
}

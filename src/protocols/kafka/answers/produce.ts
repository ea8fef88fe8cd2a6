import { assert } from '../../../base/assert.js';
import { isTurnSpent } from '../../../broker/core/turn-budget.js';
import { isDirect } from '../../../broker/topics/direct/ports.js';
import { countRecords } from '../../../broker/topics/flow/batch-rates.js';
import { intakeOn } from '../../../broker/topics/intake/ports.js';
import { APPENDED } from '../../../broker/topics/publish/appended.js';
import { BatchWindow } from '../../../broker/topics/publish/batch-window.js';
import { type CheckedBatch, checkBatch, type RefusedBatch, transactionalProducerOf } from '../../../broker/topics/publish/checked-batch.js';
import type { BatchRequest, StoredBatch } from '../../../broker/topics/publish/ports.js';
import type { StreamTopic } from '../../../broker/topics/streams/ports.js';
import { mayWrite } from '../../../broker/topics/streams/rights.js';
import { KAFKA_DROP } from '../../../telemetry/metrics/drops.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import { KafkaConnection } from '../connection.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { PRODUCE } from '../messages/records.js';
import { redirectsOf } from '../redirects.js';
import { RefusedSequences } from '../refused-sequences.js';
import { type Exchange, type KafkaContext, type Route, route } from '../route.js';
import { ADDS_PARTITIONS, ProduceAdmission } from '../transactions/produce-admission.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { rulesOf } from './topic-rules.js';

/** From this version on producers may compress with zstd (KIP-110). */
const ZSTD_SINCE = 7;
/** And from this one on they know that a transaction can be aborted and begun anew (KIP-890). */
const KNOWS_ABORTABLE = 11;
const NONE = -1;
const NO_BYTES = new Uint8Array(0);
const ACKS = [-1, 0, 1];
const ACKS_ALL = -1;
/** Refused records that get a reason, in each batch, and that are listed at all, in each request. */
const REASONS_MAX = 100;
const RECORD_ERRORS_MAX = 2 ** 16;
/** A request may inflate this many bytes, and INFLATION_MAX more for each byte of its batches. Its other batches get a retriable error. */
const INFLATED_BYTES_FREE = 64 * 2 ** 20;
const INFLATION_MAX = 100;
/** The bytes that one request may have in flight. A commit is built in one turn, so a long request must not make it long. */
const STORING_BYTES_MAX = 24 * 2 ** 20;

type Request = RequestOf<typeof PRODUCE>;
type Response = ResponseOf<typeof PRODUCE>;

/** The result for one partition. It is filled in place, since some producers send one request for each record. */
interface Answer {
  readonly index: number;
  errorCode: ErrorCode;
  baseOffset: number;
  logAppendTimeMs: number;
  logStartOffset: number;
  recordErrors: readonly { readonly batchIndex: number; readonly batchIndexErrorMessage: string | null }[];
  errorMessage: string | null;
}
const NO_TOPICS: Request['topicData'] = [];
const NO_ERRORS: Answer['recordErrors'] = [];

export function produceRoute(kafka: KafkaContext): Route {
  const window = new BatchWindow(kafka.broker);
  const directWindow = new BatchWindow(kafka.broker);
  return route(PRODUCE, (request, exchange) => new Produce(request, exchange, window, directWindow).begin());
}

/*
  One request. Each partition's batch is checked and stored in order; a batch is acknowledged when it is durable, whatever `acks` asks for.

  Most requests are handed to the journal within their turn. A request is suspended when the turn is spent, the window of batches in flight is full,
  or a batch needs another thread. Its remaining batches are then copied out of the frame, and later requests of its connection wait behind it.
*/
class Produce {
  readonly #acks: number;
  readonly #transactionalId: string | null;
  /** Dropped once all batches are started: what waits for the disk survives collections of garbage, which costs more than the request. */
  #topicData: Request['topicData'];
  readonly #exchange: Exchange<Response>;
  readonly #connection: KafkaConnection;
  /** Shared by the Produce requests of the shard. */
  readonly #window: BatchWindow;
  /** Batches for direct streams count here instead, so that a slow remote store holds up no other producer. */
  readonly #directWindow: BatchWindow;
  readonly #responses: { name: string; topicId: string; partitionResponses: Answer[] }[];
  /** The next batch. */
  #topicAt = 0;
  #partitionAt = 0;
  /** Batches without a result, and one more until all have been started. */
  #open = 1;
  #storingBytes = 0;
  /** Continues the request when it waits for its own batches to be stored. */
  #onStored: (() => void) | null = null;
  #inflatedBytesLeft = INFLATED_BYTES_FREE;
  #recordErrorsLeft = RECORD_ERRORS_MAX;
  /** Null until the request has a batch of a transaction. */
  #admission: ProduceAdmission | null = null;
  /** The rest of the frame, once the request was suspended, and the byte offset in the frame's memory at which it began. */
  #copy: Uint8Array | null = null;
  #copiedFrom = 0;

  constructor(request: Request, exchange: Exchange<Response>, window: BatchWindow, directWindow: BatchWindow) {
    assert(exchange.client instanceof KafkaConnection, 'Produce is served on the shard of its connection');
    this.#acks = request.acks;
    this.#transactionalId = request.transactionalId;
    this.#topicData = request.topicData;
    // Lists of their final length: one that grows by `push` takes room for 17 elements.
    this.#responses = new Array(request.topicData.length);
    this.#exchange = exchange;
    this.#connection = exchange.client;
    this.#window = window;
    this.#directWindow = directWindow;
  }

  begin(): void {
    const window = this.#window;
    if (window.isFull || window.hasWaiting) window.wait(this.#suspend());
    else this.#run();
  }

  #run(): void {
    const topicData = this.#topicData;
    const { broker, topics } = this.#exchange.kafka;
    const window = this.#window;
    let isFirst = true;
    for (; this.#topicAt < topicData.length; this.#topicAt += 1, this.#partitionAt = 0) {
      const { name, topicId, partitionData } = topicData[this.#topicAt];
      this.#responses[this.#topicAt] ??= { name, topicId, partitionResponses: new Array(partitionData.length) };
      while (this.#partitionAt < partitionData.length) {
        if (this.#storingBytes >= STORING_BYTES_MAX) {
          this.#onStored = this.#suspend();
          return;
        }
        if (!isFirst && (window.isFull || isTurnSpent(broker))) {
          window.wait(this.#suspend());
          return;
        }
        if (this.#directWindow.isFull && isDirect(topics.find(this.#exchange.client.tenantName, name))) {
          this.#directWindow.wait(this.#suspend());
          return;
        }
        isFirst = false;
        const { index, records } = partitionData[this.#partitionAt];
        if (!this.#start(name, index, this.#bytesOf(records))) return;
      }
    }
    this.#topicData = NO_TOPICS;
    if (this.#copy !== null) {
      this.#copy = null;
      this.#connection.release();
    }
    this.#settle();
  }

  /** Copies the remaining batches, which lie in one frame. @returns what continues the request. */
  #suspend(): () => void {
    if (this.#copy === null) {
      const rest = this.#topicData
        .slice(this.#topicAt)
        .flatMap(({ partitionData }, at) => partitionData.slice(at === 0 ? this.#partitionAt : 0));
      const first = rest.find(({ records }) => records !== null)?.records ?? NO_BYTES;
      const last = rest.findLast(({ records }) => records !== null)?.records ?? NO_BYTES;
      const span = new Uint8Array(first.buffer, first.byteOffset, last.byteOffset + last.length - first.byteOffset);
      this.#copiedFrom = first.byteOffset;
      // A frame outside the arena was queued by its connection, and is a copy already.
      const { transport } = this.#exchange.kafka.broker;
      const from = first.byteOffset - transport.arena.byteOffset;
      this.#copy = first.buffer === transport.arena.buffer ? transport.keepInput(from, from + span.length) : span;
      this.#connection.hold();
    }
    return () => this.#run();
  }

  #bytesOf(records: Uint8Array | null): Uint8Array {
    if (records === null || this.#copy === null) return records ?? NO_BYTES;
    const from = records.byteOffset - this.#copiedFrom;
    return this.#copy.subarray(from, from + records.length);
  }

  /** Refuses the next batch, or begins to store it. @returns false if the request was suspended. */
  #start(name: string, index: number, bytes: Uint8Array): boolean {
    const fault = this.#faultOfTransaction(bytes);
    if (fault === null) return false;
    const answer: Answer = {
      index,
      errorCode: ERROR.none,
      baseOffset: NONE,
      logAppendTimeMs: NONE,
      logStartOffset: NONE,
      recordErrors: NO_ERRORS,
      errorMessage: null,
    };
    this.#responses[this.#topicAt].partitionResponses[this.#partitionAt] = answer;
    this.#partitionAt += 1;
    this.#open += 1;
    const refusal = fault === ERROR.transactionalIdAuthorizationFailed ? fault : this.#check(name, bytes, fault, answer);
    if (refusal !== ERROR.none && refusal !== null) this.#end(answer, refusal);
    return refusal !== null;
  }

  /** A batch of a transaction needs the right to its transactional id, and that id's producer id. @returns null if the request was suspended. */
  #faultOfTransaction(bytes: Uint8Array): ErrorCode | null {
    const producer = transactionalProducerOf(bytes);
    if (producer === null) return ERROR.none;
    const { kafka, version } = this.#exchange;
    this.#admission ??= new ProduceAdmission(kafka, this.#connection, this.#transactionalId, version);
    return this.#admission.faultOf({ producer, topicData: this.#topicData, topicAt: this.#topicAt, partitionAt: this.#partitionAt }, () => {
      const resume = this.#suspend();
      return () => this.#window.wait(resume);
    });
  }

  /**
   * @param producerFault counts only if the partition exists, as in Kafka.
   * @returns why the batch is refused; ERROR.none if `#store` has it; null if the request was suspended.
   */
  #check(name: string, bytes: Uint8Array, producerFault: ErrorCode, answer: Answer): ErrorCode | null {
    const { kafka, client, version } = this.#exchange;
    const { broker, topics } = kafka;
    const { tenantName: tenant } = client;
    const topic = topics.find(tenant, name);
    if (topic !== null && !mayWrite(broker, client, topic)) {
      const records = countRecords(bytes);
      broker.counts[KAFKA_DROP.publisherDenied] += records;
      this.#connection.activity?.refused(topic, records, broker.nowMs);
      return ERROR.topicAuthorizationFailed;
    }
    const isThere = topic !== null && answer.index >= 0 && answer.index < topic.partitionCount;
    const target = isThere ? topics.logOf(tenant, topic, answer.index) : null;
    // A producer that expects no response would never send a refused batch again.
    const mustMove = target !== null && this.#acks !== 0 && redirectsOf(kafka.node, client.listener)(target.group);
    const isUnavailable = target !== null && !broker.peers.isAvailable(target.group);
    if (topic === null || target === null || mustMove || isUnavailable) {
      // In a cluster, the node that told the client of the partition may be ahead of this one.
      if (broker.peers.isClustered) this.#connection.refusedSequences ??= new RefusedSequences();
      this.#connection.refusedSequences?.note(name, answer.index, bytes, broker.nowMs);
      if (isUnavailable) return ERROR.leaderNotAvailable;
      return mustMove ? ERROR.notLeaderOrFollower : ERROR.unknownTopicOrPartition;
    }
    if (this.#connection.refusedSequences?.overtakes(name, answer.index, bytes, broker.nowMs)) return ERROR.unknownTopicOrPartition;
    if (!ACKS.includes(this.#acks)) return ERROR.invalidRequiredAcks;
    if (producerFault !== ERROR.none) return producerFault;
    const rules = rulesOf(topic);
    if (this.#acks === ACKS_ALL && rules.copiesMin > 1 && !kafka.node.waitsForCopies(target.group, rules.copiesMin)) {
      this.#connection.refusedSequences ??= new RefusedSequences();
      this.#connection.refusedSequences.note(name, answer.index, bytes, broker.nowMs);
      answer.errorMessage = `the partition waits for fewer copies than min.insync.replicas=${rules.copiesMin}`;
      return ERROR.notEnoughReplicas;
    }
    this.#inflatedBytesLeft += INFLATION_MAX * bytes.length;
    if (this.#inflatedBytesLeft <= 0) return ERROR.requestTimedOut;
    const checked = checkBatch(bytes, version < ZSTD_SINCE ? { ...rules, allowsZstd: false } : rules, broker.nowMs);
    if (checked instanceof Promise || target.intake !== undefined)
      return this.#storeWhenReady(checked, target, topic, rules.hasAppendTime, answer);
    this.#store(checked, target, topic, rules.hasAppendTime, answer);
    return ERROR.none;
  }

  /** Stores a batch when it is compressed and checked against the topic's schema. @returns null if the request was suspended for that. */
  #storeWhenReady(
    checked: CheckedBatch | Promise<CheckedBatch>,
    target: BatchRequest['target'],
    topic: StreamTopic,
    hasAppendTime: boolean,
    answer: Answer,
  ): ErrorCode | null {
    const { kafka, client } = this.#exchange;
    const { intake } = target;
    let resume: (() => void) | null = null;
    let isDone = false;
    const store = (ready: CheckedBatch): void => {
      isDone = true;
      // The topic may have been deleted meanwhile.
      if (kafka.topics.findById(client.tenantName, topic.topicId) === null) this.#end(answer, ERROR.unknownTopicOrPartition);
      else this.#store(ready, target, topic, hasAppendTime, answer);
      if (resume !== null) this.#window.wait(resume);
    };
    const sift = (batch: CheckedBatch): void => {
      if (batch.fault !== null || intake === undefined || intake.binding === null) {
        store(batch);
        return;
      }
      // The window bounds the inflated records that wait for their checks.
      const heldBytes = batch.bytes.length + batch.inflatedBytes;
      this.#window.enter(heldBytes);
      intakeOn(kafka.broker).sift(intake, batch, (sifted) => {
        this.#window.leave(heldBytes);
        store(sifted);
      });
    };
    if (checked instanceof Promise) void checked.then((recoded) => this.#window.wait(() => sift(recoded)));
    else sift(checked);
    if (isDone) return ERROR.none;
    resume = this.#suspend();
    return null;
  }

  #store(checked: CheckedBatch, target: BatchRequest['target'], topic: StreamTopic, hasAppendTime: boolean, answer: Answer): void {
    this.#inflatedBytesLeft -= checked.inflatedBytes;
    if (checked.fault !== null) {
      const { why, reasons } = checked;
      const records = checked.records.slice(0, this.#recordErrorsLeft);
      this.#recordErrorsLeft -= records.length;
      answer.errorMessage = why;
      answer.recordErrors = records.map((batchIndex, at) => ({
        batchIndex,
        batchIndexErrorMessage: at < REASONS_MAX ? (reasons?.[at] ?? why) : null,
      }));
      this.#end(answer, errorOf(checked));
      return;
    }
    const { kafka, client, version } = this.#exchange;
    const window = isDirect(target) ? this.#directWindow : this.#window;
    this.#connection.writesDirect ||= isDirect(target);
    const { bytes, recordCount, maxTimestampMs, mayRetain, sifted } = checked;
    const length = sifted?.diverted.batches.reduce((sum, batch) => sum + batch.length, bytes.length) ?? bytes.length;
    const topics = topic.records;
    kafka.broker.counts[COUNT.kafkaRecordsReceived] += recordCount;
    this.#connection.activity?.wrote(topic, recordCount, length, kafka.broker.nowMs);
    window.enter(length);
    this.#storingBytes += length;
    const onStored = (stored: StoredBatch): void => {
      window.leave(length);
      this.#storingBytes -= length;
      if (this.#onStored !== null) this.#window.wait(this.#onStored);
      this.#onStored = null;
      // A producer counts on from the base offset, which would give wrong offsets after a diverted record.
      answer.baseOffset = sifted === undefined ? stored.baseOffset : NONE;
      answer.logStartOffset = stored.logStart ?? NONE;
      if (hasAppendTime) answer.logAppendTimeMs = maxTimestampMs;
      if (stored.refusal === 'storage-quota') {
        answer.errorMessage = 'the storage quota of the tenant is used up';
        kafka.broker.counts[KAFKA_DROP.storageFull] += recordCount;
      }
      // The transaction that the connection remembers has ended without a new epoch. The retry adds the partition again.
      if (stored.refusal === 'no-transaction') this.#connection.transactionalProducer?.added.clear();
      if (stored.refusal === undefined && stored.outcome === APPENDED.full) kafka.broker.counts[KAFKA_DROP.notStored] += recordCount;
      this.#end(answer, outcomeOf(stored, version));
    };
    const request = { tenant: client.tenantName, target, bytes, recordCount, maxTimestampMs, topics, mayRetain };
    kafka.topics.append(sifted === undefined ? request : { ...request, sifted }, onStored, this.#connection);
  }

  #end(answer: Answer, errorCode: ErrorCode): void {
    answer.errorCode = errorCode;
    if (this.#acks === 0 && errorCode !== ERROR.none) this.#connection.close(`a Produce with acks=0 failed with error code ${errorCode}`);
    this.#settle();
  }

  #settle(): void {
    this.#open -= 1;
    if (this.#open > 0) return;
    // A request without a response keeps its place until now too: requests that wait for the disk are what holds a producer back.
    if (this.#acks === 0) this.#exchange.answerNothing();
    else this.#exchange.answer({ responses: this.#responses });
  }
}

/** As a Kafka 4 answers. */
function errorOf({ fault }: RefusedBatch): ErrorCode {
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
  if (refusal === 'no-transaction' && version >= ADDS_PARTITIONS) return ERROR.kafkaStorageError;
  if (refusal === 'no-transaction') return version < KNOWS_ABORTABLE ? ERROR.invalidTxnState : ERROR.transactionAbortable;
  if (refusal === 'outside-transaction') return ERROR.invalidTxnState;
  if (refusal === 'fenced') return ERROR.invalidProducerEpoch;
  if (refusal === 'out-of-order') return ERROR.outOfOrderSequenceNumber;
  if (refusal === 'storage-quota') return ERROR.policyViolation;
  return outcome === APPENDED.durable ? ERROR.none : ERROR.kafkaStorageError;
}

import type { Producer } from '../../../broker/topics/publish/transactions.js';
import { mayUseTransaction, mayWrite } from '../../../broker/topics/streams/rights.js';
import type { KafkaConnection } from '../connection.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { useOf } from '../groups/own-names.js';
import type { KafkaContext } from '../route.js';
import { askCoordinator, type TransactionStep } from './requests.js';
import type { TopicPartitions } from './transaction.js';

/** From this version on, Produce adds its partitions to the transaction (KIP-890). */
export const ADDS_PARTITIONS = 12;
/** So many partitions are added in one step. A larger request takes several. */
const ADDED_AT_ONCE_MAX = 1024;

interface NamedTopic {
  readonly name: string;
  readonly partitionData: readonly { readonly index: number }[];
}

/** The batch that a Produce request has come to. */
export interface NextBatch {
  readonly producer: Producer;
  readonly topicData: readonly NamedTopic[];
  readonly topicAt: number;
  readonly partitionAt: number;
}

/** Decides whether the transactional batches of one Produce request may be stored. The connection remembers what the coordinator has confirmed. */
export class ProduceAdmission {
  readonly #kafka: KafkaContext;
  readonly #connection: KafkaConnection;
  readonly #transactionalId: string | null;
  readonly #addsPartitions: boolean;
  /** The coordinator's refusal. It holds for the rest of the request. */
  #fault: ErrorCode = ERROR.none;
  /** One request has one producer, or else each of its batches could cost a question. */
  #asked: Producer | null = null;

  constructor(kafka: KafkaContext, connection: KafkaConnection, transactionalId: string | null, version: number) {
    this.#kafka = kafka;
    this.#connection = connection;
    this.#transactionalId = transactionalId;
    this.#addsPartitions = version >= ADDS_PARTITIONS;
  }

  /**
   * @param suspend suspends the request, and returns the function that continues it with the same batch.
   * @returns the batch's error, or null if the request was suspended.
   */
  faultOf(batch: NextBatch, suspend: () => () => void): ErrorCode | null {
    const { producer, topicData, topicAt, partitionAt } = batch;
    const { name, partitionData } = topicData[topicAt];
    const { index } = partitionData[partitionAt];
    const id = this.#transactionalId;
    const connection = this.#connection;
    if (id === null || !mayUseTransaction(this.#kafka.broker, connection, id)) return ERROR.transactionalIdAuthorizationFailed;
    const known = connection.transactionalProducer;
    const isKnown = known?.transactionalId === id && known.producerId === producer.producerId;
    const isAdded = isKnown && known.epoch === producer.epoch && known.added.has(`${index} ${name}`);
    // A partition that cannot be written is refused later, with its own error.
    if (this.#addsPartitions ? isAdded || !this.#isWritable(name, index) : isKnown) return ERROR.none;
    if (this.#fault !== ERROR.none) return this.#fault;
    if (this.#asked !== null && this.#asked.producerId !== producer.producerId) return ERROR.invalidProducerIdMapping;
    if (this.#asked !== null && this.#asked.epoch !== producer.epoch) return ERROR.invalidProducerEpoch;
    this.#asked = producer;
    this.#ask(id, batch, suspend());
    return null;
  }

  #ask(id: string, batch: NextBatch, resume: () => void): void {
    const { producer } = batch;
    const connection = this.#connection;
    const topics = this.#addsPartitions ? this.#nextPartitions(batch) : [];
    const step: TransactionStep = this.#addsPartitions ? { kind: 'add-partitions', topics } : { kind: 'check-id' };
    const use = useOf(this.#kafka.broker, connection, 'use-transaction', id, 'joins');
    askCoordinator(this.#kafka.broker, { tenant: connection.tenantName, id, producer, step, use }, (errorCode) => {
      if (errorCode === ERROR.none) {
        const known = connection.transactionalProducer;
        const isSame = known?.transactionalId === id && known.producerId === producer.producerId && known.epoch === producer.epoch;
        const added = isSame ? known.added : new Set<string>();
        for (const [name, partitions] of topics) for (const index of partitions) added.add(`${index} ${name}`);
        connection.transactionalProducer = { transactionalId: id, ...producer, added };
      } else if (errorCode === ERROR.producerFenced) this.#fault = ERROR.invalidProducerEpoch;
      else if (errorCode === ERROR.invalidProducerIdMapping || errorCode === ERROR.transactionalIdAuthorizationFailed)
        this.#fault = errorCode;
      else this.#fault = ERROR.kafkaStorageError; // Clients retry that one.
      resume();
    });
  }

  /** The writable partitions of the request from this batch on. */
  #nextPartitions({ topicData, topicAt, partitionAt }: NextBatch): TopicPartitions {
    const topics: [string, number[]][] = [];
    let left = ADDED_AT_ONCE_MAX;
    for (let at = topicAt; at < topicData.length && left > 0; at += 1) {
      const { name, partitionData } = topicData[at];
      const first = at === topicAt ? partitionAt : 0;
      const indexes = partitionData.slice(first, first + left).map(({ index }) => index);
      const writable = [...new Set(indexes)].filter((index) => this.#isWritable(name, index));
      if (writable.length > 0) topics.push([name, writable]);
      left -= Math.max(1, indexes.length);
    }
    return topics;
  }

  #isWritable(name: string, index: number): boolean {
    const { broker, topics } = this.#kafka;
    const topic = topics.find(this.#connection.tenantName, name);
    return topic !== null && index >= 0 && index < topic.partitionCount && mayWrite(broker, this.#connection, topic);
  }
}

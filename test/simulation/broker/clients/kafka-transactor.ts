import { ERROR } from '../../../../src/protocols/kafka/error-codes.js';
import { PRODUCE } from '../../../../src/protocols/kafka/messages/records.js';
import {
  ADD_OFFSETS_TO_TXN,
  ADD_PARTITIONS_TO_TXN,
  END_TXN,
  INIT_PRODUCER_ID,
  TXN_OFFSET_COMMIT,
} from '../../../../src/protocols/kafka/messages/transactions.js';
import { NO_ID, produceOf, transactional } from '../../../protocols/kafka/requests.js';
import { NEVER, type Produced, type Transaction } from '../history.js';
import { ORDERS } from '../machine/settings.js';
import type { Action } from '../plan.js';
import { Actor } from '../scheduler.js';
import { KafkaLink } from './kafka-link.js';
import { expectNoError, insist, newRecord, offsetKey, readOffsets, sendAsBatch } from './kafka-requests.js';
import type { Client, Stage } from './stage.js';

/** Longer than a run: no transaction times out, so every error that is not retriable is a fault of the broker. */
const TIMEOUT_MS = 600_000;

type Wish = Extract<Action, { kind: 'transact' }>;

/** A transactional producer. Each transaction writes to several partitions, and commits its own number as an offset of the client's group. */
export class KafkaTransactor implements Client {
  readonly #stage: Stage;
  readonly #actor: Actor;
  readonly #link: KafkaLink;
  readonly #wishes: Wish[] = [];
  readonly #nextSequences = new Map<number, number>();
  #producer = { transactionalId: '', producerId: -1, producerEpoch: -1 };
  #count = 0;

  constructor(stage: Stage, name: string) {
    this.#stage = stage;
    this.#actor = new Actor(stage.scheduler, name);
    this.#link = new KafkaLink(stage, this.#actor);
  }

  get pending(): string | null {
    return this.#wishes.length === 0 ? null : `the end of transaction ${this.#count}`;
  }

  transact(wish: Wish): void {
    if (this.#wishes.push(wish) === 1) this.#runAll().catch((error: unknown) => this.#actor.fail(error));
  }

  async #runAll(): Promise<void> {
    if (this.#producer.producerId < 0) await this.#init();
    for (; this.#wishes.length > 0; this.#wishes.shift()) {
      await this.#run(this.#wishes[0]);
      await readOffsets(this.#actor, this.#link, this.#stage.history, this.#actor.name);
    }
  }

  async #run({ client, partitions, topic, qos, end }: Wish): Promise<void> {
    const { history } = this.#stage;
    this.#count += 1;
    const name = `${client}.${this.#count}`;
    const records = partitions.map((partition) =>
      newRecord({ name: `${name}.${partition}`, source: 'transaction', client, topic, qos }, partition),
    );
    const commit = { key: offsetKey(client, 0), offset: this.#count, acknowledgedMs: NEVER };
    const transaction: Transaction = { name, records, commit, outcome: 'aborted', fromMs: this.#actor.nowMs, toMs: NEVER };
    history.transactions.push(transaction);
    history.offsetCommits.push(commit);
    await this.#addPartitions(partitions);
    await Promise.all(records.map((record) => this.#produce(record)));
    await this.#commitOffset(commit.offset);
    if (end === 'commit') transaction.outcome = 'unknown';
    if (end === 'abandon') await this.#init();
    else await this.#end(end === 'commit');
    transaction.toMs = this.#actor.nowMs;
    if (end !== 'commit') return;
    transaction.outcome = 'committed';
    commit.acknowledgedMs = transaction.toMs;
    for (const { message } of records) message.acknowledgedMs = transaction.toMs;
  }

  /** Aborts what is open, and gets the next epoch. */
  async #init(): Promise<void> {
    const transactionalId = this.#actor.name;
    this.#nextSequences.clear();
    await this.#insist('InitProducerId', async () => {
      const response = await this.#link.ask(INIT_PRODUCER_ID, 4, { transactionalId, transactionTimeoutMs: TIMEOUT_MS });
      if (response?.errorCode === ERROR.none)
        this.#producer = { transactionalId, producerId: response.producerId, producerEpoch: response.producerEpoch };
      return response?.errorCode;
    });
  }

  #addPartitions(partitions: readonly number[]): Promise<void> {
    const request = {
      transactions: [],
      v3AndBelowTransactionalId: this.#producer.transactionalId,
      v3AndBelowProducerId: this.#producer.producerId,
      v3AndBelowProducerEpoch: this.#producer.producerEpoch,
      v3AndBelowTopics: [{ name: ORDERS.name, partitions }],
    };
    return this.#insist('AddPartitionsToTxn', async () => {
      const response = await this.#link.ask(ADD_PARTITIONS_TO_TXN, 3, request);
      const codes = response?.resultsByTopicV3AndBelow[0].resultsByPartition.map(({ partitionErrorCode }) => partitionErrorCode);
      return codes === undefined
        ? undefined
        : (codes.find((code) => code !== ERROR.none && code !== ERROR.operationNotAttempted) ?? codes[0]);
    });
  }

  #produce(record: Produced): Promise<void> {
    const { transactionalId, producerId, producerEpoch } = this.#producer;
    const sequence = this.#nextSequences.get(record.partition) ?? 0;
    this.#nextSequences.set(record.partition, sequence + 1);
    const bytes = transactional(sendAsBatch(this.#actor, this.#stage.history, [record]), producerId, producerEpoch, sequence);
    return this.#insist('Produce', async () => {
      const response = await this.#link.ask(PRODUCE, 9, { ...produceOf(ORDERS.name, record.partition, bytes), transactionalId });
      const answer = response?.responses[0].partitionResponses[0];
      if (answer?.errorCode === ERROR.none) record.offset = answer.baseOffset;
      return answer?.errorCode;
    });
  }

  async #commitOffset(committedOffset: number): Promise<void> {
    const group = { ...this.#producer, groupId: this.#actor.name };
    await this.#insist('AddOffsetsToTxn', async () => (await this.#link.ask(ADD_OFFSETS_TO_TXN, 3, group))?.errorCode);
    const topics = [{ name: ORDERS.name, topicId: NO_ID, partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: null }] }];
    await this.#insist('TxnOffsetCommit', async () => {
      const response = await this.#link.ask(TXN_OFFSET_COMMIT, 3, { ...group, groupInstanceId: null, topics });
      return response?.topics[0].partitions[0].errorCode;
    });
  }

  #end(committed: boolean): Promise<void> {
    return this.#insist('EndTxn', async () => (await this.#link.ask(END_TXN, 3, { ...this.#producer, committed }))?.errorCode);
  }

  async #insist(request: string, ask: () => Promise<number | undefined>): Promise<void> {
    expectNoError(request, await insist(this.#actor, ask));
  }
}

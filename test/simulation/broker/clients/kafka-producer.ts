import { ERROR } from '../../../../src/protocols/kafka/error-codes.js';
import { PRODUCE } from '../../../../src/protocols/kafka/messages/records.js';
import { INIT_PRODUCER_ID } from '../../../../src/protocols/kafka/messages/transactions.js';
import { numbered, produceOf } from '../../../protocols/kafka/requests.js';
import type { Produced } from '../history.js';
import { ORDERS } from '../machine/settings.js';
import type { Action } from '../plan.js';
import { Actor } from '../scheduler.js';
import { BACK_OFF_MS, KafkaLink } from './kafka-link.js';
import { expectNoError, insist, newRecord, RETRIABLE, sendAsBatch } from './kafka-requests.js';
import type { Client, Stage } from './stage.js';

/** As max.in.flight.requests.per.connection. */
const IN_FLIGHT_MAX = 5;
const BATCH_RECORDS = 2;

interface Batch {
  readonly partition: number;
  readonly sequence: number;
  readonly records: readonly Produced[];
  /** Null until it is sent for the first time. */
  bytes: Uint8Array | null;
  isAcknowledged: boolean;
}

/** An idempotent producer. It sends each batch again until it is acknowledged. */
export class KafkaProducer implements Client {
  readonly #stage: Stage;
  readonly #actor: Actor;
  readonly #link: KafkaLink;
  readonly #nextSequences = new Map<number, number>();
  #batches: Batch[] = [];
  #producerId = -1;
  #count = 0;

  constructor(stage: Stage, name: string) {
    this.#stage = stage;
    this.#actor = new Actor(stage.scheduler, name);
    this.#link = new KafkaLink(stage, this.#actor);
  }

  get pending(): string | null {
    return this.#batches.length === 0 ? null : `the acknowledgement of ${this.#batches[0].records[0].message.name}`;
  }

  produce({ client, partition, topic, qos }: Extract<Action, { kind: 'produce' }>): void {
    const records = Array.from({ length: BATCH_RECORDS }, () => {
      this.#count += 1;
      return newRecord({ name: `${client}.${this.#count}`, source: 'record', client, topic, qos }, partition);
    });
    const sequence = this.#nextSequences.get(partition) ?? 0;
    this.#nextSequences.set(partition, sequence + records.length);
    if (this.#batches.push({ partition, sequence, records, bytes: null, isAcknowledged: false }) === 1)
      this.#sendAll().catch((error: unknown) => this.#actor.fail(error));
  }

  hop(): void {
    this.#link.close();
  }

  async #sendAll(): Promise<void> {
    if (this.#producerId < 0) await this.#init();
    while (this.#batches.length > 0) {
      const window = this.#batches.slice(0, IN_FLIGHT_MAX);
      // A partition takes any sequence from a producer that it does not know, so a producer's first batch goes alone.
      const sent = window.filter(
        (batch) => batch.sequence === 0 || !window.some((it) => it.partition === batch.partition && it.sequence === 0),
      );
      await Promise.all(sent.map((batch) => this.#send(batch)));
      if (sent.some(({ isAcknowledged }) => !isAcknowledged)) await this.#actor.sleep(this.#actor.around(BACK_OFF_MS));
      this.#batches = this.#batches.filter(({ isAcknowledged }) => !isAcknowledged);
    }
  }

  async #init(): Promise<void> {
    const errorCode = await insist(this.#actor, async () => {
      const response = await this.#link.ask(INIT_PRODUCER_ID, 4, { transactionalId: null, transactionTimeoutMs: 0 });
      this.#producerId = response?.producerId ?? -1;
      return response?.errorCode;
    });
    expectNoError('InitProducerId', errorCode);
  }

  async #send(batch: Batch): Promise<void> {
    const { partition, sequence, records } = batch;
    batch.bytes ??= numbered(sendAsBatch(this.#actor, this.#stage.history, records), this.#producerId, 0, sequence);
    const response = await this.#link.ask(PRODUCE, 9, produceOf(ORDERS.name, partition, batch.bytes));
    if (response === null) return;
    const [{ errorCode, baseOffset }] = response.responses[0].partitionResponses;
    // A batch is out of order when the one before it was refused.
    if (RETRIABLE.has(errorCode) || errorCode === ERROR.outOfOrderSequenceNumber) return;
    expectNoError('Produce', errorCode);
    batch.isAcknowledged = true;
    for (const [at, record] of records.entries()) {
      record.offset = baseOffset + at;
      record.message.acknowledgedMs = this.#actor.nowMs;
    }
  }
}

import { BatchView } from '../../../../src/journal/batch/batch-view.js';
import { BatchWriter } from '../../../../src/journal/batch/batch-writer.js';
import { ERROR } from '../../../../src/protocols/kafka/error-codes.js';
import { FETCH, PRODUCE } from '../../../../src/protocols/kafka/messages/records.js';
import { fetchOf, produceOf } from '../../../protocols/kafka/requests.js';
import { KafkaLink } from '../clients/kafka-link.js';
import type { Stage } from '../clients/stage.js';
import { Actor } from '../scheduler.js';

/** The length of a batch, and the offset before it. */
const BATCH_PREFIX_BYTES = 12;
const ANSWER_MS_MAX = 2000;
const NO_HEADERS = Uint8Array.of(0);

export type Outcome = 'stored' | 'refused' | 'unknown';

/** Writes numbered records to one stream with Kafka's protocol, and reads the acknowledged ones back. */
export class BulkClient {
  storedBytes = 0;
  readonly #stream: string;
  readonly #actor: Actor;
  readonly #link: KafkaLink;
  readonly #stored: { readonly partition: number; readonly offset: number; readonly number: number }[] = [];
  #numberLast = 0;

  constructor(stage: Stage, stream: string) {
    this.#stream = stream;
    this.#actor = new Actor(stage.scheduler, `${stream} client`);
    this.#link = new KafkaLink(stage, this.#actor);
  }

  async write(partition: number, bytes: number): Promise<Outcome> {
    this.#numberLast += 1;
    const number = this.#numberLast;
    const value = Buffer.alloc(bytes);
    value.writeUInt32BE(number);
    const writer = new BatchWriter();
    const nowMs = this.#actor.scheduler.nowMs();
    writer.begin(0, nowMs);
    writer.append(nowMs, null, 0, 0, value, 0, value.length, NO_HEADERS, 0, NO_HEADERS.length);
    writer.finish();
    const response = await this.#inTime(
      this.#link.ask(PRODUCE, 9, produceOf(this.#stream, partition, writer.bytes.slice(0, writer.length))),
    );
    const { errorCode, baseOffset: offset = -1 } = response?.responses[0].partitionResponses[0] ?? {};
    if (errorCode !== ERROR.none) return errorCode === ERROR.kafkaStorageError ? 'refused' : 'unknown';
    this.#stored.push({ partition, offset, number });
    this.storedBytes += bytes;
    return 'stored';
  }

  /** @returns the number of acknowledged records that could not be read at their offsets in this time. */
  async countUnread(msMax: number): Promise<number> {
    let unread = this.#stored;
    for (const untilMs = this.#actor.nowMs + msMax; unread.length > 0 && this.#actor.nowMs < untilMs;) {
      const [{ partition, offset }] = unread;
      const found = await this.#read(partition, offset);
      const rest = unread.filter((record) => record.partition !== partition || found.get(record.offset) !== record.number);
      if (rest.length === unread.length) await this.#actor.sleep(100);
      unread = rest;
    }
    return unread.length;
  }

  /** @returns the numbers of some records, by offset. */
  async #read(partition: number, offset: number): Promise<Map<number, number>> {
    const response = await this.#inTime(this.#link.ask(FETCH, 11, fetchOf(this.#stream, partition, offset, { maxWaitMs: 0 })));
    const bytes = Buffer.from(response?.responses.at(0)?.partitions[0].records ?? []);
    const found = new Map<number, number>();
    const view = new BatchView();
    for (let at = 0; at < bytes.length; at += view.byteLength) {
      view.reset(bytes, at, at + BATCH_PREFIX_BYTES + bytes.readInt32BE(at + 8));
      while (view.next())
        found.set(view.offset, Buffer.from(view.recordsBytes.subarray(view.valueOffset, view.valueOffset + 4)).readUInt32BE());
    }
    return found;
  }

  async #inTime<Answer>(answer: Promise<Answer | null>): Promise<Answer | null> {
    const deadline = this.#actor.after(ANSWER_MS_MAX, () => this.#link.close());
    return answer.finally(() => deadline.cancel());
  }
}

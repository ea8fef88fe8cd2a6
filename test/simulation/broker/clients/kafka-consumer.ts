import { BatchView } from '../../../../src/journal/batch/batch-view.js';
import { ERROR } from '../../../../src/protocols/kafka/error-codes.js';
import { OFFSET_COMMIT } from '../../../../src/protocols/kafka/messages/offsets.js';
import { FETCH } from '../../../../src/protocols/kafka/messages/records.js';
import { COMMITTED } from '../../../protocols/kafka/read-partition.js';
import { fetchOf, NO_ID } from '../../../protocols/kafka/requests.js';
import { type Fetched, NEVER } from '../history.js';
import { ORDERS } from '../machine/settings.js';
import { Actor } from '../scheduler.js';
import { KafkaLink } from './kafka-link.js';
import { expectNoError, insist, offsetKey, readOffsets } from './kafka-requests.js';
import type { Stage } from './stage.js';

const WAIT_MS = 500;
/** The base offset and the length stand before what the length counts. */
const BATCH_PREFIX_BYTES = 12;

interface Aborted {
  readonly producerId: number;
  readonly firstOffset: number;
}

/** A consumer with read_committed that assigns itself the partitions of the producers. */
export class KafkaConsumer {
  readonly #stage: Stage;
  readonly #actor: Actor;
  readonly #link: KafkaLink;
  /** The next offset to read, by partition. */
  readonly #positions: number[] = new Array<number>(ORDERS.partitions).fill(0);
  readonly #committed: number[] = new Array<number>(ORDERS.partitions).fill(0);

  constructor(stage: Stage, name: string) {
    this.#stage = stage;
    this.#actor = new Actor(stage.scheduler, name);
    this.#link = new KafkaLink(stage, this.#actor);
  }

  /** Reads, commits its offsets and asks for them, for the rest of the run. */
  follow(): void {
    const { history } = this.#stage;
    const loop = async (): Promise<void> => {
      for (;;) {
        await this.#fetch(WAIT_MS, history.fetched);
        await readOffsets(this.#actor, this.#link, history, this.#actor.name);
        await this.#commit();
      }
    };
    loop().catch((error: unknown) => this.#actor.fail(error));
  }

  /** Asks once where a consumer group is, and fetches from the furthest offsets that are known to be committed, as a new member would. */
  resume(groupId: string): void {
    const { history } = this.#stage;
    const once = async (): Promise<void> => {
      await readOffsets(this.#actor, this.#link, history, groupId);
      for (const partition of this.#positions.keys()) {
        const committed = history.offsetCommits.findLast(
          ({ key, acknowledgedMs }) => key === offsetKey(groupId, partition) && acknowledgedMs !== NEVER,
        );
        this.#positions[partition] = committed?.offset ?? 0;
      }
      await this.#fetch(0, []);
      this.#link.close();
    };
    once().catch((error: unknown) => this.#actor.fail(error));
  }

  /** Reads everything. It does not end while a transaction is open. */
  async readToEnd(): Promise<Fetched[]> {
    const records: Fetched[] = [];
    for (let waitMs = 0; !(await this.#fetch(waitMs, records));) waitMs = WAIT_MS;
    return records;
  }

  /** @returns whether it has reached the high watermark of every partition. */
  async #fetch(maxWaitMs: number, records: Fetched[]): Promise<boolean> {
    let isAtEnd = false;
    const errorCode = await insist(this.#actor, async () => {
      const fromMs = this.#actor.nowMs;
      const request = fetchOf(ORDERS.name, 0, 0, { maxWaitMs, isolationLevel: COMMITTED });
      const partitions = this.#positions.map((fetchOffset, partition) => ({ partition, fetchOffset, partitionMaxBytes: 2 ** 16 }));
      const response = await this.#link.ask(FETCH, 11, { ...request, topics: [{ ...request.topics[0], partitions }] });
      if (response === null || response.errorCode !== ERROR.none) return response?.errorCode;
      const answers = response.responses.flatMap((topic) => topic.partitions);
      for (const { partitionIndex: partition, errorCode, highWatermark: offset, abortedTransactions, records: bytes } of answers) {
        if (errorCode !== ERROR.none) return errorCode;
        this.#stage.history.offsetReads.push({ key: `the end of partition ${partition}`, offset, fromMs, toMs: this.#actor.nowMs });
        this.#take(partition, Buffer.from(bytes ?? []), abortedTransactions ?? [], records);
      }
      isAtEnd = answers.every(({ partitionIndex, highWatermark }) => this.#positions[partitionIndex] >= highWatermark);
      return ERROR.none;
    });
    expectNoError('Fetch', errorCode);
    return isAtEnd;
  }

  #take(partition: number, bytes: Buffer, abortedTransactions: readonly Aborted[], records: Fetched[]): void {
    const aborted = abortedTransactions.toSorted((a, b) => a.firstOffset - b.firstOffset);
    const skipped = new Set<number>();
    const view = new BatchView();
    for (let at = 0; at < bytes.length; at += view.byteLength) {
      view.reset(bytes, at, at + BATCH_PREFIX_BYTES + bytes.readInt32BE(at + 8));
      while (aborted.length > 0 && aborted[0].firstOffset <= view.lastOffset) skipped.add(aborted.splice(0, 1)[0].producerId);
      if (view.isControl) skipped.delete(view.producerId);
      const isHidden = view.isControl || (view.isTransactional && skipped.has(view.producerId));
      while (!isHidden && view.next()) {
        if (view.offset < this.#positions[partition]) continue;
        const value = Buffer.from(view.recordsBytes.subarray(view.valueOffset, view.valueOffset + Math.max(0, view.valueLength)));
        records.push({ partition, offset: view.offset, value: value.toString(), atMs: this.#actor.nowMs });
      }
      this.#positions[partition] = view.lastOffset + 1;
    }
  }

  async #commit(): Promise<void> {
    const groupId = this.#actor.name;
    for (const [partitionIndex, offset] of this.#positions.entries()) {
      if (offset === this.#committed[partitionIndex]) continue;
      const commit = { key: offsetKey(groupId, partitionIndex), offset, acknowledgedMs: NEVER };
      this.#stage.history.offsetCommits.push(commit);
      const topics = [
        { name: ORDERS.name, topicId: NO_ID, partitions: [{ partitionIndex, committedOffset: offset, committedMetadata: null }] },
      ];
      const errorCode = await insist(this.#actor, async () => {
        const response = await this.#link.ask(OFFSET_COMMIT, 8, { groupId, memberId: '', groupInstanceId: null, topics });
        return response?.topics[0].partitions[0].errorCode;
      });
      expectNoError('OffsetCommit', errorCode);
      commit.acknowledgedMs = this.#actor.nowMs;
      this.#committed[partitionIndex] = offset;
    }
  }
}

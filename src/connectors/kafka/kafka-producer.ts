import { partitionOfKey } from '../../base/murmur2.js';
import { BadValue } from '../../base/values.js';
import type { Header } from '../../broker/streams/records/ports.js';
import { ORIGIN_HEADER, USER_PREFIX } from '../../broker/topics/messages/ports.js';
import { type KafkaCluster, NO_TOPIC_ID, type TopicLayout } from '../../clients/kafka/kafka-cluster.js';
import { KafkaError } from '../../clients/kafka/kafka-error.js';
import { encodeBatch } from '../../clients/kafka/whole-records.js';
import { CODEC } from '../../journal/batch/layout.js';
import { ERROR } from '../../protocols/kafka/error-codes.js';
import { PRODUCE } from '../../protocols/kafka/messages/records.js';
import { contentTypeOfRow, hasPlaceholders, headersOfRow, ID_HEADER } from '../messaging/outgoing.js';
import { type Batch, type Refusal, Refused, type Row, type SinkWriter, type Target } from '../ports.js';
import { bodyOfRow, convertRows, keyOfRow } from '../rows/row.js';
import { compileTemplate } from '../rows/template.js';
import { isTopicName, type KafkaSinkOptions, TOPIC_RULE } from './kafka-options.js';
import { type OutgoingRecord, ProduceQueue } from './produce-queue.js';
import { checkTopic, classified, isRetriable, openCluster, RETRY_PAUSES_MS } from './remote-cluster.js';

const REPLICATION_MS_MAX = 15_000;
/** After this time new partitions are noticed. */
const LAYOUT_MS_MAX = 30_000;
const LAYOUTS_MAX = 10_000;
const TOPIC_FAULTS: ReadonlySet<number> = new Set([ERROR.unknownTopicOrPartition, ERROR.invalidTopic, ERROR.topicAuthorizationFailed]);

/** The writer of a Kafka sink. */
export class KafkaProducer implements SinkWriter {
  readonly takesRawPayloads = true;
  readonly #cluster: KafkaCluster;
  readonly #options: KafkaSinkOptions;
  readonly #topicOf: (row: Row) => string;
  readonly #keyOf: ((row: Row) => string) | null;
  readonly #layouts = new Map<string, TopicLayout>();
  #layoutsSinceMs = 0;
  /** Records without a key go to another partition with each batch. */
  #batchCount = 0;

  static async open(target: Target<KafkaSinkOptions>): Promise<KafkaProducer> {
    return new KafkaProducer(await openCluster(target), target.options);
  }

  private constructor(cluster: KafkaCluster, options: KafkaSinkOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#topicOf = compileTemplate(options.topic);
    this.#keyOf = options.key === '' ? null : compileTemplate(options.key);
  }

  async check(): Promise<readonly string[]> {
    const { topic } = this.#options;
    if (hasPlaceholders(topic)) return ['The topic depends on the message, so its existence and rights were not tested.'];
    const [layout] = await this.#cluster.describe([topic], false);
    if (layout.errorCode === ERROR.unknownTopicOrPartition)
      return [`The topic ${topic} does not exist. The sink waits for it, unless Kafka creates topics by itself.`];
    await checkTopic(this.#cluster, layout, 'write');
    return [];
  }

  async write({ rows }: Batch): Promise<readonly Refusal[]> {
    const records = convertRows(rows, (row) => this.#recordOf(row)).map((record, row) => ({ ...record, row }));
    const byTopic = Map.groupBy(records, ({ topic }) => topic);
    if (performance.now() - this.#layoutsSinceMs > LAYOUT_MS_MAX || this.#layouts.size > LAYOUTS_MAX) this.#forgetLayouts();
    this.#batchCount += 1;
    const queues = await this.#retrying(async (isLastTry) => {
      const faults = await this.#learnLayouts([...byTopic.keys()]);
      if (faults.size > 0) throw this.#failureOf(faults, records, isLastTry);
      return [...byTopic].flatMap(([topic, own]) => this.#queuesOf(topic, own));
    });
    for (let open = queues; open.length > 0; open = open.filter(isWaiting))
      await this.#retrying(() => this.#sendRound(open.filter(isWaiting)));
    return queues.flatMap(({ refusals }) => refusals).sort((one, other) => one.row - other.row);
  }

  async close(): Promise<void> {
    this.#cluster.close();
  }

  #recordOf(row: Row): Omit<OutgoingRecord, 'row'> {
    const { record } = row;
    const topic = this.#topicOf(row);
    if (!isTopicName(topic)) throw new BadValue(TOPIC_RULE);
    // Another RobustMQ would refuse the whole batch for a sender's header with the name of its own.
    const headers = headersOfRow(row).map(([name, value]): Header => [name === ORIGIN_HEADER ? USER_PREFIX + name : name, value]);
    const contentType = contentTypeOfRow(row);
    if (contentType !== null) headers.push(['content-type', contentType]);
    headers.push([ID_HEADER, Buffer.from(keyOfRow(row))]);
    const key = this.#keyOf === null ? record.key : Buffer.from(this.#keyOf(row));
    return { topic, timestampMs: record.timestampMs, key, value: row.isPlain ? record.value : bodyOfRow(row), headers };
  }

  /** A fixed topic is waited for. One that a message names must not hold the other messages back. */
  #failureOf(faults: ReadonlyMap<string, KafkaError>, records: readonly OutgoingRecord[], isLastTry: boolean): Error {
    const isTemplate = hasPlaceholders(this.#options.topic);
    for (const fault of faults.values())
      if (!isTemplate || !TOPIC_FAULTS.has(fault.code) || (fault.isRetriable && !isLastTry)) return fault;
    const refusals = records.flatMap(({ topic, row }) => {
      const fault = faults.get(topic);
      return fault === undefined ? [] : [{ row, reason: fault.message }];
    });
    return new Refused(refusals[0].reason, refusals);
  }

  #queuesOf(topic: string, records: readonly OutgoingRecord[]): ProduceQueue[] {
    const count = this.#layouts.get(topic)?.partitions.length ?? 1;
    const byPartition = Map.groupBy(records, ({ key }) => (key === null ? this.#batchCount % count : partitionOfKey(key, count)));
    return [...byPartition].map(([partition, own]) => new ProduceQueue(topic, partition, own));
  }

  /** Sends the first batch of each queue, to all leaders at once. */
  async #sendRound(queues: readonly ProduceQueue[]): Promise<void> {
    const [fault] = (await this.#learnLayouts([...new Set(queues.map(({ topic }) => topic))])).values();
    if (fault !== undefined) throw fault;
    const byLeader = Map.groupBy(queues, ({ topic, partition }) => this.#layouts.get(topic)?.partitions[partition]?.leaderId ?? -1);
    this.#cluster.beginRound();
    const outcomes = await Promise.allSettled([...byLeader].map(([leader, own]) => this.#sendTo(leader, own)));
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  }

  async #sendTo(leader: number, queues: readonly ProduceQueue[]): Promise<void> {
    const calls = await this.#cluster.broker(leader);
    const codec = CODEC[this.#options.compression];
    const topicData = [...Map.groupBy(queues, ({ topic }) => topic)].map(([name, own]) => ({
      name,
      topicId: NO_TOPIC_ID,
      partitionData: own.map(({ partition, batches }) => ({ index: partition, records: encodeBatch(batches[0], codec) })),
    }));
    const { responses } = await calls.call(PRODUCE, { acks: -1, timeoutMs: REPLICATION_MS_MAX, topicData });
    const answers = new Map(
      responses.flatMap(({ name, partitionResponses: all }) => all.map((one) => [`${name}/${one.index}`, one] as const)),
    );
    const [fault] = queues.flatMap((queue) => {
      const answer = answers.get(`${queue.topic}/${queue.partition}`);
      if (answer === undefined) return new Error(`the broker's answer lacks partition ${queue.partition} of ${queue.topic}`);
      // A user who may describe a topic learns only here that writing is forbidden.
      if (answer.errorCode === ERROR.topicAuthorizationFailed && hasPlaceholders(this.#options.topic)) {
        queue.refuseAll(answer.errorCode);
        return [];
      }
      return queue.onAnswer(answer.errorCode, answer.recordErrors[0]?.batchIndexErrorMessage ?? answer.errorMessage) ?? [];
    });
    if (fault !== undefined) throw fault;
  }

  /** @returns the faults of the topics that stay unknown. */
  async #learnLayouts(topics: readonly string[]): Promise<Map<string, KafkaError>> {
    const faults = new Map<string, KafkaError>();
    const unknown = topics.filter((topic) => !this.#layouts.has(topic));
    if (unknown.length === 0) return faults;
    const layouts = await this.#cluster.describe(unknown, true);
    for (const [place, topic] of unknown.entries()) {
      const layout = layouts[place];
      if (layout.errorCode === 0) this.#layouts.set(topic, layout);
      else faults.set(topic, new KafkaError(layout.errorCode, `the topic ${topic}`));
    }
    return faults;
  }

  #forgetLayouts(): void {
    this.#layouts.clear();
    this.#layoutsSinceMs = performance.now();
  }

  /** Retrying here spares the partitions that have taken their records a repeat of the whole batch. */
  async #retrying<T>(attempt: (isLastTry: boolean) => Promise<T>): Promise<T> {
    for (let tries = 0; ; tries += 1) {
      const isLastTry = tries === RETRY_PAUSES_MS.length;
      try {
        return await attempt(isLastTry);
      } catch (error) {
        if (isLastTry || !isRetriable(error) || this.#cluster.isClosed) throw classified(error);
        this.#forgetLayouts();
        await this.#cluster.pause(RETRY_PAUSES_MS[tries]);
      }
    }
  }
}

function isWaiting({ batches }: ProduceQueue): boolean {
  return batches.length > 0;
}

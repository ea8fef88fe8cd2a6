import { mayRead } from '../../../broker/streams/rights.js';
import type { PartitionLog, RecordBatch } from '../../../journal/ports.js';
import { unlessBusy } from '../../../storage/ports.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import { ERROR } from '../error-codes.js';
import { FETCH } from '../messages/records.js';
import { type Exchange, type Route, route, type Spread } from '../route.js';
import { joinTopics, mapValues, topicsByShard } from '../spreads.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { localLog } from './local-log.js';
import { LEADER_EPOCH } from './metadata.js';

/** An answer is no longer, but for a first batch that is. */
const ANSWER_BYTES_MAX = 8 * 2 ** 20;
/** Who wants to wait longer gets an empty answer and asks again: other shards do not hear that a client has left. */
const WAIT_MS_MAX = 30_000;
/** From this version on topics are named by their ids. */
const FETCH_BY_ID = 13;
const NONE = -1;
const NO_BYTES = new Uint8Array(0);
/** isolation.level: what a transaction may still take back is not wanted. */
export const COMMITTED = 1;

type Request = RequestOf<typeof FETCH>;
type Response = ResponseOf<typeof FETCH>;
type Wanted = Request['topics'][number]['partitions'][number];
type Answer = Response['responses'][number]['partitions'][number];

/** Each shard gives its share of the bytes, and waits for its share alone: when there are enough in all, one of them has that. It ends the wait of the others. */
const SPREAD: Spread<Request, Response> = {
  split: (request, { ofPartition }) => {
    const parts = topicsByShard(request.topics, ({ topic, topicId }, { partition }) => ofPartition({ name: topic, topicId }, partition));
    const shareOf = (bytes: number): number => Math.ceil(bytes / Math.max(1, parts.size));
    const [minBytes, maxBytes] = [shareOf(request.minBytes), shareOf(Math.min(request.maxBytes, ANSWER_BYTES_MAX))];
    return mapValues(parts, (topics) => ({ ...request, topics, minBytes, maxBytes }));
  },
  join: (answers) => ({
    ...answers[0],
    responses: joinTopics(
      answers.flatMap(({ responses }) => responses),
      ({ topic = '', topicId = '' }) => `${topic} ${topicId}`,
    ),
  }),
};

/** Fetches that wait for records, until their time is over. */
export class WaitingFetches {
  readonly #waiting = new Set<Fetch>();

  /** Requests that say all: see fetch-sessions.ts. */
  readonly route: Route = route(FETCH, (request, exchange) => new Fetch(request, exchange, this.#waiting).serve(), SPREAD);

  onTick(nowMs: number): void {
    for (const fetch of this.#waiting) if (fetch.untilMs <= nowMs) fetch.serve();
  }
}

/** Records of an answer, which is written before the next one is made: one memory for all. */
class Gathered {
  length = 0;
  #bytes: Uint8Array = new Uint8Array(2 ** 16);

  add(part: Uint8Array): void {
    const end = this.length + part.length;
    if (end > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(end, this.#bytes.length * 2));
      grown.set(this.#bytes.subarray(0, this.length));
      this.#bytes = grown;
    }
    this.#bytes.set(part, this.length);
    this.length = end;
  }

  from(start: number): Uint8Array {
    return this.#bytes.subarray(start, this.length);
  }
}

const gathered = new Gathered();

/** One request, answered when there is enough, something is wrong, or its time is over. */
class Fetch {
  untilMs: number;
  readonly #request: Request;
  readonly #exchange: Exchange<Response>;
  readonly #waiting: Set<Fetch>;
  #bytes = 0;
  #records = 0;
  #hasError = false;
  #isWoken = false;
  /** What takes its waiters away. */
  #unwait: (() => void)[] = [];

  constructor(request: Request, exchange: Exchange<Response>, waiting: Set<Fetch>) {
    this.#request = request;
    this.#exchange = exchange;
    this.#waiting = waiting;
    this.untilMs = exchange.kafka.broker.clock.monotonicMs() + Math.min(request.maxWaitMs, WAIT_MS_MAX);
    exchange.onHurry = () => {
      if (!this.#waiting.has(this)) return;
      this.untilMs = 0;
      this.serve();
    };
  }

  serve(): void {
    for (const unwait of this.#unwait.splice(0)) unwait();
    this.#waiting.delete(this);
    if (this.#exchange.client.isClosing) return;
    this.#bytes = 0;
    this.#records = 0;
    gathered.length = 0;
    const logs: PartitionLog[] = [];
    const responses = this.#request.topics.map(({ topic, topicId, partitions }) => {
      return { topic, topicId, partitions: partitions.map((wanted) => this.#read(topic, topicId, wanted, logs)) };
    });
    const isOver = this.#exchange.kafka.broker.clock.monotonicMs() >= this.untilMs;
    if (this.#hasError || this.#bytes >= this.#request.minBytes || isOver) {
      this.#exchange.kafka.broker.counts[COUNT.kafkaRecordsSent] += this.#records;
      this.#exchange.answer({ throttleTimeMs: 0, errorCode: ERROR.none, responses });
      return;
    }
    this.#waiting.add(this);
    this.#isWoken = false;
    for (const log of logs) this.#unwait.push(log.whenPast(log.highWatermark, () => this.#wake()));
  }

  /** Several of its partitions may have something new in one commit. */
  #wake(): void {
    if (this.#isWoken) return;
    this.#isWoken = true;
    this.#exchange.kafka.broker.later(() => {
      if (this.#waiting.has(this)) this.serve();
    });
  }

  #read(
    name: string,
    topicId: string,
    { partition, fetchOffset, currentLeaderEpoch, partitionMaxBytes }: Wanted,
    logs: PartitionLog[],
  ): Answer {
    const { kafka, client, version } = this.#exchange;
    const { tenantName: tenant } = client;
    const topic = version < FETCH_BY_ID ? kafka.topics.find(tenant, name) : kafka.topics.findById(tenant, topicId);
    const log = localLog(kafka, client, topic, partition, mayRead);
    if (typeof log === 'number') return this.#refuse(partition, log);
    if (currentLeaderEpoch > LEADER_EPOCH) return this.#refuse(partition, ERROR.unknownLeaderEpoch);
    const rest = Math.min(this.#request.maxBytes, ANSWER_BYTES_MAX) - this.#bytes;
    const from = gathered.length;
    const isCommitted = this.#request.isolationLevel === COMMITTED;
    const { stableEnd } = log;
    let end = fetchOffset;
    const gather = ({ stored, recordCount, baseOffset, lastOffset }: RecordBatch): boolean => {
      if (isCommitted && baseOffset >= stableEnd) return false;
      end = lastOffset + 1;
      if (recordCount === 0) return true; // Compaction left its offsets alone, and some clients never get past it.
      gathered.add(stored);
      this.#records += recordCount;
      return true;
    };
    const status = rest <= 0 ? 'ok' : unlessBusy(() => log.read(fetchOffset, Math.min(rest, partitionMaxBytes), gather), 'busy');
    if (status === 'out-of-range') return this.#refuse(partition, ERROR.offsetOutOfRange);
    const length = gathered.length - from;
    if (status !== 'ok' && length === 0) return this.#refuse(partition, ERROR.kafkaStorageError);
    this.#bytes += length;
    logs.push(log);
    const { highWatermark, logStart } = log;
    return {
      partitionIndex: partition,
      errorCode: ERROR.none,
      highWatermark,
      lastStableOffset: stableEnd,
      logStartOffset: logStart,
      abortedTransactions: isCommitted && length > 0 ? abortedOf(log, fetchOffset, end) : null,
      records: this.#exchange.isKept ? gathered.from(from).slice() : gathered.from(from),
    };
  }

  #refuse(partitionIndex: number, errorCode: number): Answer {
    this.#hasError = true;
    return { partitionIndex, errorCode, highWatermark: NONE, records: NO_BYTES };
  }
}

function abortedOf({ transactions }: PartitionLog, from: number, to: number): { producerId: number; firstOffset: number }[] {
  return transactions.abortedIn(from, to).map(({ producerId, first }) => ({ producerId, firstOffset: first }));
}

import { mayRead } from '../../../broker/streams/rights.js';
import type { Loan, PartitionLog, RecordBatch } from '../../../journal/ports.js';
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
/** What a prefetch counts as at least, however little is asked for: a request has a few hundred at most. */
const PREFETCH_BYTES_MIN = 32 * 1024;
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

/*
  One request, answered when there is enough, something is wrong, or its time is over.

  A consumer that is far behind waits for the disk alone, not with all clients of its shard: what the first try does not find in memory is prefetched for the second.
*/
class Fetch {
  untilMs: number;
  readonly #request: Request;
  readonly #exchange: Exchange<Response>;
  readonly #waiting: Set<Fetch>;
  #bytes = 0;
  #records = 0;
  #hasError = false;
  #isWoken = false;
  #isPrefetched = false;
  readonly #prefetches: Promise<void>[] = [];
  /** What takes its waiters away. */
  #unwait: (() => void)[] = [];

  constructor(request: Request, exchange: Exchange<Response>, waiting: Set<Fetch>) {
    this.#request = request;
    this.#exchange = exchange;
    this.#waiting = waiting;
    this.untilMs = exchange.kafka.broker.clock.monotonicMs() + Math.min(request.maxWaitMs, WAIT_MS_MAX);
    exchange.onHurry = () => {
      this.untilMs = 0;
      if (this.#waiting.has(this)) this.serve();
    };
  }

  serve(): void {
    for (const unwait of this.#unwait.splice(0)) unwait();
    this.#waiting.delete(this);
    if (!this.#exchange.client.isClosing) this.#exchange.kafka.broker.journal.lend((loan) => this.#answerOrWait(loan), this.#isPrefetched);
  }

  /** Batches go from the journal's memory to the socket. */
  #answerOrWait(loan: Loan): void {
    this.#bytes = 0;
    this.#records = 0;
    const logs: PartitionLog[] = [];
    const responses = this.#request.topics.map(({ topic, topicId, partitions }) => {
      return { topic, topicId, partitions: partitions.map((wanted) => this.#read(topic, topicId, wanted, loan, logs)) };
    });
    const { broker } = this.#exchange.kafka;
    if (this.#prefetches.length > 0) {
      this.#isPrefetched = true;
      void Promise.all(this.#prefetches.splice(0)).then(() => broker.later(() => this.serve()));
      return;
    }
    const isOver = broker.clock.monotonicMs() >= this.untilMs;
    if (this.#hasError || this.#bytes >= this.#request.minBytes || isOver || loan.isSpent) {
      broker.counts[COUNT.kafkaRecordsSent] += this.#records;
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
    loan: Loan,
    logs: PartitionLog[],
  ): Answer {
    const { kafka, client, version } = this.#exchange;
    const { tenantName: tenant } = client;
    const topic = version < FETCH_BY_ID ? kafka.topics.find(tenant, name) : kafka.topics.findById(tenant, topicId);
    const log = localLog(kafka, client, topic, partition, mayRead);
    if (typeof log === 'number') return this.#refuse(partition, log);
    if (currentLeaderEpoch > LEADER_EPOCH) return this.#refuse(partition, ERROR.unknownLeaderEpoch);
    const rest = Math.min(this.#request.maxBytes, ANSWER_BYTES_MAX) - this.#bytes;
    const isCommitted = this.#request.isolationLevel === COMMITTED;
    const { stableEnd } = log;
    const batches: Uint8Array[] = [];
    let end = fetchOffset;
    const gather = ({ stored, recordCount, baseOffset, lastOffset }: RecordBatch): boolean => {
      if (isCommitted && baseOffset >= stableEnd) return false;
      end = lastOffset + 1;
      if (recordCount === 0) return true; // Compaction left its offsets alone, and some clients never get past it.
      batches.push(stored);
      this.#bytes += stored.length;
      this.#records += recordCount;
      return !loan.isSpent;
    };
    const isFull = rest <= 0 || (loan.isSpent && this.#bytes > 0);
    const isHeldUp = isCommitted && fetchOffset === stableEnd && fetchOffset >= log.logStart;
    const bytesMax = Math.min(rest, partitionMaxBytes);
    const bytesEnd = this.#bytes + bytesMax;
    const status = isFull || isHeldUp ? 'ok' : unlessBusy(() => log.read(fetchOffset, bytesMax, gather), 'busy');
    if (status === 'busy' && !this.#isPrefetched) {
      this.#prefetches.push(log.prefetch(end, bytesEnd - this.#bytes));
      this.#bytes = Math.max(bytesEnd, this.#bytes + PREFETCH_BYTES_MIN);
      return { partitionIndex: partition, errorCode: ERROR.none, highWatermark: NONE, records: NO_BYTES }; // Nobody gets it.
    }
    if (status === 'out-of-range') return this.#refuse(partition, ERROR.offsetOutOfRange);
    const hasRecords = batches.length > 0;
    if (status !== 'ok' && !hasRecords) return this.#refuse(partition, ERROR.kafkaStorageError);
    logs.push(log);
    const { highWatermark, logStart } = log;
    return {
      partitionIndex: partition,
      errorCode: ERROR.none,
      highWatermark,
      lastStableOffset: stableEnd,
      logStartOffset: logStart,
      abortedTransactions: isCommitted && hasRecords ? abortedOf(log, fetchOffset, end) : null,
      records: this.#exchange.isKept ? Buffer.concat(batches) : batches,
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

import { countRecords } from '../../../broker/topics/flow/batch-rates.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import { KafkaConnection } from '../connection.js';
import type { FETCH } from '../messages/records.js';
import type { FETCH_PART } from '../messages/shards.js';
import type { Exchange, Leader, Places, Route, Spread } from '../route.js';
import { mapValues, topicsByLeader } from '../spreads.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import type { Draft, Fields } from '../wire/fields.js';

/** Serves a request of this shard, here or on the shards that have its partitions. */
export type Ask = (route: Route, request: object, exchange: Exchange<Draft<Fields>>) => void;

/*
  A Fetch whose partitions lie on several shards.

    minBytes   Each shard waits for its share of the missing bytes; when all are there, at least one shard has its share. The first response ends the
               wait of the other shards. If the sum is still too small, they are asked again.
    maxBytes   Each shard reads its share, and at least one batch. The joined response is cut to the limits, in the order of the request.
*/

/** A response is no longer, but for a first batch that is. */
const RESPONSE_BYTES_MAX = 8 * 2 ** 20;
/** A client that wants to wait longer gets an empty response and asks again: other shards do not hear that a client has left. */
const WAIT_MS_MAX = 30_000;
/** A batch begins with its base offset (8 bytes) and the length of its rest (4 bytes). */
const BATCH_LENGTH_AT = 8;
const BATCH_PREFIX_BYTES = 12;
const NO_BYTES = new Uint8Array(0);

type Request = RequestOf<typeof FETCH>;
type Response = ResponseOf<typeof FETCH>;
type Part = ResponseOf<typeof FETCH_PART>;
type Answer = Response['responses'][number]['partitions'][number];

/** Serves a request that names all its partitions. @param local the route of `WaitingFetches`. */
export function fetchFromShards(ask: Ask, local: Route, request: Request, exchange: Exchange<Response>): void {
  const { broker } = exchange.kafka;
  const maxBytes = Math.min(request.maxBytes, RESPONSE_BYTES_MAX);
  const waitMs = Math.min(request.maxWaitMs, WAIT_MS_MAX);
  const untilMs = broker.clock.monotonicMs() + waitMs;
  const spread = new FetchSpread();
  const route: Route = { ...local, spread: spread as Spread<object, Draft<Fields>> };
  const askFor = (maxWaitMs: number): void =>
    ask(route, { ...request, maxBytes, maxWaitMs }, { ...exchange, answer: (response) => onResponse(response as Part) });
  const onResponse = (response: Part): void => {
    if (response.availableBytes < request.minBytes && broker.clock.monotonicMs() < untilMs) {
      if (!exchange.client.isClosing) broker.later(() => askFor(Math.ceil(untilMs - broker.clock.monotonicMs())));
      return;
    }
    for (const topic of response.responses) countSent(exchange, topic);
    exchange.answer(response);
    if (exchange.isKept) return;
    for (const { partitions } of response.responses)
      for (const partition of partitions) for (const batches of batchesOf(partition)) broker.buffers.release(batches);
  };
  askFor(waitMs);
}

/** Counts the records of one topic of a response, for the shard and for the client. */
function countSent(
  { kafka, client }: Exchange<Response>,
  { topic: name = '', topicId = '', partitions }: Response['responses'][number],
): void {
  const { broker, topics } = kafka;
  let records = 0;
  let bytes = 0;
  for (const partition of partitions)
    for (const batches of batchesOf(partition)) {
      records += countRecords(batches);
      bytes += batches.length;
    }
  broker.counts[COUNT.kafkaRecordsSent] += records;
  const topic = name === '' ? topics.findById(client.tenantName, topicId) : topics.find(client.tenantName, name);
  if (topic !== null && client instanceof KafkaConnection) client.activity?.read(topic, records, bytes, broker.nowMs);
}

/** The batches of a partition's response, in one or more pieces. */
export function batchesOf({ records }: Answer): readonly Uint8Array[] {
  return records instanceof Uint8Array ? [records] : (records ?? []);
}

/** Divides one request, in each of its rounds. */
class FetchSpread implements Spread<Request, Part> {
  /** The bytes that each shard had in the round before. */
  readonly #available = new Map<Leader, number>();
  /** The shard of each partition, in the order of the request. */
  #owners: Leader[] = [];
  #request: Request | null = null;

  split(request: Request, { ofPartition }: Places): ReadonlyMap<Leader, Request> {
    this.#request = request;
    this.#owners = [];
    const parts = topicsByLeader(request.topics, ({ topic, topicId }, { partition }) => {
      const owner = ofPartition({ name: topic, topicId }, partition);
      this.#owners.push(owner);
      return owner;
    });
    let missingBytes = request.minBytes;
    for (const shard of parts.keys()) missingBytes -= this.#available.get(shard) ?? 0;
    const shareOf = (bytes: number): number => Math.ceil(bytes / parts.size);
    const maxBytes = shareOf(request.maxBytes);
    return mapValues(parts, (topics, shard) => ({
      ...request,
      topics,
      minBytes: (this.#available.get(shard) ?? 0) + shareOf(missingBytes),
      maxBytes,
    }));
  }

  join(parts: readonly Part[], leaders: readonly Leader[]): Part {
    const { topics = [], maxBytes = 0 } = this.#request ?? {};
    const answers = new Map<Leader, Iterator<Answer>>();
    let availableBytes = 0;
    for (const [at, part] of parts.entries()) {
      this.#available.set(leaders[at], part.availableBytes);
      availableBytes += part.availableBytes;
      answers.set(leaders[at], answersOf(part));
    }
    let at = 0;
    let bytes = 0;
    const responses = topics.map(({ topic, topicId, partitions }) => ({
      topic,
      topicId,
      partitions: partitions.map(({ partitionMaxBytes }): Answer => {
        const answer: Answer = answers.get(this.#owners[at])?.next().value;
        at += 1;
        const [batches = NO_BYTES] = batchesOf(answer); // A kept response has one piece.
        const length = wholeBatchesWithin(batches, Math.min(partitionMaxBytes, maxBytes - bytes), bytes === 0);
        bytes += length;
        return length === batches.length ? answer : { ...answer, records: batches.subarray(0, length) };
      }),
    }));
    return { ...parts[0], responses, availableBytes };
  }
}

/** The length of the leading batches that fit into `bytesMax`. */
function wholeBatchesWithin(batches: Uint8Array, bytesMax: number, takesFirst: boolean): number {
  if (batches.length <= bytesMax) return batches.length;
  const view = new DataView(batches.buffer, batches.byteOffset, batches.length);
  let length = 0;
  while (length < batches.length) {
    const end = length + BATCH_PREFIX_BYTES + view.getInt32(length + BATCH_LENGTH_AT);
    if (end > bytesMax && !(takesFirst && length === 0)) break;
    length = end;
  }
  return length;
}

function* answersOf({ responses }: Part): Iterator<Answer> {
  for (const { partitions } of responses) yield* partitions;
}

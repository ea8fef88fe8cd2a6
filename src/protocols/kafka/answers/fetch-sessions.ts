import { ERROR, type ErrorCode } from '../error-codes.js';
import { FETCH } from '../messages/records.js';
import { type Exchange, type Route, route } from '../route.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';

/*
  Fetch sessions (KIP-227): a client names its partitions once, and then what is new of them; it is told of partitions with news alone.

    epoch -1    no session; one that is named ends        epoch 0    a new one        n    the next request of it, from 1 on

  A session is of the shard whose connection began it. Whoever comes with one that is not known here begins a new one.
*/

/** As Kafka's `max.incremental.fetch.session.cache.slots`, of a shard; and of all of them together. */
const SESSIONS_MAX = 1000;
const PARTITIONS_MAX = 200_000;
/** One that nobody used for so long gives way (min.incremental.fetch.session.eviction.ms). */
const IDLE_MS = 120_000;
const NO_SESSION = 0;
const EPOCH_LAST = 0x7fff_ffff;

type Request = RequestOf<typeof FETCH>;
type Response = ResponseOf<typeof FETCH>;
type Topic = Request['topics'][number];
type Answer = Response['responses'][number]['partitions'][number];

interface Followed {
  readonly topic: string;
  readonly topicId: string;
  wanted: Topic['partitions'][number];
  /** What the client knows: high watermark, last stable offset, start of the log. */
  known: string;
}

interface Session {
  readonly id: number;
  epoch: number;
  usedMs: number;
  readonly partitions: Map<string, Followed>;
}

export class FetchSessions {
  readonly #sessions = new Map<number, Session>();
  #partitions = 0;

  /** What clients ask. @param serve a request that says all. */
  routeTo(serve: (request: Request, exchange: Exchange<Response>) => void): Route {
    return route(FETCH, (request, exchange) => {
      const { sessionId, sessionEpoch } = request;
      if (sessionEpoch <= 0) {
        this.#end(sessionId);
        const session = sessionEpoch === 0 ? this.#begin(request, exchange) : null;
        if (session === null) serve(request, exchange);
        else serve(request, this.#telling(exchange, session, true));
        return;
      }
      const session = this.#sessions.get(sessionId);
      const refuse = (errorCode: ErrorCode): void =>
        exchange.answer({ throttleTimeMs: 0, errorCode, sessionId: NO_SESSION, responses: [] });
      if (session === undefined || session.epoch !== sessionEpoch) {
        refuse(session === undefined ? ERROR.fetchSessionIdNotFound : ERROR.invalidFetchSessionEpoch);
        return;
      }
      session.epoch = sessionEpoch === EPOCH_LAST ? 1 : sessionEpoch + 1;
      session.usedMs = exchange.kafka.broker.nowMs;
      this.#update(session, request);
      if (this.#partitions > PARTITIONS_MAX) {
        this.#end(sessionId);
        refuse(ERROR.fetchSessionIdNotFound);
        return;
      }
      serve({ ...request, topics: topicsOf(session), forgottenTopicsData: [] }, this.#telling(exchange, session, false));
    });
  }

  #begin(request: Request, { kafka }: Exchange<Response>): Session | null {
    const { nowMs, random } = kafka.broker;
    const count = request.topics.reduce((sum, { partitions }) => sum + partitions.length, 0);
    if (count === 0) return null;
    for (const [id, { usedMs }] of this.#sessions) {
      if (usedMs > nowMs - IDLE_MS) break; // They are in the order in which they were used.
      this.#end(id);
    }
    if (this.#sessions.size >= SESSIONS_MAX || this.#partitions + count > PARTITIONS_MAX) return null; // The client says all, each time.
    let id = NO_SESSION;
    while (id === NO_SESSION || this.#sessions.has(id)) id = random.below(EPOCH_LAST);
    const session = { id, epoch: 1, usedMs: nowMs, partitions: new Map<string, Followed>() };
    this.#sessions.set(id, session);
    this.#update(session, request);
    return session;
  }

  #end(id: number): void {
    const session = this.#sessions.get(id);
    if (session === undefined) return;
    this.#sessions.delete(id);
    this.#partitions -= session.partitions.size;
  }

  #update(session: Session, { topics, forgottenTopicsData }: Request): void {
    const { partitions } = session;
    this.#partitions -= partitions.size;
    for (const { topic, topicId, partitions: gone } of forgottenTopicsData)
      for (const partition of gone) partitions.delete(keyOf(topic, topicId, partition));
    for (const { topic, topicId, partitions: named } of topics)
      for (const wanted of named) {
        const key = keyOf(topic, topicId, wanted.partition);
        const followed = partitions.get(key);
        if (followed === undefined) partitions.set(key, { topic, topicId, wanted, known: '' });
        else followed.wanted = wanted;
      }
    this.#partitions += partitions.size;
    this.#sessions.delete(session.id);
    this.#sessions.set(session.id, session); // Behind all that were not used since.
  }

  /** The answer to a client that knows the session. @param isFirst it says all. */
  #telling(exchange: Exchange<Response>, session: Session, isFirst: boolean): Exchange<Response> {
    const hasNews = (topic: string, topicId: string, answer: Answer): boolean => {
      const key = keyOf(topic, topicId, answer.partitionIndex);
      const followed = session.partitions.get(key);
      const { errorCode, highWatermark, lastStableOffset, logStartOffset, records } = answer;
      const now = `${highWatermark} ${lastStableOffset} ${logStartOffset}`;
      const hasRecords = (records?.length ?? 0) > 0;
      const isNew = errorCode !== ERROR.none || hasRecords || followed?.known !== now;
      if (followed !== undefined) followed.known = errorCode === ERROR.none ? now : '';
      if (followed !== undefined && hasRecords) {
        session.partitions.delete(key);
        session.partitions.set(key, followed); // Behind the others: an answer may not have room for all.
      }
      return isNew;
    };
    return {
      ...exchange,
      answer: (response) => {
        const responses = response.responses.flatMap((each) => {
          const { topic = '', topicId = '', partitions } = each;
          const told = partitions.filter((partition) => hasNews(topic, topicId, partition));
          return isFirst || told.length > 0 ? [{ ...each, partitions: isFirst ? partitions : told }] : [];
        });
        exchange.answer({ ...response, sessionId: session.id, responses });
      },
    };
  }
}

/** By ids or by names, as the version has it. */
function keyOf(topic: string, topicId: string, partition: number): string {
  return `${topic} ${topicId} ${partition}`;
}

function topicsOf({ partitions }: Session): Topic[] {
  const topics = new Map<string, { topic: string; topicId: string; partitions: Topic['partitions'][number][] }>();
  for (const { topic, topicId, wanted } of partitions.values()) {
    const known = topics.get(topic + topicId);
    if (known === undefined) topics.set(topic + topicId, { topic, topicId, partitions: [wanted] });
    else known.partitions.push(wanted);
  }
  return [...topics.values()];
}

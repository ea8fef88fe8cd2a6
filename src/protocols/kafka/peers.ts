import type { Identity, Rights, RightsBook } from '../../auth/ports.js';
import { assert } from '../../base/assert.js';
import { sessionKey } from '../../base/tenant-names.js';
import { homeOf } from '../../broker/core/leadership/ports.js';
import type { Call, Front, RequestKind } from '../../broker/core/peers/ports.js';
import { PacedQueue, whenTurnAllows } from '../../broker/core/turn-budget.js';
import type { GroupId } from '../../journal/ports.js';
import { WireViolation } from '../../wire/violation.js';
import { type Client, KnownRights, tenantOf } from './client.js';
import { ConfirmedResponse } from './deposed-leaders.js';
import { FETCH_PART, ZONE_FETCH_PART } from './messages/shards.js';
import { END_TXN, INIT_PRODUCER_ID } from './messages/transactions.js';
import type { Placement } from './ports.js';
import { redirectsOf } from './redirects.js';
import { type Exchange, HERE, type KafkaContext, type Leader, type Places, type Route } from './route.js';
import { AnswerWriter } from './wire/answer-writer.js';
import { BudgetExceeded, RESPONSE_BYTES_MAX } from './wire/budget.js';
import type { Draft, Fields } from './wire/fields.js';
import { KafkaReader } from './wire/kafka-reader.js';
import { KafkaWriter } from './wire/kafka-writer.js';
import { withoutCoordinator } from './without-coordinator.js';

/*
  Requests about log groups that other shards lead. Each leader gets its part, in Kafka's own form, and answers as if the client were its own:

    Fetch of partitions 0 to 3 --> split --> this shard: 0, 2      answers here
                                         --> another leader: 1, 3  ask --> answer
                               <-- join  <--
*/

interface Part {
  /** The number that the asking front gave this part. */
  readonly id: number;
  readonly api: number;
  readonly version: number;
  readonly clientId: string;
  readonly client: { readonly identity: Identity | null; readonly address: string; readonly listener: number };
  readonly request: Uint8Array;
  /** When the request was forwarded, in milliseconds since the epoch. */
  readonly askedMs: number;
}

/**
 * The answer is the response, or null if the connection is to be ended. Then the client tries again. In a cluster, where leads move all the
 * time, the front sends the part to the next leader itself. That is safe, because a client would do the same.
 */
const PART: RequestKind<Part, Uint8Array | null> = { name: 'kafka-part', whenLeadEnds: 'stay-open', failsWhenDown: true };
/** Another leader has answered its part, so this one is wanted as it is. */
const HURRY: RequestKind<Part['id'], never> = { name: 'kafka-hurry', whenLeadEnds: 'unknown' };

/** A request that outlasts so many leaders may be what ends them. */
const REPEATS_MAX = 3;
/** These may end a transaction. Its markers would miss the topics that a new leader's catalogue does not have yet. */
const NEEDS_ALL_TOPICS: readonly number[] = [END_TXN.definition.key, INIT_PRODUCER_ID.definition.key];
const FETCH_PARTS: readonly number[] = [FETCH_PART.definition.key, ZONE_FETCH_PART.definition.key];

type Response = Draft<Fields>;
type Settle = (response: Response | null) => void;

/** A client of another shard. */
class PeerClient implements Client {
  readonly identity: Identity | null;
  readonly address: string;
  readonly listener: number;
  readonly isOpen = true;
  isClosing = false;
  readonly #rights = new KnownRights();
  readonly #close: () => void;

  constructor({ identity, address, listener }: Pick<Client, 'identity' | 'address' | 'listener'>, close: () => void) {
    this.identity = identity;
    this.address = address;
    this.listener = listener;
    this.#close = close;
  }

  get tenantName(): string {
    return tenantOf(this.identity);
  }

  rightsBy(book: RightsBook): Rights {
    assert(this.identity !== null, 'it was let in before it asked');
    return this.#rights.of(this.identity, book);
  }

  close(): void {
    if (this.isClosing) return;
    this.isClosing = true;
    this.#close();
  }
}

export class Peers {
  /** There are clients on another shard. */
  wereAsked = false;
  readonly #context: KafkaContext;
  readonly #routes: ReadonlyMap<number, Route>;
  readonly #onExcess: (client: Client, reason: string) => void;
  /** The parts that other fronts wait for, by front and id. */
  readonly #open = new Map<string, { readonly from: Front; readonly client: PeerClient; readonly exchange: Exchange<Response> }>();
  readonly #writer = new KafkaWriter();
  readonly #responseWriter = new AnswerWriter(true);
  /** One turn may bring many parts and answers, and each may be as much work as a client's request. */
  readonly #arrivals: PacedQueue<() => void>;

  /** @param onExcess logs that a response is over its budget, and closes the client. */
  constructor(context: KafkaContext, routes: ReadonlyMap<number, Route>, onExcess: (client: Client, reason: string) => void) {
    const { peers } = context.broker;
    this.#onExcess = onExcess;
    this.#context = context;
    this.#routes = routes;
    this.#arrivals = new PacedQueue(context.broker, (take) => take());
    peers.serve(PART, (part, call) => this.#arrivals.add(() => this.#onPart(part, call)));
    peers.serve(HURRY, (id, { from }) => this.#arrivals.add(() => this.#open.get(`${from} ${id}`)?.exchange.onHurry()));
    peers.onFrontLost((front) => this.#onFrontLost(front));
  }

  /** Answers a request here, or has it answered by the leaders of the groups that it concerns. */
  serve(route: Route, request: object, exchange: Exchange<Response>): void {
    const { broker } = this.#context;
    const parts = route.spread?.split(request, this.#placesFor(exchange.client)) ?? null;
    if (route.spread === null || parts === null || parts.size === 0 || (parts.size === 1 && parts.has(HERE))) {
      route.serve(request, exchange);
      return;
    }
    const { spread } = route;
    const { splits } = broker.peers;
    // After a split, a part may name groups that its leader no longer has. Only a Fetch answers that with an error that clients expect.
    const isCurrent = (leader: Leader): boolean =>
      leader === HERE || !broker.peers.hasSplitSince(leader, splits) || FETCH_PARTS.includes(route.api.definition.key);
    // Answers are joined in the order of the parts, whichever leader is faster.
    const answers: Response[] = [];
    const leaders = [...parts.keys()];
    let answered = 0;
    const hurries: (() => void)[] = [];
    // Small requests keep their order among each other, which transactions rely on.
    const step = (work: () => void): void => (exchange.isLarge === true ? whenTurnAllows(broker, work) : work());
    const start = (leader: Leader, part: object): void => {
      const settle: Settle = (response) => {
        if (response === null) {
          exchange.client.close();
          return;
        }
        answers[leaders.indexOf(leader)] = response;
        answered += 1;
        if (answered === parts.size) step(() => exchange.answer(spread.join(answers, leaders)));
        for (const hurry of hurries.splice(0)) hurry();
      };
      if (!isCurrent(leader)) settle(null);
      else if (leader === HERE) {
        const own: Exchange<Response> = { ...exchange, answer: settle, isKept: true, answerNothing: () => {}, onHurry: () => {} };
        hurries.push(() => own.onHurry());
        route.serve(part, own);
      } else hurries.push(this.#ask(leader, route, part, exchange, settle, () => isCurrent(leader)));
      if (answered > 0) for (const hurry of hurries.splice(0)) hurry();
    };
    for (const [leader, part] of parts) step(() => start(leader, part));
  }

  #onFrontLost(front: Front): void {
    this.#arrivals.flush(); // What the front sent before it ended comes first.
    for (const [key, { from, client }] of [...this.#open]) {
      if (from !== front) continue;
      this.#open.delete(key);
      client.isClosing = true;
    }
  }

  /** @returns a function that hurries the leader. */
  #ask(leader: Leader, route: Route, request: object, exchange: Exchange<Response>, settle: Settle, isCurrent: () => boolean): () => void {
    const { api } = route;
    const { client, version, clientId } = exchange;
    const { broker } = this.#context;
    const { identity, address, listener } = client;
    const id = broker.takeTicket();
    const { isClustered } = broker.peers;
    let isAnswered = false;
    let repeats = 0;
    this.#writer.reset();
    api.writeRequest(this.#writer, version, request as Draft<Fields>);
    const part: Part = {
      id,
      api: api.definition.key,
      version,
      clientId,
      client: { identity, address, listener },
      request: isClustered ? this.#writer.written().slice() : this.#writer.written(),
      askedMs: broker.nowMs,
    };
    const read = (bytes: Uint8Array): Response | null =>
      readOrNull(bytes, (reader) => api.readResponse(reader, version)) as Response | null;
    const onAnswer = (bytes: Uint8Array | null): void => {
      isAnswered = true;
      if (bytes === null && broker.peers.isDown(leader)) this.#arrivals.add(() => answerForDownLane(route, request, exchange, settle));
      else this.#arrivals.add(() => settle(bytes === null ? null : read(bytes)));
    };
    const mayRepeat = (): boolean => {
      repeats += 1;
      return isClustered && client.isOpen && !client.isClosing && repeats <= REPEATS_MAX && isCurrent();
    };
    broker.peers.ask<Part, Uint8Array | null>(PART, leader, part, onAnswer, mayRepeat);
    return () => {
      if (!isAnswered) broker.peers.tell(HURRY, leader, id);
    };
  }

  #onPart({ id: partId, api: key, version, clientId, client: said, request, askedMs }: Part, call: Call<Uint8Array | null>): void {
    this.wereAsked = true;
    const route = this.#routes.get(key);
    assert(route !== undefined, 'both shards offer the same');
    const { from } = call;
    const id = `${from} ${partId}`;
    const { broker } = this.#context;
    // After a broken link the same part may be open again, for another call.
    const close = (): boolean => this.#open.get(id)?.client === client && this.#open.delete(id);
    const refuse = (): void => {
      if (close()) call.answer(null);
    };
    const confirmed = broker.peers.isClustered ? new ConfirmedResponse(broker, call.log, key) : null;
    const client: PeerClient = new PeerClient(said, refuse);
    const exchange: Exchange<Response> = {
      kafka: this.#context,
      client,
      version,
      clientId,
      askedMs,
      isKept: false,
      answerNothing: () => {},
      onHurry: () => {},
      answer: (response) => {
        const writer = this.#responseWriter;
        writer.reset();
        try {
          route.api.writeResponse(writer, version, response);
          // The writer does not count records, but a link has to carry them.
          if (writer.length > RESPONSE_BYTES_MAX) throw new BudgetExceeded('the response is too long');
        } catch (error) {
          if (!(error instanceof BudgetExceeded)) throw error;
          this.#onExcess(client, error.message);
          return;
        }
        if (!close()) return;
        if (confirmed === null) call.answerInPieces(writer.parts());
        else confirmed.send(writer.parts(), writer.hasError, (pieces) => call.answerInPieces(pieces));
      },
    };
    this.#open.set(id, { from, client, exchange });
    const asked = readOrNull(request, (reader) => route.api.readRequest(reader, version));
    if (asked === null) refuse();
    else if (confirmed !== null && NEEDS_ALL_TOPICS.includes(key))
      broker.streamChanges.whenActive(() => client.isClosing || route.serve(asked, exchange));
    else route.serve(asked, exchange);
  }

  #placesFor({ tenantName, listener }: Client): Places {
    const { broker, topics, node } = this.#context;
    const isRedirected = redirectsOf(node, listener);
    const leadersWhere = (isMeant: (placement: Placement, self: number) => boolean): readonly Leader[] => {
      const { self, placementOf } = node.clusterFor(listener);
      return broker.peers.leaders.filter((group) => isMeant(placementOf(group), self)).map((group) => this.#leaderOf(group));
    };
    return {
      listedHere: () => leadersWhere(({ leader }, self) => leader === self),
      withCopyHere: () => leadersWhere(({ replicas }, self) => replicas.includes(self)),
      ofGroup: (groupId) => this.#leaderOf(homeOf(broker.journal, sessionKey(tenantName, groupId))),
      ofPartition: ({ name, topicId }, partition) => {
        const topic = name === null || name === '' ? topics.findById(tenantName, topicId) : topics.find(tenantName, name);
        const isThere = topic !== null && partition >= 0 && partition < topic.partitionCount;
        const target = isThere ? topics.logOf(tenantName, topic, partition) : null;
        return target === null || isRedirected(target.group) ? HERE : this.#leaderOf(target.group);
      },
    };
  }

  #leaderOf(group: GroupId): Leader {
    const { peers } = this.#context.broker;
    return peers.isLedHere(group) ? HERE : peers.leaderOf(group);
  }
}

/** A front leads nothing, so its own response has NOT_LEADER_OR_FOLLOWER for each partition, and its lists are empty. */
function answerForDownLane(route: Route, request: object, exchange: Exchange<Response>, settle: Settle): void {
  const response = withoutCoordinator(route.api, request);
  if (response !== null) settle(response);
  else route.serve(request, { ...exchange, answer: settle, isKept: true, answerNothing: () => {}, onHurry: () => {} });
}

/** Null: a client made us write what its version cannot say, such as too long a text. That ends its connection, not this shard. */
function readOrNull(bytes: Uint8Array, read: (reader: KafkaReader) => object): object | null {
  try {
    return read(new KafkaReader(bytes, 0, bytes.length));
  } catch (error) {
    if (!(error instanceof WireViolation)) throw error;
    return null;
  }
}

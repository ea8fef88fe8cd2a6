import type { Identity, Rights, RightsBook } from '../../auth/ports.js';
import { assert } from '../../base/assert.js';
import { sessionKey } from '../../base/tenant-names.js';
import type { ProtocolPeer } from '../../broker/clients/protocol.js';
import { homeOf } from '../../broker/leadership/ports.js';
import type { ShardId } from '../../broker/model.js';
import { PacedQueue, whenTurnAllows } from '../../broker/turn-budget.js';
import { WireViolation } from '../../wire/violation.js';
import { type Client, KnownRights, tenantOf } from './client.js';
import type { Exchange, KafkaContext, Places, Route } from './route.js';
import { BudgetExceeded } from './wire/budget.js';
import type { Draft, Fields } from './wire/fields.js';
import { KafkaReader } from './wire/kafka-reader.js';
import { KafkaWriter } from './wire/kafka-writer.js';

/*
  Requests about what other shards have. Each gets its part, in Kafka's own form, and answers as if the client were its own:

    Fetch of partitions 0 to 3 --> split --> shard 0: 0, 2   answers here
                                         --> shard 1: 1, 3   ask --> answer
                               <-- join  <--
*/

type PeerMessage =
  | {
      readonly kind: 'ask';
      readonly ticket: number;
      readonly api: number;
      readonly version: number;
      readonly clientId: string;
      readonly client: { readonly identity: Identity | null; readonly address: string; readonly listener: number };
      readonly request: Uint8Array;
    }
  /** Null: the connection is to be ended. */
  | { readonly kind: 'answer'; readonly ticket: number; readonly response: Uint8Array | null }
  | { readonly kind: 'hurry'; readonly ticket: number };

type Response = Draft<Fields>;
type Settle = (response: Response | null) => void;

interface Asked {
  readonly shard: ShardId;
  readonly route: Route;
  readonly version: number;
  readonly settle: Settle;
}

/** A client of another shard. */
class PeerClient implements Client {
  readonly identity: Identity | null;
  readonly address: string;
  readonly listener: number;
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

export class Peers implements ProtocolPeer {
  /** There are clients on another shard. */
  wereAsked = false;
  readonly #context: KafkaContext;
  readonly #routes: ReadonlyMap<number, Route>;
  readonly #tell: (to: ShardId, message: PeerMessage) => void;
  readonly #onExcess: (client: Client, reason: string) => void;
  /** What other shards were asked, by ticket. */
  readonly #asked = new Map<number, Asked>();
  /** What they asked and have no answer to. */
  readonly #open = new Map<string, { readonly from: ShardId; readonly client: PeerClient; readonly exchange: Exchange<Response> }>();
  readonly #writer = new KafkaWriter();
  readonly #responseWriter = new KafkaWriter(true);
  /** One turn may bring many messages, and each may be as much work as a client's request. */
  readonly #messages: PacedQueue<readonly [from: ShardId, message: PeerMessage]>;

  /** @param onExcess logs that a response is over its budget, and closes the client. */
  constructor(context: KafkaContext, routes: ReadonlyMap<number, Route>, onExcess: (client: Client, reason: string) => void) {
    this.#onExcess = onExcess;
    this.#context = context;
    this.#routes = routes;
    this.#messages = new PacedQueue(context.broker, ([from, message]) => this.#take(from, message));
    this.#tell = (to, body) => context.broker.broker.sendQueueMessage(to, { kind: 'protocol', protocol: 'kafka', body });
  }

  /** Answers a request here, or has it answered where what it is about is. */
  serve(route: Route, request: object, exchange: Exchange<Response>): void {
    const { broker } = this.#context;
    const self = broker.broker.shard;
    const parts = route.spread?.split(request, this.#placesFor(exchange.client)) ?? null;
    if (route.spread === null || parts === null || parts.size === 0 || (parts.size === 1 && parts.has(self))) {
      route.serve(request, exchange);
      return;
    }
    const { spread } = route;
    const answers: Response[] = [];
    const hurries: (() => void)[] = [];
    // Small requests keep their order among each other, which transactions rely on.
    const step = (work: () => void): void => (exchange.isLarge === true ? whenTurnAllows(broker, work) : work());
    const settle: Settle = (response) => {
      if (response === null) {
        exchange.client.close();
        return;
      }
      answers.push(response);
      if (answers.length === parts.size) step(() => exchange.answer(spread.join(answers)));
      for (const hurry of hurries.splice(0)) hurry();
    };
    const start = (shard: ShardId, part: object): void => {
      if (shard === self) {
        const own: Exchange<Response> = { ...exchange, answer: settle, isKept: true, answerNothing: () => {}, onHurry: () => {} };
        hurries.push(() => own.onHurry());
        route.serve(part, own);
      } else {
        const ticket = this.#ask(shard, route, part, exchange, settle);
        hurries.push(() => {
          if (this.#asked.has(ticket)) this.#tell(shard, { kind: 'hurry', ticket });
        });
      }
      if (answers.length > 0) for (const hurry of hurries.splice(0)) hurry();
    };
    for (const [shard, part] of parts) step(() => start(shard, part));
  }

  onMessage(from: ShardId, body: unknown): void {
    this.#messages.add([from, body as PeerMessage]); // Both ends are of one build.
  }

  #take(from: ShardId, message: PeerMessage): void {
    switch (message.kind) {
      case 'ask':
        this.#onAsk(from, message);
        return;
      case 'hurry':
        this.#open.get(`${from} ${message.ticket}`)?.exchange.onHurry();
        return;
      case 'answer': {
        const asked = this.#asked.get(message.ticket);
        this.#asked.delete(message.ticket);
        if (asked === undefined) return;
        const { route, version, settle } = asked;
        const { response } = message;
        settle(response === null ? null : (readOrNull(response, (reader) => route.api.readResponse(reader, version)) as Response | null));
      }
    }
  }

  /** What it was asked nobody answers: clients try again. */
  onReplaced(shard: ShardId): void {
    this.#messages.flush(); // Messages that the shard sent before it ended come first.
    for (const [ticket, asked] of [...this.#asked]) {
      if (asked.shard !== shard) continue;
      this.#asked.delete(ticket);
      asked.settle(null);
    }
    for (const [key, { from, client }] of [...this.#open]) {
      if (from !== shard) continue;
      this.#open.delete(key);
      client.isClosing = true;
    }
  }

  #ask(shard: ShardId, route: Route, request: object, exchange: Exchange<Response>, settle: Settle): number {
    const { client, version, clientId } = exchange;
    const { identity, address, listener } = client;
    const ticket = this.#context.broker.takeTicket();
    this.#asked.set(ticket, { shard, route, version, settle });
    this.#writer.reset();
    route.api.writeRequest(this.#writer, version, request as Draft<Fields>);
    const about = { api: route.api.definition.key, version, clientId, client: { identity, address, listener } };
    this.#tell(shard, { kind: 'ask', ticket, ...about, request: this.#writer.written() });
    return ticket;
  }

  #onAsk(from: ShardId, { ticket, api: key, version, clientId, client: said, request }: Extract<PeerMessage, { kind: 'ask' }>): void {
    this.wereAsked = true;
    const route = this.#routes.get(key);
    assert(route !== undefined, 'both shards offer the same');
    const id = `${from} ${ticket}`;
    const answer = (response: Uint8Array | null): void => {
      if (this.#open.delete(id)) this.#tell(from, { kind: 'answer', ticket, response });
    };
    const client = new PeerClient(said, () => answer(null));
    const exchange: Exchange<Response> = {
      ...{ kafka: this.#context, client, version, clientId, isKept: false, answerNothing: () => {}, onHurry: () => {} },
      answer: (response) => {
        const writer = this.#responseWriter;
        writer.reset();
        try {
          route.api.writeResponse(writer, version, response);
        } catch (error) {
          if (!(error instanceof BudgetExceeded)) throw error;
          this.#onExcess(client, error.message);
          return;
        }
        answer(writer.written());
      },
    };
    this.#open.set(id, { from, client, exchange });
    const asked = readOrNull(request, (reader) => route.api.readRequest(reader, version));
    if (asked === null) answer(null);
    else route.serve(asked, exchange);
  }

  #placesFor({ tenantName }: Client): Places {
    const { broker, topics } = this.#context;
    const self = broker.broker.shard;
    return {
      self,
      all: broker.shards,
      ofGroup: (groupId) => broker.journal.ownerOf(homeOf(broker.journal, sessionKey(tenantName, groupId))),
      ofPartition: ({ name, topicId }, partition) => {
        const topic = name === null || name === '' ? topics.findById(tenantName, topicId) : topics.find(tenantName, name);
        const isThere = topic !== null && partition >= 0 && partition < topic.partitionCount;
        return (isThere ? topics.logOf(tenantName, topic, partition) : null)?.owner ?? self;
      },
    };
  }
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

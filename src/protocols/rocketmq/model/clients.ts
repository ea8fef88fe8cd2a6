import { authorityOf } from '../../../base/authority.js';
import type { Front, FrontKind } from '../../../broker/core/peers/ports.js';
import type { PreparedName, PreparedRecord } from '../../../broker/queues/held/ports.js';
import type { Position } from '../../../broker/streams/partitions/ports.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import type { ClientFacts, Membership } from '../groups/members.js';
import type { RocketMqParts } from '../ports.js';
import { askEveryFront } from './fronts.js';
import { quoted, Refusal } from './refusal.js';
import type { Session } from './session.js';
import type { Task } from './task.js';
import { runTask, shareTurn, wait } from './task.js';

const CLIENTS_OF_SESSION_MAX = 256;
export const CLIENT_ID_LENGTH_MAX = 255;
/** The names under which the clients of one shard can be found. */
const LISTINGS_MAX = 2 ** 18;
const LISTINGS_OF_CLIENT_MAX = 4096;
const KNOWN_FRONTS_MAX = 4096;
const DESCRIBED_MAX = 1024;
const LISTED_PRODUCERS_MAX = 4096;

/** A request of the broker to a remoting client, or the response to one. */
export interface RelayedCommand {
  readonly code: number;
  readonly remark: string;
  readonly fields: Readonly<Record<string, string | number | boolean>>;
  readonly body: Uint8Array;
}

/** How the broker reaches a client in its protocol. */
export interface ClientLink {
  /** The members of one of its consumer groups have changed. */
  onGroupChanged(client: Client, group: string): void;
  /** @returns false if the client cannot be asked now. */
  checkTransaction(client: Client, prepared: PreparedRecord, position: Position): boolean;
  /** @param done gets null if the client does not answer. */
  ask(command: RelayedCommand, done: (response: RelayedCommand | null) => void): void;
}

/** One client object of an application. A remoting client has all producers and consumers of an instance, and a gRPC client is one of them. */
export interface Client {
  /** Unique on its shard. */
  readonly number: number;
  readonly session: Session;
  readonly link: ClientLink;
  readonly facts: ClientFacts;
  /** By consumer group. */
  readonly memberships: Map<string, Membership>;
  readonly listings: Set<string>;
  /** By the monotonic clock. */
  seenAtMs: number;
}

/** A client can be found by its id, by a producer group, and by a topic that it sends to without a group. */
export function listingOf(kind: 'id' | 'group' | 'topic', tenant: string, name: string): string {
  return JSON.stringify([kind, tenant, name]);
}

/** One client in one producer group. It crosses between nodes. */
export interface ListedProducer extends ClientFacts {
  readonly group: string;
  readonly silentMs: number;
}

type Check = readonly [PreparedName, Position];

const DESCRIBE: FrontKind<string, readonly ClientFacts[]> = { name: 'rocketmq-describe-clients' };
const LIST_PRODUCERS: FrontKind<string, readonly ListedProducer[]> = { name: 'rocketmq-list-producers' };
const RELAY: FrontKind<readonly [listing: string, RelayedCommand], RelayedCommand | 'absent' | 'silent'> = { name: 'rocketmq-relay' };
const CHECK: FrontKind<Check, boolean> = { name: 'rocketmq-check' };

/** The clients of one shard, and the way to those of all others. */
export class Clients {
  readonly byNumber: Map<number, Client> = new Map();
  readonly #parts: RocketMqParts;
  readonly #listed = new Map<string, Set<Client>>();
  /** Where a client was found last, by its listing. */
  readonly #knownFronts = new Map<string, Front>();
  #listings = 0;
  #lastNumber = 0;

  constructor(parts: RocketMqParts) {
    const { peers } = parts;
    this.#parts = parts;
    peers.serveFront(DESCRIBE, (listing, answer) =>
      answer(
        this.#find(listing)
          .slice(0, DESCRIBED_MAX)
          .map(({ facts }) => facts),
      ),
    );
    peers.serveFront(LIST_PRODUCERS, (tenant, answer) => answer(this.#producersHere(tenant)));
    peers.serveFront(RELAY, ([listing, command], answer) => {
      const client = this.#find(listing).at(-1);
      if (client === undefined) answer('absent');
      else client.link.ask(command, (response) => answer(response ?? 'silent'));
    });
    peers.serveFront(CHECK, (check, answer) => this.#checkHere(check, answer));
  }

  /** Finds or adds the client, and notes that it lives. */
  touch(session: Session, link: ClientLink, facts: Omit<ClientFacts, 'address'>): Client {
    const client = session.clients.get(facts.clientId) ?? this.#add(session, link, facts);
    client.seenAtMs = this.#parts.host.clock.monotonicMs();
    return client;
  }

  list(client: Client, listing: string): void {
    if (client.listings.has(listing) || !this.byNumber.has(client.number)) return;
    if (this.#listings >= LISTINGS_MAX || client.listings.size >= LISTINGS_OF_CLIENT_MAX)
      throw new Refusal('busy', 'there are too many clients, producer groups and topics');
    this.#listings += 1;
    client.listings.add(listing);
    this.#listed.set(listing, (this.#listed.get(listing) ?? new Set<Client>()).add(client));
  }

  unlist(client: Client, listing: string): void {
    if (!client.listings.delete(listing)) return;
    this.#listings -= 1;
    const others = this.#listed.get(listing);
    others?.delete(client);
    if (others?.size === 0) this.#listed.delete(listing);
  }

  /** It also leaves its consumer groups. */
  remove(client: Client): void {
    if (!this.byNumber.delete(client.number)) return;
    client.session.clients.delete(client.facts.clientId);
    for (const listing of client.listings) this.unlist(client, listing);
    runTask(this.#leaveGroups(client));
  }

  /** The clients of the whole cluster that have the listing. */
  *describe(listing: string): Task<ClientFacts[]> {
    return (yield* askEveryFront(this.#parts, DESCRIBE, listing)).flatMap(([, clients]) => clients);
  }

  /** The remoting producers of a tenant in the whole cluster. */
  *producersOf(tenant: string): Task<ListedProducer[]> {
    return (yield* askEveryFront(this.#parts, LIST_PRODUCERS, tenant)).flatMap(([, producers]) => producers);
  }

  /** Sends a request to a remoting client on any shard. */
  *relay(tenant: string, clientId: string, command: RelayedCommand): Task<RelayedCommand> {
    const listing = listingOf('id', tenant, clientId);
    let response = yield* this.#relayThrough(this.#knownFronts.get(listing), listing, command);
    if (response === 'absent') {
      const found = (yield* askEveryFront(this.#parts, DESCRIBE, listing)).find(([, clients]) => clients.length > 0);
      if (this.#knownFronts.size >= KNOWN_FRONTS_MAX) this.#knownFronts.clear();
      if (found !== undefined) this.#knownFronts.set(listing, found[0]);
      response = yield* this.#relayThrough(found?.[0], listing, command);
    }
    if (typeof response !== 'string') return response;
    throw new Refusal('bad-request', `client ${quoted(clientId)} ${response === 'absent' ? 'is not connected' : 'did not answer'}`);
  }

  /** Asks one producer for the outcome of a transaction. It is chosen at random, so that one which never answers does not get all checks. */
  *check(name: PreparedName, position: Position): Task<boolean> {
    const { peers, random } = this.#parts;
    const fronts = [...peers.fronts];
    const first = random.below(fronts.length);
    for (const front of [...fronts.slice(first), ...fronts.slice(0, first)])
      if ((yield* wait<boolean | null>((resume) => peers.askFront(CHECK, front, [name, position], resume))) === true) return true;
    return false;
  }

  #add(session: Session, link: ClientLink, facts: Omit<ClientFacts, 'address'>): Client {
    if (session.isClosed) throw new Refusal('unavailable', 'the connection is closed');
    if (session.clients.size >= CLIENTS_OF_SESSION_MAX)
      throw new Refusal('busy', `a connection has at most ${CLIENTS_OF_SESSION_MAX} clients`);
    const refusal = facts.clientId === '' ? null : session.entry.rename(facts.clientId);
    if (refusal !== null) {
      session.end();
      throw new Refusal('forbidden', `the client is not admitted: ${refusal}`);
    }
    const { address, port } = session.socket.peer;
    this.#lastNumber += 1;
    const client: Client = {
      number: this.#lastNumber,
      session,
      link,
      facts: { ...facts, address: authorityOf(address, port) },
      memberships: new Map(),
      listings: new Set(),
      seenAtMs: 0,
    };
    session.clients.set(facts.clientId, client);
    this.byNumber.set(client.number, client);
    this.list(client, listingOf('id', session.tenant, facts.clientId));
    return client;
  }

  *#leaveGroups(client: Client): Task<void> {
    for (const group of client.memberships.keys()) {
      yield* shareTurn(this.#parts.host);
      runTask(client.session.model.groups.leave(client, group));
    }
  }

  #producersHere(tenant: string): ListedProducer[] {
    const nowMs = this.#parts.host.clock.monotonicMs();
    const ending = '"]';
    const prefix = listingOf('group', tenant, '').slice(0, -ending.length);
    const producers: ListedProducer[] = [];
    for (const [listing, clients] of this.#listed) {
      if (!listing.startsWith(prefix)) continue;
      const group = listing.slice(prefix.length, -ending.length); // The name of a group has no character that JSON escapes.
      for (const { facts, seenAtMs } of clients) {
        if (facts.clientId !== '') producers.push({ ...facts, group, silentMs: nowMs - seenAtMs });
        if (producers.length >= LISTED_PRODUCERS_MAX) return producers;
      }
    }
    return producers;
  }

  #find(listing: string): Client[] {
    return [...(this.#listed.get(listing) ?? [])];
  }

  *#relayThrough(front: Front | undefined, listing: string, command: RelayedCommand): Task<RelayedCommand | 'absent' | 'silent'> {
    if (front === undefined) return 'absent';
    return yield* wait((resume) => this.#parts.peers.askFront(RELAY, front, [listing, command], (answer) => resume(answer ?? 'absent')));
  }

  /** The check carries the message, so only a producer that could have sent it gets one. */
  #checkHere([{ address, owner }, position]: Check, answer: (wasAsked: boolean) => void): void {
    const { held, random, host } = this.#parts;
    const { tenant, stream } = address;
    const producers = this.#find(owner === '' ? listingOf('topic', tenant, stream) : listingOf('group', tenant, owner)).filter(
      ({ session }) => session.may('write-stream', stream) && session.may('use-transaction', owner || stream),
    );
    if (producers.length === 0) {
      answer(false);
      return;
    }
    const client = producers[random.below(producers.length)];
    held.findPrepared(tenant, position, (prepared) => {
      const wasAsked = prepared !== null && client.link.checkTransaction(client, prepared, position);
      if (wasAsked) host.counts[COUNT.rocketmqTransactionChecks] += 1;
      answer(wasAsked);
    });
  }
}

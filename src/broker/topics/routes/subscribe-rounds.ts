import { assert } from '../../../base/assert.js';
import type { RetainedPlace, ShardId, StoredMessage, SubscribeResult, SubscribeStatus } from '../../core/model.js';
import type { PeerMessage } from '../peer-messages.js';
import type { RetainedMessages } from '../retained/retained-messages.js';

/** The ticket of a message that wants no answer. */
export const NO_ANSWER = 0;

export interface RoundLinks {
  readonly self: ShardId;
  members(): readonly ShardId[];
  post(to: ShardId, message: PeerMessage): void;
  /** The `interest-add` of a filter as things are now; null if nobody here has the filter any more. */
  announce(filter: string, ticket: number): PeerMessage | null;
  readonly retained: Pick<RetainedMessages, 'first' | 'inFlight'>;
}

type InterestAdd = Extract<PeerMessage, { kind: 'interest-add' }>;
type InterestAdded = Extract<PeerMessage, { kind: 'interest-added' }>;
type Found = Pick<InterestAdded, 'retained' | 'more'>;

const NOTHING_FOUND: Found = { retained: [], more: [] };

/** One SUBSCRIBE: its `done` is called when all of its requests have their result. */
export class SubscribeOrder {
  readonly #results: SubscribeResult[];
  readonly #done: (results: readonly SubscribeResult[]) => void;
  #open: number;

  constructor(requests: number, done: (results: readonly SubscribeResult[]) => void) {
    this.#results = new Array(requests);
    this.#done = done;
    this.#open = requests;
  }

  settle(index: number, status: SubscribeStatus, isNew: boolean, retained: readonly StoredMessage[], more: readonly RetainedPlace[]): void {
    assert(this.#results[index] === undefined, 'a request has one result');
    this.#results[index] = { status, isNew, retained, more };
    this.#open -= 1;
    if (this.#open === 0) this.#done(this.#results);
  }
}

/** One request that waits for the other shards. */
interface Round {
  readonly filter: string;
  phase: 'interest' | 'retained';
  readonly wantsRetained: boolean;
  readonly retained: StoredMessage[];
  readonly more: RetainedPlace[];
  readonly awaited: Set<ShardId>;
  readonly settled: (retained: readonly StoredMessage[], more: readonly RetainedPlace[]) => void;
}

/**
 * Subscriptions that wait until every shard routes by them:
 *
 *   1. interest   tell every peer the filter; each answers when it routes by it. If retained messages are wanted, every shard also
 *                 waits until those that it had published before are stored
 *   2. retained   only if retained messages are wanted: ask every peer for those it owns
 *
 * Asking in one round would be quicker and could miss a message: published after its owner had answered, on a shard that had not
 * heard of the interest yet.
 */
export class SubscribeRounds {
  readonly #links: RoundLinks;
  readonly #rounds: Map<number, Round> = new Map();
  #ticketLast: number = NO_ANSWER;

  constructor(links: RoundLinks) {
    this.#links = links;
  }

  /** While there are none, every peer routes by everything that was announced. */
  get openCount(): number {
    return this.#rounds.size;
  }

  /** @param isAnnounced the peers have been told of this filter before; they may not have answered yet. */
  start(filter: string, isAnnounced: boolean, wantsRetained: boolean, settled: Round['settled']): void {
    const round: Round = { filter, phase: 'interest', wantsRetained, retained: [], more: [], awaited: new Set(), settled };
    // For retained messages the first round is needed even if everybody routes by the filter: what was published and delivered here
    // just before may not have reached its owner.
    if (isAnnounced && !wantsRetained && this.#rounds.size === 0) settled(round.retained, round.more);
    else this.#ask(round);
  }

  /** Answers a peer, now that this shard routes by its filter. */
  answer(from: ShardId, { ticket, filter, wantsRetained, awaitsRetained }: InterestAdd): void {
    const { post, retained } = this.#links;
    const tell = (): void => post(from, { kind: 'interest-added', ticket, ...(wantsRetained ? this.#findHere(filter) : NOTHING_FOUND) });
    if (awaitsRetained === true) retained.inFlight.afterStored(filter, from, tell);
    else tell();
  }

  onInterestAdded(from: ShardId, { ticket, ...found }: InterestAdded): void {
    const round = this.#rounds.get(ticket);
    // A round that began just before `onPeerReplaced` has asked the peer twice.
    if (round?.awaited.has(from) !== true) return;
    take(round, found);
    this.#countAnswer(ticket, round, from);
  }

  /**
   * Tells a new peer all filters, and asks again what its predecessor had not answered. The last telling wants an answer, so that
   * a subscription made now waits until the peer knows.
   */
  onPeerReplaced(peer: ShardId, filters: Iterable<string>): void {
    let last: string | null = null;
    for (const filter of filters) {
      this.#tell(peer, filter, NO_ANSWER);
      last = filter;
    }
    for (const [ticket, round] of [...this.#rounds]) {
      if (round.awaited.has(peer) && !this.#askOne(peer, ticket, round)) this.#countAnswer(ticket, round, peer);
    }
    if (last === null) return;
    this.#ticketLast += 1;
    const awaited = new Set([peer]);
    this.#rounds.set(this.#ticketLast, {
      filter: last,
      phase: 'interest',
      wantsRetained: false,
      retained: [],
      more: [],
      awaited,
      settled: () => {},
    });
    this.#tell(peer, last, this.#ticketLast);
  }

  /** No subscription waits for a shard that has gone. */
  onPeerGone(peer: ShardId): void {
    for (const [ticket, round] of [...this.#rounds]) if (round.awaited.has(peer)) this.#countAnswer(ticket, round, peer);
  }

  #ask(round: Round): void {
    const { self } = this.#links;
    const members = this.#links.members();
    this.#ticketLast += 1;
    const ticket = this.#ticketLast;
    this.#rounds.set(ticket, round);
    // Whom we wait for is complete before anything is posted.
    for (const shard of members) round.awaited.add(shard);
    for (const shard of members) {
      if (shard !== self && !this.#askOne(shard, ticket, round)) this.#countAnswer(ticket, round, shard);
    }
    const answerHere = (): void => this.#countAnswer(ticket, round, self);
    if (round.phase === 'interest' && round.wantsRetained) this.#links.retained.inFlight.afterStored(round.filter, self, answerHere);
    else answerHere();
  }

  /** False if there is nothing to ask any more: the filter was unsubscribed meanwhile, and telling it again would leave it behind. */
  #askOne(peer: ShardId, ticket: number, round: Round): boolean {
    if (round.phase === 'interest') return this.#tell(peer, round.filter, ticket, round.wantsRetained);
    if (this.#links.announce(round.filter, ticket) === null) return false;
    this.#links.post(peer, { kind: 'interest-add', ticket, filter: round.filter, wantsRetained: true, members: 0, group: 0 });
    return true;
  }

  #tell(peer: ShardId, filter: string, ticket: number, awaitsRetained = false): boolean {
    const message = this.#links.announce(filter, ticket);
    if (message === null) return false;
    this.#links.post(peer, awaitsRetained && message.kind === 'interest-add' ? { ...message, awaitsRetained } : message);
    return true;
  }

  #countAnswer(ticket: number, round: Round, from: ShardId): void {
    assert(round.awaited.has(from), 'a peer answers once');
    round.awaited.delete(from);
    if (round.awaited.size > 0) return;
    this.#rounds.delete(ticket);
    if (round.phase === 'interest') this.#finishInterest(round);
    else {
      take(round, this.#findHere(round.filter));
      round.settled(round.retained, round.more);
    }
  }

  #finishInterest(round: Round): void {
    if (!round.wantsRetained) {
      round.settled(round.retained, round.more);
      return;
    }
    round.phase = 'retained';
    this.#ask(round);
  }

  #findHere(filter: string): Found {
    const { retained } = this.#links;
    const { messages, more } = retained.first(filter);
    return { retained: messages, more };
  }
}

function take(round: Round, { retained, more }: Found): void {
  round.retained.push(...retained);
  round.more.push(...more);
}

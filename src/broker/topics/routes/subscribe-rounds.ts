import { assert } from '../../../base/assert.js';
import type { RetainedPlace, ShardId, StoredMessage, SubscribeResult, SubscribeStatus } from '../../core/model.js';
import type { PeerMessage } from '../peer-messages.js';
import type { RetainedMessages } from '../retained/retained-messages.js';
import type { InterestScope } from './interest-scope.js';

/** The ticket of a message that wants no answer. */
export const NO_ANSWER = 0;

export interface RoundLinks {
  readonly self: ShardId;
  members(): readonly ShardId[];
  /** Returns the shards that are told a filter. */
  shardsOf(filter: string): readonly ShardId[];
  /** Returns null while every shard is told every filter. */
  scope(): InterestScope | null;
  /** A subscription has not waited for this lane, because it is down. */
  onSkipped(lane: ShardId): void;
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
  readonly isAnnounced: boolean;
  /** The number of lanes when the round began. */
  readonly laneCount: number | undefined;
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
 *
 * With an `InterestScope`, only the shards that it names take part.
 */
export class SubscribeRounds {
  readonly #links: RoundLinks;
  readonly #rounds: Map<number, Round> = new Map();
  /** One token for each link, so that a late answer is not sent on the next one. */
  readonly #askers = new Map<ShardId, symbol>();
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
    const scope = this.#links.scope();
    const round: Round = {
      filter,
      phase: 'interest',
      wantsRetained,
      isAnnounced,
      laneCount: scope?.laneCount,
      retained: [],
      more: [],
      awaited: new Set(),
      settled,
    };
    // For retained messages the first round is needed even if everybody routes by the filter: what was published and delivered here
    // just before may not have reached its owner. With a scope, the round also renews the push marks.
    if (scope === null && isAnnounced && !wantsRetained && this.#rounds.size === 0) settled(round.retained, round.more);
    else this.#ask(round);
  }

  /** Answers a peer, now that this shard routes by its filter. */
  answer(from: ShardId, { ticket, filter, wantsRetained, awaitsRetained }: InterestAdd): void {
    const tell = ({ retained, more }: Found): void => this.#links.post(from, { kind: 'interest-added', ticket, retained, more });
    if (wantsRetained) tell(this.#findHere(filter, true));
    else this.#confirm(filter, from, awaitsRetained === true, () => tell(NOTHING_FOUND));
  }

  /** Stops waiting for the lane. It is told the filters when it is back. */
  onLaneDown(lane: ShardId): void {
    for (const round of this.#rounds.values()) if (round.awaited.has(lane)) this.#maybeSkip(lane, round);
    this.onPeerGone(lane);
  }

  onInterestAdded(from: ShardId, answer: InterestAdded): void {
    const { ticket } = answer;
    const round = this.#rounds.get(ticket);
    // A round that began just before `onPeerReplaced` has asked the peer twice.
    if (round?.awaited.has(from) !== true) return;
    take(round, answer);
    this.#countAnswer(ticket, round, from);
  }

  /**
   * Tells a new peer all filters, and asks again what its predecessor had not answered. The last telling wants an answer, so that
   * a subscription made now waits until the peer knows.
   */
  onPeerReplaced(peer: ShardId, filters: Iterable<string>): void {
    this.#askers.delete(peer);
    let last: string | null = null;
    for (const filter of filters) {
      this.#tell(peer, filter, NO_ANSWER);
      last = filter;
    }
    for (const [ticket, round] of [...this.#rounds]) {
      if (round.awaited.has(peer) && !this.#askOne(peer, ticket, round)) this.#countAnswer(ticket, round, peer);
    }
    if (last === null || this.#links.scope() !== null) return;
    this.#ticketLast += 1;
    const awaited = new Set([peer]);
    this.#rounds.set(this.#ticketLast, {
      filter: last,
      phase: 'interest',
      wantsRetained: false,
      isAnnounced: true,
      laneCount: undefined,
      retained: [],
      more: [],
      awaited,
      settled: () => {},
    });
    this.#tell(peer, last, this.#ticketLast);
  }

  /** No subscription waits for a shard that has gone. */
  onPeerGone(peer: ShardId): void {
    this.#askers.delete(peer);
    for (const [ticket, round] of [...this.#rounds]) if (round.awaited.has(peer)) this.#countAnswer(ticket, round, peer);
  }

  #ask(round: Round): void {
    const { self } = this.#links;
    const asked = this.#chooseShards(round);
    this.#ticketLast += 1;
    const ticket = this.#ticketLast;
    this.#rounds.set(ticket, round);
    // Whom we wait for is complete before anything is posted.
    round.awaited.add(self);
    for (const shard of asked) round.awaited.add(shard);
    for (const shard of asked) {
      if (shard !== self && !this.#askOne(shard, ticket, round)) this.#countAnswer(ticket, round, shard);
    }
    const answerHere = (): void => this.#countAnswer(ticket, round, self);
    if (round.phase === 'interest') this.#confirm(round.filter, self, round.wantsRetained, answerHere);
    else answerHere();
  }

  /** Returns the shards that must answer, and tells the filter to those that need not. */
  #chooseShards(round: Round): readonly ShardId[] {
    const { filter, phase, isAnnounced } = round;
    const scope = this.#links.scope();
    if (scope === null) return this.#links.members();
    const asked: ShardId[] = [];
    for (const shard of phase === 'interest' ? this.#links.shardsOf(filter) : scope.retainersOf(filter)) {
      if (shard === this.#links.self || this.#maybeSkip(shard, round)) continue;
      if (scope.mustConfirm(shard, filter)) asked.push(shard);
      else if (!isAnnounced) this.#tell(shard, filter, NO_ANSWER);
    }
    return asked;
  }

  #maybeSkip(shard: ShardId, round: Round): boolean {
    const scope = this.#links.scope();
    if (scope === null || shard === this.#links.self || !scope.isDown(shard)) return false;
    if (round.phase === 'retained') round.more.push(...scope.retainedPlacesOf(shard));
    this.#links.onSkipped(shard);
    return true;
  }

  #confirm(filter: string, asker: ShardId, awaitsRetained: boolean, done: () => void): void {
    const scope = this.#links.scope();
    const link = this.#askers.get(asker) ?? Symbol();
    this.#askers.set(asker, link);
    const confirmHere = (): void => {
      if (this.#askers.get(asker) !== link) return;
      if (awaitsRetained) this.#links.retained.inFlight.afterStored(filter, asker, done);
      else done();
    };
    if (scope === null) confirmHere();
    else scope.confirm(filter, awaitsRetained, confirmHere);
  }

  /** After a split, the lanes that the round has asked may no longer be those that it needs. */
  #isOutdated({ laneCount }: Round): boolean {
    return laneCount !== this.#links.scope()?.laneCount;
  }

  /** False if there is nothing to ask any more: the filter was unsubscribed meanwhile, and telling it again would leave it behind. */
  #askOne(peer: ShardId, ticket: number, round: Round): boolean {
    if (this.#isOutdated(round)) return false;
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
    if (this.#isOutdated(round)) this.start(round.filter, true, round.wantsRetained, round.settled);
    else if (round.phase === 'interest') this.#finishInterest(round);
    else {
      take(round, this.#findHere(round.filter, false));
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

  #findHere(filter: string, isForPeer: boolean): Found {
    const { retained } = this.#links;
    const { messages, more } = retained.first(filter, isForPeer);
    return { retained: messages, more };
  }
}

function take(round: Round, { retained, more }: Found): void {
  round.retained.push(...retained);
  round.more.push(...more);
}

import { assert } from '../../../base/assert.js';
import { isClusterFront } from '../../../base/shard-numbers.js';
import type { GroupId, GroupLog, Journal } from '../../../journal/ports.js';
import type { ShardId } from '../model.js';
import { LaneFences } from './lane-fences.js';
import type { Call, Front, FrontKind, FrontRequests, GroupRequests, PeerRequestMessage, RequestKind } from './ports.js';

type RequestMessage = Extract<PeerRequestMessage, { kind: 'request' }>;
type Policy = RequestKind<never, unknown>['whenLeadEnds'];
type LeaderHooks = Parameters<GroupRequests['onNewLeader']>[0];

/** The ticket of a request that wants no answer. */
const NO_ANSWER = 0;
const UNKNOWN_KINDS_MAX = 100;

export interface PeersParts {
  readonly self: ShardId;
  readonly members: () => readonly ShardId[];
  readonly journal: Pick<Journal, 'group' | 'ownerOf' | 'allGroups'>;
  /** A message to this shard itself is handled within the call. */
  readonly send: (to: ShardId, message: PeerRequestMessage) => void;
  readonly isLinked?: (shard: ShardId) => boolean;
  readonly isDown?: (shard: ShardId) => boolean;
  readonly takeTicket: () => number;
  /** Another shard has sent a request that this build does not know. Its caller hears that the outcome is unknown. */
  readonly onUnknownKind?: (name: string, from: ShardId) => void;
}

interface Asked {
  readonly leader: ShardId;
  readonly policy: Policy;
  readonly failsWhenDown: boolean;
  readonly message: Extract<PeerRequestMessage, { ticket: number }>;
  readonly done: (answer: unknown) => void;
  readonly mayRepeat: (() => boolean) | undefined;
}

type FrontServer = (request: unknown, answer: (answer: unknown) => void) => void;

interface Server {
  readonly policy: Policy;
  readonly take: (request: unknown, call: Call<unknown>) => void;
}

class OpenCall implements Call<unknown> {
  readonly log: GroupLog;
  readonly from: ShardId;
  readonly message: RequestMessage;
  readonly #open: Set<OpenCall>;
  readonly #parts: PeersParts;

  constructor(log: GroupLog, from: ShardId, message: RequestMessage, open: Set<OpenCall>, parts: PeersParts) {
    this.log = log;
    this.from = from;
    this.message = message;
    this.#open = open;
    this.#parts = parts;
    if (message.ticket !== NO_ANSWER) open.add(this);
  }

  get isOpen(): boolean {
    return this.#open.has(this);
  }

  logOf(group: GroupId): GroupLog | undefined {
    return this.#parts.journal.group(group);
  }

  answer(body: unknown): void {
    if (this.#open.delete(this)) this.#parts.send(this.from, { kind: 'response', ticket: this.message.ticket, body });
  }

  answerInPieces(pieces: readonly Uint8Array[]): void {
    if (this.#open.delete(this)) this.#parts.send(this.from, { kind: 'response', ticket: this.message.ticket, pieces });
  }
}

/** Requests to the leaders of log groups: those that this shard has asked, and those that it has to answer. */
export class Peers implements GroupRequests, FrontRequests {
  readonly self: Front;
  readonly fences: LaneFences;
  leaders: readonly GroupId[] = [];
  splits = 0;
  readonly #parts: PeersParts;
  /** The value of `splits` after each lane last lost log groups, by its first group. */
  readonly #splitAt = new Map<GroupId, number>();
  /** The result of `leaderOf` for each group, as of the latest split. */
  #leaderOfGroup = new Map<GroupId, GroupId>();
  /** The unknown kinds that were reported, so that a sender which repeats one does not fill the log. */
  readonly #unknownKinds = new Set<string>();
  /** The first group of each shard, which is on the disk. */
  readonly #firstGroups = new Map<ShardId, GroupId>();
  readonly #servers = new Map<string, Server>();
  readonly #frontServers = new Map<string, FrontServer>();
  readonly #leaderHooks: LeaderHooks[] = [];
  readonly #dropHooks: ((groups: readonly GroupId[]) => void)[] = [];
  readonly #downHooks: ((groups: readonly GroupId[]) => void)[] = [];
  readonly #frontHooks: ((front: Front) => void)[] = [];
  /** Unanswered requests of this shard by ticket, oldest first. */
  readonly #asked = new Map<number, Asked>();
  /** Unanswered requests to this shard, oldest first. */
  readonly #open = new Set<OpenCall>();

  constructor(parts: PeersParts) {
    this.#parts = parts;
    this.self = parts.self;
    this.fences = new LaneFences(this);
    this.#listLeaders();
  }

  get fronts(): readonly Front[] {
    const { members, isDown } = this.#parts;
    return isDown !== undefined && members().some(isDown) ? members().filter((shard) => !isDown(shard)) : members();
  }

  /** A lane that no front is linked to serves no client, so it need not know better. */
  get isClustered(): boolean {
    const fronts = this.#parts.members();
    return isClusterFront(fronts[fronts.length - 1]);
  }

  leaderOf(group: GroupId): GroupId {
    return this.#firstGroups.get(this.#parts.journal.ownerOf(group)) ?? group;
  }

  isLedHere(group: GroupId): boolean {
    return this.#parts.journal.ownerOf(group) === this.self;
  }

  isReachable(group: GroupId): boolean {
    return this.isLedHere(group) || this.#parts.isLinked?.(this.#parts.journal.ownerOf(group)) !== false;
  }

  isDown(group: GroupId): boolean {
    return this.#parts.isDown?.(this.#parts.journal.ownerOf(group)) === true;
  }

  isAvailable(group: GroupId): boolean {
    return !this.isDown(group) && !this.fences.isFenced(group);
  }

  onDown(hook: (groups: readonly GroupId[]) => void): void {
    this.#downHooks.push(hook);
  }

  serve<Request, Answer>(kind: RequestKind<Request, Answer>, take: (request: Request, call: Call<Answer>) => void): void {
    assert(!this.#servers.has(kind.name), 'a kind of request has one server');
    // Both ends are of one build, so the name tells the types.
    this.#servers.set(kind.name, { policy: kind.whenLeadEnds, take: take as Server['take'] });
  }

  ask<Request, Answer>(
    kind: RequestKind<Request, Answer>,
    group: GroupId,
    body: Request,
    done: (answer: NoInfer<Answer> | null) => void,
    mayRepeat?: () => boolean,
  ): number {
    const { journal, send, takeTicket } = this.#parts;
    const ticket = takeTicket();
    const leader = journal.ownerOf(group);
    const failsWhenDown = kind.failsWhenDown === true;
    if (failsWhenDown && this.isDown(group)) {
      done(null);
      return ticket;
    }
    const request: RequestMessage = { kind: 'request', ticket, name: kind.name, group, body };
    const message: RequestMessage = kind.isBulk === true ? { ...request, isBulk: true } : request;
    this.#asked.set(ticket, { leader, policy: kind.whenLeadEnds, failsWhenDown, message, done: done as Asked['done'], mayRepeat });
    send(leader, message);
    return ticket;
  }

  tell<Request>(kind: RequestKind<Request, unknown>, group: GroupId, body: Request): void {
    const { journal, send } = this.#parts;
    const leader = journal.ownerOf(group);
    send(leader, { kind: 'request', ticket: NO_ANSWER, name: kind.name, group, body });
  }

  unanswered<Request>({ name }: RequestKind<Request, unknown>): Request[] {
    const asked = [...this.#asked.values()].filter(({ message }) => message.kind === 'request' && message.name === name);
    return asked.map(({ message }) => message.body as Request); // The name tells the type.
  }

  forget(ticket: number): void {
    this.#asked.delete(ticket);
  }

  onNewLeader(hooks: LeaderHooks): void {
    this.#leaderHooks.push(hooks);
  }

  onPushesDropped(hook: (groups: readonly GroupId[]) => void): void {
    this.#dropHooks.push(hook);
  }

  byLeader<Item>(items: Iterable<Item>, groupOf: (item: Item) => GroupId): Item[][] {
    const batches = new Map<ShardId, Item[]>();
    for (const item of items) {
      const leader = this.#parts.journal.ownerOf(groupOf(item));
      const batch = batches.get(leader);
      if (batch === undefined) batches.set(leader, [item]);
      else batch.push(item);
    }
    return [...batches.values()];
  }

  serveFront<Request, Answer>(kind: FrontKind<Request, Answer>, take: (request: Request, answer: (answer: Answer) => void) => void): void {
    assert(!this.#frontServers.has(kind.name), 'a kind of request has one server');
    this.#frontServers.set(kind.name, take as FrontServer); // The name tells the types.
  }

  askFront<Request, Answer>(kind: FrontKind<Request, Answer>, front: Front, body: Request, done?: (answer: Answer | null) => void): void {
    if (!this.#parts.members().includes(front) || this.#parts.isDown?.(front) === true) {
      done?.(null);
      return;
    }
    const ticket = done === undefined ? NO_ANSWER : this.#parts.takeTicket();
    const request = { kind: 'front-request', ticket, name: kind.name, body } as const;
    const message: Asked['message'] = kind.isBulk === true ? { ...request, isBulk: true } : request;
    if (done !== undefined)
      this.#asked.set(ticket, {
        leader: front,
        policy: 'unknown',
        failsWhenDown: true,
        message,
        done: done as Asked['done'],
        mayRepeat: undefined,
      });
    this.#parts.send(front, message);
  }

  onFrontLost(hook: (front: Front) => void): void {
    this.#frontHooks.push(hook);
  }

  onMessage(from: ShardId, message: PeerRequestMessage): void {
    if (message.kind === 'response') this.#settle(message.ticket, message.pieces ? Buffer.concat(message.pieces) : message.body);
    else if (message.kind === 'request') this.#take(from, message);
    else if (message.kind === 'runs-dropped') for (const hook of this.#dropHooks) hook(this.#groupsOf(from));
    else {
      const { name, ticket, body } = message;
      const server = this.#frontServers.get(name);
      if (server === undefined) {
        this.#refuse(from, message);
        return;
      }
      server(body, (answer) => {
        if (ticket !== NO_ANSWER) this.#parts.send(from, { kind: 'response', ticket, body: answer });
      });
    }
  }

  /**
   * The leads of these groups end. Their open calls are closed, so that the old roles cannot answer them.
   * @returns a function that deals with those requests, to be called when the groups have their new roles.
   */
  endLeads(logs: readonly GroupLog[]): () => void {
    const calls = [...this.#open].filter(({ log, message }) => logs.includes(log) && this.#serverOf(message).policy !== 'stay-open');
    for (const call of calls) this.#open.delete(call);
    return () => {
      for (const { from, message } of calls) {
        if (this.#serverOf(message).policy === 'ask-again') this.#take(from, message);
        else this.#parts.send(from, { kind: 'response', ticket: message.ticket, body: null });
      }
    };
  }

  /** The link to a shard has ended, and a new one has begun if it is still a member. See `onNewLeader` for `hasKeptMemory`. */
  onShardReplaced(shard: ShardId, hasKeptMemory = false): void {
    for (const call of this.#open) if (call.from === shard) this.#open.delete(call);
    const groups = this.#groupsOf(shard);
    const hooks = groups.length === 0 ? [] : this.#leaderHooks;
    const unanswered = [...this.#asked.values()].filter(({ leader, message }) => leader === shard && message.kind === 'request');
    for (const { before } of hooks) before?.(groups, hasKeptMemory);
    const givenUp: number[] = [];
    // Repetitions go first, so that what the callbacks ask cannot overtake them.
    for (const { policy, message, mayRepeat } of unanswered) {
      if (mayRepeat?.() ?? policy === 'ask-again') this.#parts.send(shard, message);
      else givenUp.push(message.ticket);
    }
    for (const { after } of hooks) after?.(groups, hasKeptMemory);
    for (const ticket of givenUp) this.#settle(ticket, null);
  }

  hasSplitSince(group: GroupId, splits: number): boolean {
    return (this.#splitAt.get(this.leaderOf(group)) ?? 0) > splits;
  }

  /** Log groups have moved to new lanes. Unanswered requests follow their groups. @returns the new lanes. */
  onSplit(): GroupId[] {
    const former = this.#leaderOfGroup;
    this.#listLeaders();
    this.splits += 1;
    const added = this.leaders.filter((leader) => former.get(leader) !== leader);
    for (const lane of added) for (const part of [lane, former.get(lane) ?? lane]) this.#splitAt.set(part, this.splits);
    this.fences.onSplit((lane) => this.leaders.filter((leader) => former.get(leader) === lane));
    for (const [ticket, asked] of this.#asked)
      if (asked.message.kind === 'request') this.#asked.set(ticket, { ...asked, leader: this.#parts.journal.ownerOf(asked.message.group) });
    return added;
  }

  onLaneDown(lane: ShardId): void {
    const groups = this.#groupsOf(lane);
    const failing = [...this.#asked.values()].filter(({ leader, failsWhenDown }) => leader === lane && failsWhenDown);
    for (const hook of this.#downHooks) hook(groups);
    for (const { message } of failing) this.#settle(message.ticket, null);
  }

  /** Whether the shard leads any log group. A front of a cluster does not. */
  leadsGroups(shard: ShardId): boolean {
    return this.#firstGroups.has(shard);
  }

  /** The second step after a shard's death, when routes have forgotten it too: what its front held may be taken up elsewhere. */
  onFrontReplaced(front: Front): void {
    const unanswered = [...this.#asked.values()].filter(({ leader, message }) => leader === front && message.kind === 'front-request');
    for (const hook of this.#frontHooks) hook(front);
    for (const { message } of unanswered) this.#settle(message.ticket, null);
  }

  #listLeaders(): void {
    const { journal } = this.#parts;
    this.#firstGroups.clear();
    for (const group of journal.allGroups) {
      const shard = journal.ownerOf(group);
      if (!this.#firstGroups.has(shard)) this.#firstGroups.set(shard, group);
    }
    this.leaders = [...this.#firstGroups.values()];
    this.#leaderOfGroup = new Map(journal.allGroups.map((group) => [group, this.leaderOf(group)]));
  }

  #groupsOf(shard: ShardId): GroupId[] {
    const { journal } = this.#parts;
    return journal.allGroups.filter((group) => journal.ownerOf(group) === shard);
  }

  #take(from: ShardId, message: RequestMessage): void {
    const server = this.#servers.get(message.name);
    if (server === undefined) {
      this.#refuse(from, message);
      return;
    }
    const log = this.#parts.journal.group(message.group);
    assert(log !== undefined, 'a request goes to the leader of its group');
    server.take(message.body, new OpenCall(log, from, message, this.#open, this.#parts));
  }

  /** A newer node has sent the request too early. That is its bug, and must not end a shard of this node. */
  #refuse(from: ShardId, { name, ticket }: Asked['message'] & { readonly name: string }): void {
    assert(from !== this.self, 'a shard serves every kind of request that it sends');
    if (this.#unknownKinds.size < UNKNOWN_KINDS_MAX && !this.#unknownKinds.has(name)) {
      this.#unknownKinds.add(name);
      this.#parts.onUnknownKind?.(name, from);
    }
    if (ticket !== NO_ANSWER) this.#parts.send(from, { kind: 'response', ticket, body: null });
  }

  #settle(ticket: number, answer: unknown): void {
    const asked = this.#asked.get(ticket);
    this.#asked.delete(ticket);
    asked?.done(answer);
  }

  #serverOf({ name }: RequestMessage): Server {
    const server = this.#servers.get(name);
    assert(server !== undefined, 'an open call has a server');
    return server;
  }
}

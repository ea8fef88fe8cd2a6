import { assert } from '../../../base/assert.js';
import { type GroupRole, homeOf } from '../../../broker/core/leadership/ports.js';
import { QUEUE_DELETED, type QueueName } from '../../../broker/queues/ports.js';
import type { GroupId } from '../../../journal/ports.js';
import { WireViolation } from '../../../wire/violation.js';
import type { Vhost } from '../access/ports.js';
import { Refusal } from '../message/refusal.js';
import { encodeTable } from '../wire/tables.js';
import { TopologyCopy } from './copy.js';
import { judge, type Verdict } from './declarations.js';
import { TopologyHome } from './home.js';
import { checkSizes } from './limits.js';
import { frontOfOwner, ownerId } from './owners.js';
import { checkPolicy } from './policies.js';
import type { Change, OwnerId, QueueEntry, Topology, VhostView } from './ports.js';
import { argumentsOf, BORROW, CHANGE, INCARNATION, LOAD, OFFER, SETTLED, type TopologyHost, UPDATE, withArguments } from './requests.js';
import type { RoutingParts } from './routing.js';
import { RoutingBudget } from './routing-budget.js';
import { failed } from './values.js';
import { CopyView } from './view.js';

/** The key of the topology's log group. It is part of the data format. */
export const HOME_KEY = 'amqp-topology';

const HOME_DOWN = new Refusal('RESOURCE_LOCKED', 'cannot change declarations: the nodes that store them are down or inaccessible');
/** A declaration that meets the exclusive queue of an absent front is repeated at this interval, until the home lets it replace the queue. */
const CONTEST_PAUSE_MS = 250;
/** The refusal stands after this time. The home may have a link to a front that this one lacks. */
const CONTEST_MS_MAX = 5000;
const NO_ROLE: GroupRole = { end: () => {} };

type OnResult = (result: 'changed' | 'unchanged' | Refusal) => void;
type QueueDeclaration = Extract<Change, { kind: 'declare-queue' }>;

/** The copy of one shard, and the home while this shard leads it. Every shard must open it before it starts. */
export class ShardTopology implements Topology {
  readonly #host: TopologyHost;
  readonly #group: GroupId;
  readonly #copy: TopologyCopy;
  readonly #routing: Required<RoutingParts>;
  readonly #hooks: (() => void)[] = [];
  /** The connections of this front that have asked for an exclusive queue. */
  readonly #owners = new Set<OwnerId>();
  /** The fences that wait until a lane that was down has its new queues. */
  readonly #lifting: (() => void)[] = [];
  /** The declarations that wait to be repeated, oldest first. The times are monotonic. */
  readonly #contests = new Set<{ readonly dueMs: number; readonly repeat: () => void }>();
  #home: TopologyHome | null = null;
  #waiting: (() => void)[] = [];
  #incarnation = '';
  #ownerCount = 0;

  constructor(host: TopologyHost) {
    const { peers } = host;
    this.#host = host;
    this.#routing = { random: host.random, budget: new RoutingBudget(() => host.turnBeganMs()) };
    this.#group = homeOf(host.journal, HOME_KEY);
    this.#copy = new TopologyCopy(host, this.#group, () => {
      for (const hook of this.#hooks) hook();
      this.#wake();
    });
    this.#serveHome();
    peers.serveFront(UPDATE, (update, answer) => {
      this.#copy.onUpdate(update);
      answer(true);
    });
    peers.serveFront(SETTLED, (revision) => this.#copy.onSettled(revision));
    peers.serveFront(INCARNATION, (_request, answer) => answer(this.#incarnation));
    peers.serveFront(OFFER, (_request, answer) => answer(this.#copy.offer));
    peers.serveFront(BORROW, (request, answer) => answer(this.#copy.lend(request)));
    peers.onDown(() => this.#copy.maybeBorrow());
    peers.onNewLeader({
      before: (groups) => {
        if (groups.includes(this.#group)) this.#copy.reload();
      },
    });
    this.#copy.reload();
  }

  get isReady(): boolean {
    return this.#copy.isReady;
  }

  /** This shard has no copy, the home is down, and no other front can lend one. */
  get isUnavailable(): boolean {
    return this.#copy.isUnavailable;
  }

  get mustYield(): boolean {
    return this.#routing.budget.isSpent;
  }

  get version(): number {
    return this.#copy.version;
  }

  /** Every 100 ms, within a turn. */
  onTick(): void {
    this.#home?.onTick();
    if (this.#lifting.length > 0 && this.#home?.hasOverdueOrders !== true) for (const done of this.#lifting.splice(0)) done();
    this.#copy.onTick();
    for (const contest of this.#contests) {
      if (contest.dueMs > this.#host.clock.monotonicMs()) break;
      this.#contests.delete(contest);
      contest.repeat();
    }
    this.#wake();
  }

  whenReady(done: () => void): void {
    if (this.isReady) done();
    else this.#waiting.push(done);
  }

  view(vhostId: number): VhostView {
    return new CopyView(this.#copy, vhostId, this.#routing);
  }

  queueByStorage(storage: QueueName): QueueEntry | undefined {
    return this.#copy.state.byStorage.get(storage)?.entry;
  }

  newOwner(): OwnerId {
    const { random, peers } = this.#host;
    this.#incarnation ||= (random.nextU32() * 2 ** 16 + random.below(2 ** 16)).toString(36);
    this.#ownerCount += 1;
    return ownerId(peers.self, this.#incarnation, this.#ownerCount);
  }

  change(vhost: Vhost, change: Change, done: OnResult): void {
    if (change.kind === 'declare-queue' && this.#meetsAbsentOwner(vhost, change))
      this.#contest(vhost, change, this.#host.clock.monotonicMs() + CONTEST_MS_MAX, done);
    else this.#change(vhost, change, done);
  }

  onChanged(hook: () => void): void {
    this.#hooks.push(hook);
  }

  /** Whether the change declares an exclusive queue whose name belongs to a connection of a front without a link. */
  #meetsAbsentOwner(vhost: Vhost, change: Change): boolean {
    if (change.kind !== 'declare-queue' || !change.queue.isExclusive || change.owner === null) return false;
    const owner = this.#copy.state.graphs.get(vhost.id)?.queues.get(change.queue.name)?.entry.owner ?? null;
    return owner !== null && !this.#host.peers.fronts.includes(frontOfOwner(owner));
  }

  /**
   * Clients restore their queues only once after a reconnection, so the answer waits until it is known whether the owner's front returns.
   * The wait is here and not in the home, where the release of a connection that closes meanwhile would overtake its declaration.
   */
  #contest(vhost: Vhost, change: QueueDeclaration, untilMs: number, done: OnResult): void {
    const { clock } = this.#host;
    this.#change(vhost, change, (result) => {
      const isLocked = result instanceof Refusal && result.reply === 'RESOURCE_LOCKED' && result !== HOME_DOWN;
      if (!isLocked || clock.monotonicMs() >= untilMs) return done(result);
      const repeat = (): void => {
        if (change.owner === null || !this.#owners.has(change.owner)) done(result);
        else if (this.#meetsAbsentOwner(vhost, change)) this.#contest(vhost, change, untilMs, done);
        else this.#change(vhost, change, done);
      };
      this.#contests.add({ dueMs: clock.monotonicMs() + CONTEST_PAUSE_MS, repeat });
    });
  }

  #change(vhost: Vhost, change: Change, done: OnResult): void {
    const encoded = encodeArguments(vhost, change);
    if (encoded instanceof Refusal) {
      done(encoded);
      return;
    }
    const verdict = this.#judgeHere(vhost, change);
    if (verdict !== 'needed') {
      done(verdict);
      return;
    }
    // Each owner is released once, so those requests can wait for the home.
    const failsWhenDown = change.kind !== 'release-owner';
    if (failsWhenDown && this.#host.peers.isDown(this.#group)) {
      done(HOME_DOWN);
      return;
    }
    if (change.kind === 'declare-queue' && change.queue.isExclusive && change.owner !== null) this.#owners.add(change.owner);
    const { id, name, defaultQueueType, queuesMax = null } = vhost;
    const request = {
      vhost: { id, name, defaultQueueType, queuesMax },
      change: JSON.stringify(withArguments(change, [])),
      arguments: encoded,
    };
    this.#host.peers.ask({ ...CHANGE, failsWhenDown }, this.#group, request, (answer) => {
      if (answer === null) done(HOME_DOWN);
      else done(typeof answer === 'string' ? answer : new Refusal(answer.reply, answer.text));
    });
  }

  /** `needed`: the home has to decide. */
  #judgeHere(vhost: Vhost, change: Change): Verdict {
    if (change.kind === 'release-owner') return this.#owners.delete(change.owner) ? 'needed' : 'unchanged';
    // A change of policies takes several updates, so only the home knows whether it is complete.
    if (change.kind === 'put-policy') return checkPolicy(change.policy) ?? 'needed';
    const isSettled = this.#copy.isSettled || this.#host.peers.isDown(this.#group);
    if (change.kind === 'delete-policy' || !this.isReady || !isSettled || this.#meetsAbsentOwner(vhost, change)) return 'needed';
    return judge(this.#copy.state, vhost, change);
  }

  #serveHome(): void {
    const host = this.#host;
    let { isRestart } = host;
    const onRestarted = (): void => {
      isRestart = false;
    };
    host.leads.add((log) => {
      if (log.id !== this.#group) return NO_ROLE;
      this.#home = new TopologyHome(host, log, isRestart ? onRestarted : null);
      return this.#home;
    }, 'on-disk');
    const home = (): TopologyHome => {
      assert(this.#home !== null, 'requests about the topology go to its home');
      return this.#home;
    };
    host.peers.serve(CHANGE, (request, call) => home().change(request, call));
    host.peers.serve(LOAD, (request, call) => home().load(request, call));
    host.peers.fences.beforeLifting((done) => {
      if (this.#home === null) done();
      else this.#lifting.push(done);
    });
    host.peers.onFrontLost((front) => this.#home?.onFrontLost(front));
    host.outbox.handle(QUEUE_DELETED, ({ queue }) => home().onQueueDeleted(queue));
  }

  #wake(): void {
    if (this.#waiting.length === 0 || !this.isReady) return;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const done of waiting) this.whenReady(done);
  }
}

function encodeArguments(vhost: Vhost, change: Change): Uint8Array | Refusal {
  try {
    const encoded = encodeTable(argumentsOf(change));
    return checkSizes(vhost.name, change, encoded.length) ?? encoded;
  } catch (error) {
    if (error instanceof WireViolation) return failed(`invalid arguments: ${error.message}`);
    throw error;
  }
}

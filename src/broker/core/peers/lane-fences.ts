import { askAll } from '../../../base/ask-all.js';
import { isClusterFront } from '../../../base/shard-numbers.js';
import type { GroupId } from '../../../journal/ports.js';
import type { Fences, Front, FrontKind, FrontRequests, GroupRequests, RequestKind } from './ports.js';

/*
  A subscription is granted while a lane is down. That lane must learn of it before it stores another message:

    owner of the promise                       every shard
      the lane is down ------- FENCE ------->    refuses new messages for the lane
      SUBACK           <--------------------
                       <---- AWAIT_LIFT ----
      the lane is back, and has committed
      what it missed   -------------------->     sends messages to the lane again

  Fences are kept in memory. If the owner is a lane, its next leader has the promises in its rows, and is asked in its place. A fence ends
  with an owner that is gone or down, so that one lane cannot keep another unavailable.
*/

const FENCE: FrontKind<readonly [owner: Front, lane: GroupId], true> = { name: 'lane-fence' };
const AWAIT_LIFT: FrontKind<readonly [asker: Front, lane: GroupId], true> = { name: 'lane-await-lift' };
const AWAIT_RETURN: RequestKind<null, true> = { name: 'lane-await-return', whenLeadEnds: 'ask-again' };

interface OwnFence {
  /** The callbacks that wait until all shards have the fence; null when they have it. */
  raising: (() => void)[] | null;
  /** The shards that wait for the fence to be lifted. */
  readonly answers: Map<Front, (isLifted: true) => void>;
  /** The lane has been down since the steps for lifting began. */
  isOutdated: boolean;
}

/** A lane is named by the group that `leaderOf` returns. */
export class LaneFences implements Fences {
  readonly #peers: GroupRequests & FrontRequests;
  readonly #own = new Map<GroupId, OwnFence>();
  /** The fences that this shard obeys. */
  readonly #obeyed = new Set<{ readonly owner: Front; readonly lane: GroupId }>();
  readonly #steps: ((done: () => void) => void)[] = [];

  constructor(peers: GroupRequests & FrontRequests) {
    this.#peers = peers;
    peers.serve(AWAIT_RETURN, (_request, call) => call.answer(true));
    peers.serveFront(FENCE, ([owner, lane], answer) => {
      this.#obey(owner, lane);
      answer(true);
    });
    peers.serveFront(AWAIT_LIFT, ([asker, lane], answer) => {
      const known = this.#own.get(lane);
      const fence = known ?? this.#add(lane);
      fence.answers.set(asker, answer);
      if (known === undefined) this.#liftAfterReturn(lane, fence);
    });
    peers.onDown((groups) => {
      for (const [lane, fence] of this.#own) fence.isOutdated ||= groups.includes(lane);
    });
    peers.onFrontLost((front) => {
      for (const [lane, { answers }] of this.#own) {
        answers.delete(front);
        peers.askFront(FENCE, front, [peers.self, lane]);
      }
    });
  }

  isFenced(group: GroupId): boolean {
    if (this.#obeyed.size === 0) return false;
    const leader = this.#peers.leaderOf(group);
    for (const { lane } of this.#obeyed) if (lane === leader) return true;
    return false;
  }

  raise(group: GroupId, done: () => void): void {
    const peers = this.#peers;
    const lane = peers.leaderOf(group);
    const known = this.#own.get(lane);
    const fence = known ?? this.#add(lane);
    const { raising } = fence;
    const onRaised = (): void => {
      fence.raising = null;
      for (const run of raising ?? []) run();
    };
    if (raising === null) done();
    else if (raising.push(done) === 1)
      askAll(peers.fronts, (front, settle) => peers.askFront(FENCE, front, [peers.self, lane], settle), onRaised);
    if (known === undefined) this.#liftAfterReturn(lane, fence);
  }

  beforeLifting(step: (done: () => void) => void): void {
    this.#steps.push(step);
  }

  /** The lanes that come from a fenced lane are fenced too, and those that come from an owner share its promises. */
  onSplit(partsOf: (lane: GroupId) => readonly GroupId[]): void {
    for (const { owner, lane } of [...this.#obeyed])
      for (const heir of isClusterFront(owner) ? [owner] : partsOf(owner)) for (const part of partsOf(lane)) this.#obey(heir, part);
  }

  #add(lane: GroupId): OwnFence {
    const fence: OwnFence = { raising: [], answers: new Map(), isOutdated: false };
    this.#own.set(lane, fence);
    return fence;
  }

  #liftAfterReturn(lane: GroupId, fence: OwnFence): void {
    const lift = (): void => {
      if (fence.isOutdated) {
        this.#liftAfterReturn(lane, fence);
        return;
      }
      this.#own.delete(lane);
      for (const answer of fence.answers.values()) answer(true);
    };
    this.#peers.ask(AWAIT_RETURN, lane, null, () => {
      fence.isOutdated = false;
      // The second answer proves that the lane has read what this shard sent it when it came back.
      this.#peers.ask(AWAIT_RETURN, lane, null, () => askAll(this.#steps, (step, settle) => step(settle), lift));
    });
  }

  #obey(owner: Front, lane: GroupId): void {
    const peers = this.#peers;
    for (const known of this.#obeyed) if (known.owner === owner && known.lane === lane) return;
    const fence = { owner, lane };
    const ask = (): void =>
      peers.askFront(AWAIT_LIFT, owner, [peers.self, lane], (isLifted) => {
        if (isLifted === null && peers.fronts.includes(owner)) ask();
        else this.#obeyed.delete(fence);
      });
    this.#obeyed.add(fence);
    ask();
  }
}

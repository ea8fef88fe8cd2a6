import type { Logger } from '../../../base/logger.js';
import type { GroupId, GroupLog, Sequence } from '../../../journal/ports.js';
import type { Front } from '../../core/peers/ports.js';
import { Given } from './given.js';
import { NO_HOST } from './no-host.js';
import type {
  MissingPart,
  QueueDrops,
  QueuedGroup,
  QueuePosition,
  QueueView,
  SharedDone,
  SharedPolicies,
  SharedQueueHost,
  SharedQueueOrder,
  SharedQueueOwner,
} from './ports.js';
import { isNeeded, needsDurableQueue, needsQueue, QueueExpiry } from './queue-expiry.js';
import { QueueMember } from './queue-member.js';
import { NOBODY, QueuePart, RECALLING } from './queue-part.js';
import { type QueueFilters, QueuePlacement } from './queue-placement.js';
import { Recalls } from './recalls.js';
import { RANGE_LENGTH_MAX } from './requests.js';
import { partsOfShared } from './shared-keys.js';
import { type QueueDesk, SharedQueue } from './shared-queue.js';

const TICKS_BETWEEN_LOOKS = 10;
const SPARE_GIVEN_MAX = 64;
const SPARE_BYTES_MAX = 1024 * 1024;

type Join = Extract<SharedQueueOrder, { kind: 'shared-join' }>;

interface Joined {
  readonly queue: SharedQueue;
  readonly member: QueueMember;
}

export interface SharedQueuesParts {
  readonly policies: SharedPolicies;
  readonly seed: number;
  readonly filters: QueueFilters;
  readonly log: Logger;
}

/** The queues of shared subscriptions that one shard owns, and their members on all shards. */
export class SharedQueues implements SharedQueueOwner, QueueDesk {
  host: SharedQueueHost = NO_HOST;
  readonly #parts: SharedQueuesParts;
  readonly #byKey = new Map<string, SharedQueue>();
  readonly #placement: QueuePlacement;
  /** The members, keyed by front and then by their number there. */
  readonly #members = new Map<Front, Map<number, Joined>>();
  readonly #recalls = new Recalls();
  #consumerLast = RECALLING;
  #dirty: SharedQueue[] = [];
  readonly #expiry = new QueueExpiry((queue) => this.#end(queue));
  /** The queues that had a part in a group whose lead has ended and not begun again. */
  readonly #withoutLead = new Map<GroupId, readonly SharedQueue[]>();
  readonly #spare: Given[] = [];
  #ticks = 0;

  constructor(parts: SharedQueuesParts) {
    this.#parts = parts;
    this.#placement = new QueuePlacement(parts.filters);
  }

  beginLead(log: GroupLog): void {
    this.#placement.beginLead(log);
    const filterOf = (key: string): string => partsOfShared(key).filter;
    const queues = new Set(this.#withoutLead.get(log.id));
    for (const [key, part] of QueuePart.restoreAll(log, filterOf, (damaged) => this.#onDamaged(damaged))) {
      const queue = this.#open(key);
      queue.parts.set(part);
      if (part instanceof QueuePart) queue.countDrops(part.inDoubt, 'in-doubt');
      queues.add(queue);
    }
    // A part whose beginning was not committed begins now. Nothing was promised of it yet.
    for (const queue of queues) {
      this.#placement.place(queue, [log]);
      this.noteDirty(queue);
    }
    this.#withoutLead.delete(log.id);
    for (const queue of queues) {
      const part = queue.parts.findOpen(log.id);
      if (part === undefined || part.offers.isEmpty) continue;
      // The recall takes another way than the messages of the earlier lead, and must not overtake them.
      const fronts = new Set(queue.members.all.map(({ front }) => front));
      this.host.whenFrontsCaughtUp([...fronts], () => this.#recalls.add(this.host, queue, part, NOBODY));
    }
  }

  endLead(log: GroupLog): void {
    this.#withoutLead.set(
      log.id,
      [...this.#byKey.values()].filter(({ parts }) => parts.delete(log.id)),
    );
  }

  get isDrained(): boolean {
    for (const members of this.#members.values())
      for (const { member } of members.values()) if (member.inHand > 0 && !member.isSilent) return false;
    return true;
  }

  /** Whether a queue reads the filter's index in the group. */
  isQueued(group: GroupId, filter: string): boolean {
    return this.#placement.ofFilter(filter).some(({ parts }) => parts.has(group));
  }

  extend(key: string, group: GroupId): void {
    const queue = this.#open(key);
    // Every leader of a new queue asks for the parts of all others, which have usually begun them already.
    if (queue.parts.has(group)) return;
    this.#placement.place(queue, this.#placement.logsOf([group]));
    this.noteDirty(queue);
  }

  missingParts(isMeant: (filter: string) => boolean): readonly MissingPart[] {
    return this.#placement.missingParts(isMeant);
  }

  /** Each has the policy that the settings say now. What is to be kept from now on is. */
  onPoliciesChanged(): void {
    for (const queue of this.#byKey.values()) {
      const { group, filter } = partsOfShared(queue.key);
      queue.policy = this.#parts.policies(group, filter);
      if (queue.policy.isDurable && !queue.members.isEmpty) this.#begin(queue);
      if (queue.policy.isDurable) queue.isTransient = false;
      this.noteDirty(queue);
    }
  }

  find(key: string): QueuedGroup | null {
    const queue = this.#byKey.get(key);
    return queue?.isQueued ? queue : null;
  }

  ofFilter(filter: string): readonly QueuedGroup[] {
    return this.#placement.ofFilter(filter);
  }

  keys(): Iterable<string> {
    return this.#byKey.keys();
  }

  *positions(): Iterable<QueuePosition> {
    for (const { parts } of this.#byKey.values()) yield* parts.positions();
  }

  view(key: string): QueueView | null {
    return this.#byKey.get(key)?.view() ?? null;
  }

  dropsOf(key: string): readonly QueueDrops[] {
    return Array.from(this.#byKey.get(key)?.drops ?? [], ([why, { count, lastAtMs }]) => [why, count, lastAtMs] as const);
  }

  takeGiven(): Given {
    return this.#spare.pop() ?? new Given();
  }

  noteDirty(queue: SharedQueue): void {
    if (queue.isDirty) return;
    queue.isDirty = true;
    this.#dirty.push(queue);
  }

  give(queue: SharedQueue, member: QueueMember, given: Given): void {
    if (!given.waitsForCommit && member.heldBatches === 0) {
      this.#send(member, given, given.frames);
      given.clear();
      if (this.#spare.length < SPARE_GIVEN_MAX && given.bytes.length <= SPARE_BYTES_MAX) this.#spare.push(given);
      return;
    }
    member.heldBatches += 1;
    const parts = [...queue.parts.allOpen()];
    this.host.whenCommitted(queue.logs, (uncommitted) => {
      member.heldBatches -= 1;
      // A group that lost the commit has these messages again, and one that was reopened later is recalling its offers.
      const isReplaced = (part: QueuePart): boolean => queue.parts.findOpen(part.log.id) !== part;
      const lost = member.isDurable ? parts.filter(isReplaced).map(({ log }) => log.id) : uncommitted;
      member.inHand = Math.max(0, member.inHand - given.remove(lost));
      // Its front was lost, and `onFrontLost` has dealt with these messages. Whoever has its number now is another member.
      if (!this.#isKnown(member)) return;
      if (given.sequences.length > 0) this.#send(member, given, given.frames);
      else if (member.isGone) this.#maybeForget(queue, member);
    });
  }

  turn(isDraining = false): boolean {
    if (this.#dirty.length === 0) return false;
    const dirty = this.#dirty;
    this.#dirty = [];
    for (const queue of dirty) {
      queue.isDirty = false;
      if (queue.isQueued && queue.give(isDraining)) this.noteDirty(queue);
      queue.write();
    }
    return this.#dirty.length > 0;
  }

  onTick(nowMs: number): void {
    this.#recalls.onTick(this.host, nowMs);
    this.#ticks += 1;
    if (this.#ticks % TICKS_BETWEEN_LOOKS !== 0) return;
    for (const queue of this.#byKey.values()) {
      if (!queue.isQueued) continue;
      queue.onTick(nowMs);
      this.#expiry.check(queue, nowMs);
    }
    this.#expiry.endRound(this.host);
  }

  onTaken(key: string, group: GroupId, uid: number, sequences: readonly Sequence[]): void {
    const queue = this.#byKey.get(key);
    queue?.onTaken(group, uid, sequences);
    queue?.write();
    if (queue !== undefined) this.noteDirty(queue);
  }

  onRecalled(ticket: number, uid: number): void {
    const queue = this.#recalls.onRecalled(ticket, uid, this.host.nowMs());
    if (queue !== null) this.noteDirty(queue);
  }

  onFrontLost(front: Front): void {
    for (const { queue, member } of this.#members.get(front)?.values() ?? []) {
      // Only the link may have broken. The members then join again, so their queue must not end with them.
      queue.isTransient = false;
      queue.countDrops(this.#forget(queue, member), 'in-doubt');
    }
    this.#members.delete(front);
  }

  onStreamsChanged(): void {
    for (const queue of this.#byKey.values()) {
      if (queue.isQueued) this.#placement.place(queue);
      else if (isNeeded(queue)) this.#begin(queue); // Its topic may have come here.
      this.noteDirty(queue);
    }
  }

  onOrder(from: Front, message: SharedQueueOrder, onJoined: () => void = () => {}): void {
    switch (message.kind) {
      case 'shared-join':
        this.#onJoin(from, message, onJoined);
        return;
      case 'shared-window':
        this.#onWindow(from, message.member, message.window);
        return;
      case 'shared-seat': {
        const known = this.#members.get(from)?.get(message.member);
        if (known !== undefined) known.member.seat = message.seat;
        return;
      }
      case 'shared-leave':
        this.#onLeave(from, message.member);
        return;
      case 'shared-done':
        for (const done of message.members) this.#onDone(from, done);
        return;
    }
  }

  #onWindow(from: Front, number: number, window: number): void {
    const known = this.#members.get(from)?.get(number);
    if (known === undefined) return;
    known.member.window = window;
    this.noteDirty(known.queue);
  }

  #onJoin(from: Front, { member: number, key, session, qos, window, hash, seat = -1 }: Join, onJoined: () => void): void {
    const queue = this.#open(key);
    const members = this.#membersOf(from);
    if (!members.has(number)) {
      this.#consumerLast += 1;
      const member = new QueueMember(this.#consumerLast, from, number, session, qos, hash, window);
      member.seat = seat;
      queue.members.all.push(member);
      members.set(number, { queue, member });
      if (needsQueue(queue, member)) this.#begin(queue);
      if (needsDurableQueue(queue, member)) queue.isTransient = false;
      this.noteDirty(queue);
    } else this.#onWindow(from, number, window);
    // What is promised to a persistent session outlives this process. A clean one need not wait for the disk.
    if (queue.beginning === null || queue.isTransient) onJoined();
    else queue.beginning.push(onJoined);
  }

  #membersOf(front: Front): Map<number, Joined> {
    const members = this.#members.get(front) ?? new Map<number, Joined>();
    this.#members.set(front, members);
    return members;
  }

  #onLeave(from: Front, number: number): void {
    const known = this.#members.get(from)?.get(number);
    if (known === undefined) return;
    const { queue, member } = known;
    member.isGone = true;
    member.window = 0;
    this.noteDirty(queue);
    this.#maybeForget(queue, member);
  }

  #onDone(from: Front, { member: number, settledRanges, finished, released, refused }: SharedDone): void {
    const known = this.#members.get(from)?.get(number);
    if (known === undefined) return;
    const { queue, member } = known;
    let acknowledged = finished;
    for (let i = 0; i < settledRanges.length; i += 3) {
      const count = Math.min(settledRanges[i + 2], RANGE_LENGTH_MAX);
      queue.settleRange(member, settledRanges[i], settledRanges[i + 1], count);
      acknowledged += count;
    }
    for (let i = 0; i < released.length; i += 2) queue.release(member, released[i], released[i + 1]);
    for (let i = 0; i < refused.length; i += 2) queue.refuse(member, refused[i], refused[i + 1]);
    member.onAcknowledged(acknowledged, this.host.nowMs());
    if (acknowledged > 0) queue.onAcknowledged(acknowledged, this.host.nowMs());
    member.inHand = Math.max(0, member.inHand - acknowledged - (released.length + refused.length) / 2);
    this.noteDirty(queue);
    if (member.isGone) this.#maybeForget(queue, member);
  }

  /** A member that has left is remembered as long as it has something. */
  #maybeForget(queue: SharedQueue, member: QueueMember): void {
    if (member.inHand > 0 || member.heldBatches > 0) return;
    const forget = (): void => {
      if (this.#isKnown(member)) this.#forget(queue, member);
    };
    // `inHand` is too low if the member has finished messages of an earlier leader. So its front may still give offered messages back.
    if (!member.isDurable && queue.hasOffersTo(member)) this.host.whenFrontsCaughtUp([member.front], forget);
    else forget();
  }

  #isKnown(member: QueueMember): boolean {
    return this.#members.get(member.front)?.get(member.number)?.member === member;
  }

  /** @returns how many offers to a clean member were settled. If the member has left, its front has counted them as `session-ended`. */
  #forget(queue: SharedQueue, member: QueueMember): number {
    member.isGone = true;
    this.#members.get(member.front)?.delete(member.number);
    queue.members.remove(member);
    const settled = queue.releaseAll(member);
    queue.write(); // An offer that is deleted must not be committed without its settlement.
    if (member.isDurable) for (const part of queue.parts.allOpen()) this.#recalls.add(this.host, queue, part, member.consumer);
    this.noteDirty(queue);
    if (queue.isTransient && queue.isQueued && queue.members.all.length === 0) this.#placement.remove(queue);
    if (!queue.isQueued && queue.members.all.length === 0) this.#byKey.delete(queue.key);
    return settled;
  }

  #open(key: string): SharedQueue {
    const known = this.#byKey.get(key);
    if (known !== undefined) return known;
    const { group, filter } = partsOfShared(key);
    const queue = new SharedQueue(key, filter, this.#parts.policies(group, filter), this.#parts.seed, this);
    this.#byKey.set(key, queue);
    return queue;
  }

  #begin(queue: SharedQueue): void {
    if (queue.isQueued) return;
    this.#placement.place(queue);
    if (!queue.isQueued) return;
    queue.isTransient = !queue.members.all.some((member) => needsDurableQueue(queue, member));
    const waiting: (() => void)[] = [];
    queue.beginning = waiting;
    const onCommitted = (lost: readonly GroupId[]): void => {
      if (lost.length > 0) this.host.whenCommitted(queue.logs, onCommitted);
      else {
        queue.beginning = null;
        for (const tell of waiting) tell();
      }
    };
    // While its topic moves, the other group's shard may not know yet that it has the topic.
    this.host.extend(this.#placement.missingOf(queue), () => this.host.whenCommitted(queue.logs, onCommitted));
  }

  #end(queue: SharedQueue): void {
    this.#placement.remove(queue);
    if (queue.members.all.length === 0) this.#byKey.delete(queue.key);
  }

  #send(member: QueueMember, { groups, sequences }: Given, frames: Uint8Array): void {
    this.host.give(member.front, { member: member.number, groups, sequences, frames });
  }

  #onDamaged(key: string): void {
    this.#parts.log.error('shared.damaged', 'the state of a shared subscription cannot be read; its messages will be redelivered', { key });
  }
}

import type { SharedQueueHost } from './ports.js';
import type { QueueMember } from './queue-member.js';
import type { SharedQueue } from './shared-queue.js';

/** A queue without members expires after this time. The delay covers sessions that are moving to another shard. */
const UNWANTED_MS = 10_000;

/** Decides when a queue that no member wants any more ends. */
export class QueueExpiry {
  readonly #end: (queue: SharedQueue) => void;
  /** The queues that this round has found unwanted for the first time. */
  #found: SharedQueue[] = [];
  #isAskingHomes = false;

  constructor(end: (queue: SharedQueue) => void) {
    this.#end = end;
  }

  /** The owner calls this for every queue in each round. */
  check(queue: SharedQueue, nowMs: number): void {
    if (isWanted(queue)) queue.unwantedSinceMs = 0;
    else if (queue.unwantedSinceMs === 0) this.#found.push(queue);
    else this.#maybeEnd(queue, nowMs);
  }

  /** A home without a leader may have sessions that want the queues, so their time begins when every home serves. */
  endRound(host: SharedQueueHost): void {
    const queues = this.#found;
    this.#found = [];
    if (queues.length === 0 || this.#isAskingHomes) return;
    this.#isAskingHomes = true;
    for (const queue of queues) queue.unwantedSinceMs = Number.POSITIVE_INFINITY;
    host.whenHomesServe(() => {
      this.#isAskingHomes = false;
      for (const queue of queues) if (queue.unwantedSinceMs !== 0) queue.unwantedSinceMs = host.nowMs();
    });
  }

  /**
   * After its time a queue ends at once if it has no messages or no members, and otherwise when its members have had all messages.
   * If clean sessions still need it, it becomes theirs.
   */
  #maybeEnd(queue: SharedQueue, nowMs: number): void {
    const { members, policy } = queue;
    if (nowMs - queue.unwantedSinceMs < (policy.isDurable ? policy.keepMs : UNWANTED_MS)) return;
    if (isNeeded(queue)) queue.isTransient = true;
    if (isNeeded(queue) || (!members.isEmpty && !queue.isEmpty)) return;
    queue.unwantedSinceMs = 0;
    this.#end(queue);
  }
}

function isWanted(queue: SharedQueue): boolean {
  const { members, policy, isTransient } = queue;
  return isTransient ? isNeeded(queue) : members.all.some(({ isGone, isDurable }) => !isGone && (isDurable || policy.isDurable));
}

export function isNeeded(queue: SharedQueue): boolean {
  return queue.members.all.some((member) => !member.isGone && needsQueue(queue, member));
}

export function needsQueue({ policy }: SharedQueue, { qos }: QueueMember): boolean {
  return qos > 0 || policy.isDurable;
}

export function needsDurableQueue({ policy }: SharedQueue, { isDurable, qos }: QueueMember): boolean {
  return (isDurable && qos > 0) || policy.isDurable;
}

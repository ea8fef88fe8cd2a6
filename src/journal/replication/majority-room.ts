import { assert } from '../../base/assert.js';
import type { LogIndex } from '../../raft/messages.js';
import type { CopyStatus, ReplicaHost } from './ports.js';

/** A leader gives up entries that no majority had room for in this time. */
const BLOCKED_MS_MAX = 3000;

/** Tells the leader of a lane how much a majority of the voters can store. */
export class MajorityRoom {
  readonly #host: Pick<ReplicaHost, 'self' | 'disks' | 'clock'>;
  readonly #copies: () => readonly CopyStatus[];
  #commit: LogIndex = 0;
  #unblockedMs: number;

  constructor(host: Pick<ReplicaHost, 'self' | 'disks' | 'clock'>, copies: () => readonly CopyStatus[]) {
    this.#host = host;
    this.#copies = copies;
    this.#unblockedMs = host.clock.monotonicMs();
  }

  /** The free space that enough other voters have to make a majority with this one. It is infinite for the only voter. */
  get freeBytes(): number {
    const { self, disks } = this.#host;
    const voters = this.#copies().filter(({ isVoter }) => isVoter);
    const needed = voters.length >> 1;
    const others = voters.filter(({ node }) => node !== self);
    // The room of a copy that is behind helps no commit. After an election it is not known yet which copies are in sync.
    const inSync = others.filter(({ state }) => state === 'in-sync');
    const able = inSync.length >= needed ? inSync : others;
    assert(able.length >= needed, 'the other voters can make a majority with the leader');
    const sizes = able.map(({ node }) => disks.usableBytes(node)).sort((left, right) => right - left);
    return needed === 0 ? Number.POSITIVE_INFINITY : sizes[needed - 1];
  }

  /**
   * Whether the leader's log ends with entries that most voters have no room for. Every removal would wait behind those entries. If the
   * leader steps down, the other voters elect one of themselves, which replaces them. Call it at each tick.
   */
  isBlocked(commit: LogIndex, lastIndex: LogIndex): boolean {
    const { self, clock } = this.#host;
    const nowMs = clock.monotonicMs();
    const voters = this.#copies().filter(({ isVoter }) => isVoter);
    const others = voters.filter(({ node, state }) => node !== self && state !== 'unreachable');
    const willing = others.filter(({ obstacle }) => obstacle !== 'no-room').length + 1;
    const waits = commit === this.#commit && commit < lastIndex && 2 * willing <= voters.length && 2 * others.length > voters.length;
    this.#commit = commit;
    if (!waits) this.#unblockedMs = nowMs;
    return nowMs - this.#unblockedMs >= BLOCKED_MS_MAX;
  }
}

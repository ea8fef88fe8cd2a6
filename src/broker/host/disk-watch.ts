import { askAll } from '../../base/ask-all.js';
import type { Clock } from '../../base/clock.js';
import type { GroupId, JournalView } from '../../journal/ports.js';
import type { GroupRequests, RequestKind } from '../core/peers/ports.js';

const IS_DISK_FULL: RequestKind<null, boolean> = { name: 'is-disk-full', whenLeadEnds: 'unknown', failsWhenDown: true };
const INTERVAL_MS = 1000;

interface DiskWatchParts {
  readonly journal: Pick<JournalView, 'state'>;
  readonly peers: GroupRequests;
  readonly clock: Clock;
}

/** Asks the leaders of the log groups once. `done` gets whether the disk of any of them is full. */
export function findFullDisk(peers: GroupRequests, groups: readonly GroupId[], done: (isAnyFull: boolean) => void): void {
  let isAnyFull = false;
  const ask = (leader: GroupId, settle: () => void): void => {
    peers.ask(IS_DISK_FULL, leader, null, (isFull) => {
      isAnyFull ||= isFull === true;
      settle();
    });
  };
  askAll([...new Set(groups.map((group) => peers.leaderOf(group)))], ask, () => done(isAnyFull));
}

/** Finds out whether the disk of any leader is full. A front of a cluster has no journal of its own that could tell. */
export class DiskWatch {
  readonly #parts: DiskWatchParts;
  /** Leaders, each by its first log group: those whose last answer was yes, and those that have yet to answer. */
  readonly #full = new Set<GroupId>();
  readonly #asked = new Set<GroupId>();
  #nextMs = 0;

  constructor(parts: DiskWatchParts) {
    this.#parts = parts;
    parts.peers.serve(IS_DISK_FULL, (_request, call) => call.answer(parts.journal.state === 'full'));
  }

  /** Returns what the leaders said last, and asks them again if that is due. */
  isAnyFull(): boolean {
    const { peers, clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (nowMs >= this.#nextMs) {
      this.#nextMs = nowMs + INTERVAL_MS;
      for (const leader of peers.leaders) if (!this.#asked.has(leader)) this.#ask(leader);
    }
    return this.#full.size > 0;
  }

  #ask(leader: GroupId): void {
    this.#asked.add(leader);
    this.#parts.peers.ask(IS_DISK_FULL, leader, null, (isFull) => {
      this.#asked.delete(leader);
      if (isFull === true) this.#full.add(leader);
      else this.#full.delete(leader);
    });
  }
}

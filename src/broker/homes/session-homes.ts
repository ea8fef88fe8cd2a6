import { assert } from '../../base/assert.js';
import { isMemoryGroup } from '../../journal/placement.js';
import type { GroupId, GroupLog } from '../../journal/ports.js';
import type { ShardContext } from '../context.js';
import type { Front } from '../peers/ports.js';
import type { StoredSession } from './home-rows.js';
import { CLAIM, FOLLOW, REFUSED, RELEASE, REPORT, SAVE } from './requests.js';
import { SessionHome } from './session-home.js';

/** The homes that this shard leads: one for each of its log groups on disk. */
export class SessionHomes {
  readonly #homes = new Map<GroupId, SessionHome>();

  constructor(context: ShardContext) {
    const { journal, peers } = context;
    for (const log of journal.groups) if (!isMemoryGroup(log.id)) this.#homes.set(log.id, new SessionHome(context, log));
    peers.serve(CLAIM, (claim, call) => this.of(call.log).holders.claim(claim, call));
    peers.serve(SAVE, (changes, call) => this.of(call.log).save(changes, call));
    peers.serve(RELEASE, (hold, { log, from }) => this.of(log).holders.release(from, hold));
    peers.serve(REPORT, (holds, { log, from }) => this.of(log).holders.onReport(from, holds));
    peers.serve(FOLLOW, (follow, call) => {
      const { holders, filters } = this.of(call.log);
      if (holders.isCurrent(call.from, follow)) filters.follow(follow, (followed) => call.answer(followed));
      else call.answer(REFUSED);
    });
    peers.onFrontLost((front) => {
      for (const { holders } of this.#homes.values()) holders.onFrontLost(front);
    });
  }

  of(log: GroupLog): SessionHome {
    const home = this.#homes.get(log.id);
    assert(home !== undefined, 'a home is a group on disk that this shard leads');
    return home;
  }

  rowsOf(log: GroupLog, key: string): StoredSession | null {
    return this.of(log).rows.read(key);
  }

  /** @param mayBeAlive whether a front may have outlived the previous leader. */
  start(mayBeAlive: (front: Front) => boolean): void {
    for (const home of this.#homes.values()) home.start(mayBeAlive);
  }

  /** Messages for the filters that are meant may go to other groups from now on. */
  relocate(isMeant: (filter: string) => boolean): void {
    for (const { filters } of this.#homes.values()) filters.relocate(isMeant);
  }

  onTick(nowMs: number): void {
    for (const { holders } of this.#homes.values()) holders.onTick(nowMs);
  }
}

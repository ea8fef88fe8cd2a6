import { assert } from '../../../base/assert.js';
import type { GroupId, GroupLog } from '../../../journal/ports.js';
import type { Front } from '../../core/peers/ports.js';
import type { ShardContext } from '../context.js';
import type { Homes, StoredSession } from './ports.js';
import { REFUSED } from './ports.js';
import { CLAIM, FOLLOW, RELEASE, REPORT, SAVE } from './requests.js';
import { SessionHome } from './session-home.js';

/** The homes that this shard leads: one for each of its log groups on disk. */
export class SessionHomes implements Homes {
  readonly #homes: ReadonlyMap<GroupId, SessionHome>;

  constructor(context: ShardContext) {
    const { leadership, peers } = context;
    this.#homes = leadership.addLasting((log) => new SessionHome(context, log), 'on-disk');
    peers.serve(CLAIM, (claim, call) => this.#of(call.log).holders.claim(claim, call));
    peers.serve(SAVE, (changes, call) => this.#of(call.log).save(changes, call));
    peers.serve(RELEASE, (hold, { log, from }) => this.#of(log).holders.release(from, hold));
    peers.serve(REPORT, (holds, { log, from }) => this.#of(log).holders.onReport(from, holds));
    peers.serve(FOLLOW, (follow, call) => {
      const { holders, filters } = this.#of(call.log);
      if (holders.isCurrent(call.from, follow)) filters.follow(follow, (followed) => call.answer(followed));
      else call.answer(REFUSED);
    });
    peers.onFrontLost((front) => {
      for (const { holders } of this.#homes.values()) holders.onFrontLost(front);
    });
  }

  rowsOf(log: GroupLog, key: string): StoredSession | null {
    return this.#of(log).rows.read(key);
  }

  frontOf(log: GroupLog, key: string): Front | undefined {
    return this.#of(log).holders.frontOf(key);
  }

  whenTold(log: GroupLog, done: () => void): void {
    this.#of(log).filters.whenTold(done);
  }

  start(mayBeAlive: (front: Front) => boolean): void {
    for (const home of this.#homes.values()) home.start(mayBeAlive);
  }

  relocate(isMeant: (filter: string) => boolean): void {
    for (const { filters } of this.#homes.values()) filters.relocate(isMeant);
  }

  onTick(nowMs: number): void {
    for (const { holders } of this.#homes.values()) holders.onTick(nowMs);
  }

  #of(log: GroupLog): SessionHome {
    const home = this.#homes.get(log.id);
    assert(home !== undefined, 'a home is a group on disk that this shard leads');
    return home;
  }
}

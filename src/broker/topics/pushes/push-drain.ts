import { askAll } from '../../../base/ask-all.js';
import type { GroupId } from '../../../journal/ports.js';
import type { Call, FrontRequests, GroupRequests } from '../../core/peers/ports.js';
import { AWAIT_CATCH_UP, DRAIN_PUSHES } from './ports.js';

/**
 * Finds out when the other fronts have everything that this shard has pushed. A topic waits for that before it moves to another log group,
 * whose pushes would otherwise overtake those that wait behind a full link. Requests that come during a round share the next one.
 */
export class PushDrain {
  readonly #peers: GroupRequests & FrontRequests;
  readonly #groups: readonly GroupId[];
  #waiting: Call<true>[] = [];
  #isAsking = false;

  /**
   * @param groups those that this shard leads.
   * @param whenInformed calls back when this shard has the filters of the topics that move to it.
   */
  constructor(peers: GroupRequests & FrontRequests, groups: readonly GroupId[], whenInformed: (run: () => void) => void = (run) => run()) {
    this.#peers = peers;
    this.#groups = groups;
    peers.serve(DRAIN_PUSHES, (_request, call) =>
      whenInformed(() => {
        this.#waiting.push(call);
        if (!this.#isAsking) this.#askFronts();
      }),
    );
  }

  #askFronts(): void {
    const peers = this.#peers;
    const calls = this.#waiting;
    this.#waiting = [];
    this.#isAsking = true;
    const askFront = (front: number, settle: () => void): void => void peers.askFront(AWAIT_CATCH_UP, front, this.#groups, settle);
    askAll(peers.fronts, askFront, () => {
      for (const call of calls) call.answer(true);
      if (this.#waiting.length > 0) this.#askFronts();
      else this.#isAsking = false;
    });
  }
}

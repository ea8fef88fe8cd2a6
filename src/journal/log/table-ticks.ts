import type { Clock } from '../../base/clock.js';
import type { StateTables } from '../state/state-tables.js';

const TICK_MS_MAX = 25;

interface HasTables {
  readonly tables: Pick<StateTables, 'onTick'>;
}

/** Ticks the tables of a lane's groups in rotation. After a crash all of them write a checkpoint, which is too much for one turn. */
export class TableTicks {
  readonly #groups: readonly HasTables[];
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #next = 0;

  /** @param groups may still grow. */
  constructor(groups: readonly HasTables[], clock: Pick<Clock, 'monotonicMs'>) {
    this.#groups = groups;
    this.#clock = clock;
  }

  onTick(nowMs: number): void {
    const groups = this.#groups;
    const endMs = this.#clock.monotonicMs() + TICK_MS_MAX;
    for (let left = groups.length; left > 0 && this.#clock.monotonicMs() < endMs; left -= 1) {
      const { tables } = groups[this.#next];
      this.#next = (this.#next + 1) % groups.length;
      tables.onTick(nowMs);
    }
  }
}

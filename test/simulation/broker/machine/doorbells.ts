import type { CellWaits } from '../../../../src/ring/cell-waits.js';
import type { Actor } from '../scheduler.js';

const WAKE_MS = 0.2;

/** The threads of one process that sleep on their doorbells. All doorbells of a process are cells of the same memory. */
export class Doorbells {
  readonly #sleepers = new Map<number, () => void>();

  waitsOf(thread: Actor): CellWaits {
    return {
      wait: (cells, cell, expected, onWoken) => {
        if (cells[cell] !== expected) return false;
        this.#sleepers.set(cell, () => thread.after(thread.around(WAKE_MS), onWoken));
        return true;
      },
      notify: (_cells, cell) => {
        this.#sleepers.get(cell)?.();
        this.#sleepers.delete(cell);
      },
    };
  }
}

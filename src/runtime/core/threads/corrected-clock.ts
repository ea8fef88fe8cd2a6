import { SystemClock } from '../../../base/clock.js';
import type { ThreadCells } from './thread-cells.js';

/**
 * The cluster's time for a thread without links to other nodes: the machine's, plus the correction that the main thread publishes every
 * 100 ms (cluster/cluster-clock.ts). Do not use it for the deadlines of gRPC calls, which that library compares with the machine's time.
 */
export class CorrectedClock extends SystemClock {
  readonly #cells: Pick<ThreadCells, 'clockCorrectionMs'>;

  constructor(cells: Pick<ThreadCells, 'clockCorrectionMs'>) {
    super();
    this.#cells = cells;
  }

  override nowMs(): number {
    return super.nowMs() + this.#cells.clockCorrectionMs;
  }
}

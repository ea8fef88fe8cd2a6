import type { EvacuateAsk, EvacuationRow } from '../../../admin/questions/evacuation.js';
import type { Clock } from '../../../base/clock.js';
import type { Logger } from '../../../base/logger.js';
import type { ThreadCells } from '../../core/threads/thread-cells.js';

export interface EvacuationParts {
  readonly name: string;
  readonly cells: Pick<ThreadCells, 'setEvacuation' | 'setEvacuationWillDelay' | 'setEvacuationPermits'>;
  /** The client connections of the node. */
  readonly connections: () => number;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Running {
  rate: number;
  /** Thousandths of a permit that earlier ticks have left over. */
  remainder: number;
  readonly startedAtMs: number;
  readonly connectionsAtStart: number;
}

/**
 * Paces the evacuation of this node, on the main thread. It is not stored, so a restart ends it.
 *
 * A shard closes one connection for each permit that it takes (serving/shard/evacuation.ts). Permits expire at the next tick, so a shard
 * that was held up does not catch up in a burst.
 */
export class NodeEvacuation {
  readonly #parts: EvacuationParts;
  #running: Running | null = null;
  /** The number of the latest evacuation, by which shards tell a new one from a change of the rate. */
  #number = 0;

  constructor(parts: EvacuationParts) {
    this.#parts = parts;
  }

  /** A running evacuation goes on with the new values. */
  begin({ rate, willDelaySeconds }: Omit<EvacuateAsk, 'node'>): void {
    const { cells, connections, clock, log } = this.#parts;
    if (this.#running === null) this.#number += 1;
    this.#running ??= { rate, remainder: 0, startedAtMs: clock.nowMs(), connectionsAtStart: connections() };
    this.#running.rate = rate;
    cells.setEvacuationWillDelay(willDelaySeconds);
    cells.setEvacuation(this.#number);
    log.warn('node.evacuating', 'this node refuses new clients and disconnects its clients gradually', {
      rate,
      connections: connections(),
    });
  }

  cancel(): void {
    if (this.#running === null) return;
    const { cells, log } = this.#parts;
    this.#running = null;
    cells.setEvacuationPermits(0);
    cells.setEvacuation(0);
    log.info('node.evacuation-cancelled', 'this node takes clients again');
  }

  /** @param periodMs the planned time between two ticks. A late tick gives no more permits. */
  tick(periodMs: number): void {
    const running = this.#running;
    if (running === null) return;
    const thousandths = running.remainder + running.rate * periodMs;
    running.remainder = thousandths % 1000;
    this.#parts.cells.setEvacuationPermits(Math.floor(thousandths / 1000));
  }

  describe(): EvacuationRow {
    const running = this.#running;
    const connections = this.#parts.connections();
    return {
      node: this.#parts.name,
      state: running === null ? 'serving' : connections > 0 ? 'evacuating' : 'evacuated',
      connections,
      connectionsAtStart: running?.connectionsAtStart ?? null,
      rate: running?.rate ?? null,
      startedAtMs: running?.startedAtMs ?? null,
    };
  }
}

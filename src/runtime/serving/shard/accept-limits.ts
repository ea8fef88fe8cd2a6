import type { Clock } from '../../../base/clock.js';
import type { Logger } from '../../../base/logger.js';
import { RefusalLog } from '../../../base/refusal-log.js';
import type { ListenerDefinition } from '../../../settings/listeners.js';
import type { ListenerCells } from '../../core/threads/listener-cells.js';

/** Applies the connection limits of the node and its listeners. No protocol has the socket yet, so only the log can name the cause. */
export class AcceptLimits {
  readonly #cells: ListenerCells;
  readonly #clock: Clock;
  readonly #log: RefusalLog;

  constructor(cells: ListenerCells, clock: Clock, log: Logger) {
    this.#cells = cells;
    this.#clock = clock;
    this.#log = new RefusalLog(log, clock);
  }

  admits(listener: ListenerDefinition, nodeConnectionsMax: number): boolean {
    const limit = this.#cells.total >= nodeConnectionsMax ? 'limits.connections_max' : this.#reachedLimitOf(listener);
    if (limit !== null) this.#log.warn('connection.refused', `a connection was refused: ${limit} is reached`, { listener: listener.name });
    return limit === null;
  }

  /** Whether the node and the listener have fewer connections than this share of their limits. */
  isBelow({ tag, connections_max: connectionsMax }: ListenerDefinition, nodeConnectionsMax: number, share: number): boolean {
    return (
      this.#cells.total < nodeConnectionsMax * share && (connectionsMax === 0 || this.#cells.connectionsOf(tag) < connectionsMax * share)
    );
  }

  #reachedLimitOf({ tag, connections_max: connectionsMax, connections_per_second_max: perSecondMax }: ListenerDefinition): string | null {
    if (connectionsMax > 0 && this.#cells.connectionsOf(tag) >= connectionsMax) return "the listener's connections_max";
    const isInRate = perSecondMax === 0 || this.#cells.admits(tag, { connectionsMax, perSecondMax }, this.#clock.monotonicMs());
    return isInRate ? null : "the listener's connections_per_second_max";
  }
}

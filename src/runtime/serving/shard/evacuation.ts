import { PASS_STEP, runTask, SIFT_STEP, type Task, type Turns } from '../../../base/task.js';
import type { ConnectionId } from '../../../transport/ports.js';
import type { ThreadCells } from '../../core/threads/thread-cells.js';
import type { Connections } from './connections.js';
import type { ShardListeners } from './listeners.js';

export interface ShardEvacuationParts {
  readonly cells: Pick<ThreadCells, 'evacuation' | 'evacuationWillDelaySeconds' | 'takeEvacuationPermit'>;
  readonly listeners: Pick<ShardListeners, 'connectionIdEnd' | 'isClient'>;
  readonly connections: Pick<Connections, 'sendAway'>;
  readonly turns: Turns;
}

/**
 * Closes the client connections of one shard as fast as the main thread gives permits (operators/node-evacuation.ts). One pass over the
 * connection numbers reaches all of them, because no client gets in meanwhile.
 */
export class ShardEvacuation {
  readonly #parts: ShardEvacuationParts;
  /** The evacuation that `#next` belongs to. */
  #number = 0;
  #next: ConnectionId = 0;
  #isSweeping = false;

  constructor(parts: ShardEvacuationParts) {
    this.#parts = parts;
  }

  /** Call it in a turn, at each tick during an evacuation. */
  advance(): void {
    if (this.#isSweeping) return;
    const { cells, turns } = this.#parts;
    const number = cells.evacuation;
    if (number !== this.#number) this.#next = 0;
    this.#number = number;
    runTask(turns, this.#sweep());
  }

  *#sweep(): Task {
    const { cells, listeners, connections } = this.#parts;
    this.#isSweeping = true;
    for (let work = 0; this.#next < listeners.connectionIdEnd && cells.evacuation === this.#number;) {
      const isClient = listeners.isClient(this.#next);
      if (isClient && !cells.takeEvacuationPermit()) break;
      if (isClient) connections.sendAway(this.#next, cells.evacuationWillDelaySeconds);
      this.#next += 1;
      work += isClient ? 1 / PASS_STEP : 1 / SIFT_STEP;
      if (work < 1) continue;
      work = 0;
      yield;
    }
    this.#isSweeping = false;
  }
}

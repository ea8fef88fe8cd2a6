import type { History } from '../history.js';
import type { Machine } from '../machine/machine.js';
import type { Scheduler } from '../scheduler.js';

/** What every client is given. */
export interface Stage {
  readonly scheduler: Scheduler;
  readonly machine: Pick<Machine, 'dial' | 'isHealthy'>;
  readonly history: History;
}

export interface Client {
  /** What the client still waits for; null if nothing. */
  readonly pending: string | null;
}

import type { Clock } from '../../base/clock.js';
import type { Logger } from '../../base/logger.js';
import { ObjectError } from '../../storage/objects/ports.js';
import type { CheckpointStatus } from './ports.js';

/** The pause after a failure, unless the interval is shorter. */
const RETRY_MS = 10_000;

/** Runs rounds of checkpoints one after another, and keeps their status. */
export class CheckpointPace {
  readonly #clock: Clock;
  readonly #log: Logger;
  #isRunning = false;
  #isHurried = false;
  #startedMs = Number.NEGATIVE_INFINITY;
  /** When the last round that succeeded began, by the monotonic clock. */
  #coveredMs: number | null = null;
  #fault: string | null = null;

  constructor(clock: Clock, log: Logger) {
    this.#clock = clock;
    this.#log = log;
  }

  get status(): CheckpointStatus {
    return { ageMs: this.#coveredMs === null ? null : this.#clock.monotonicMs() - this.#coveredMs, fault: this.#fault };
  }

  /** The next round does not wait for the interval. */
  hurry(): void {
    this.#isHurried = true;
  }

  /** Starts a round if one is due. @param round resolves to false if it should be repeated at once, and rejects with an ObjectError. */
  maybeRun(intervalMs: number, round: () => Promise<boolean>): void {
    const nowMs = this.#clock.monotonicMs();
    const pauseMs = this.#fault !== null ? Math.min(intervalMs, RETRY_MS) : this.#isHurried ? 0 : intervalMs;
    if (this.#isRunning || nowMs - this.#startedMs < pauseMs) return;
    this.#isRunning = true;
    this.#isHurried = false;
    this.#startedMs = nowMs;
    void round().then(
      (isDone) => {
        this.#isRunning = false;
        if (isDone) this.#onSuccess(nowMs);
        else this.hurry();
      },
      (error: unknown) => {
        if (!(error instanceof ObjectError)) throw error;
        this.#isRunning = false;
        if (this.#fault === null) this.#log.warn('storage.checkpoint-failed', 'a checkpoint could not be written', { why: error.message });
        this.#fault = error.message;
      },
    );
  }

  #onSuccess(startedMs: number): void {
    if (this.#fault !== null) this.#log.info('storage.checkpoints-resumed', 'checkpoints are written to the remote store again', {});
    this.#fault = null;
    this.#coveredMs = startedMs;
  }
}

/** The worst of several statuses. Undefined if there is none. */
export function joinCheckpointStatuses(all: readonly (CheckpointStatus | undefined)[]): CheckpointStatus | undefined {
  const statuses = all.filter((status) => status !== undefined);
  if (statuses.length === 0) return undefined;
  const ageMs = Math.max(...statuses.map((status) => status.ageMs ?? Number.POSITIVE_INFINITY));
  return { ageMs: Number.isFinite(ageMs) ? ageMs : null, fault: statuses.find(({ fault }) => fault !== null)?.fault ?? null };
}

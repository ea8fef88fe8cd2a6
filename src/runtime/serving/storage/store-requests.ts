import { setTimeout as delay } from 'node:timers/promises';
import type { Clock } from '../../../base/clock.js';
import type { Random } from '../../../base/random.js';
import { ObjectError, type ObjectStore } from '../../../storage/objects/ports.js';
import { BufferGarbage } from '../../core/threads/buffer-garbage.js';
import { countedStore } from './counted-store.js';
import { type StoreCounts, zeroCounts } from './status.js';
import type { Activity, StoreHealth } from './store-health.js';

/** A call ends within this time, with all its waiting and all its attempts. For a transfer, it counts from the last progress. */
const CALL_MS_MAX = 110_000;
/** Even a transfer whose bytes flow ends within this time. An object of 32 MiB then needs 75 kbit/s. */
const TRANSFER_MS_MAX = 60 * 60_000;
/** The deadline of a transfer moves in steps of at least this, because each step is a message to the calling thread. */
const EXTENSION_MS_MIN = 5000;
/** A store that is silent for this long counts as failing, even if it answers before the request times out. */
const SLOW_MS = 10_000;
/** A store shows no progress while it flushes a body, so a request gets extra time for its body at this rate: 1 MiB/s. */
const SENT_BYTES_PER_MS = 1049;
/**
 * Linux takes more bytes only when a third of the socket's buffer is free, and the last bufferful leaves unseen. So a request also gets
 * this multiple of the longest pause between its writes.
 */
const PAUSES_PER_BUFFER = 4;
const ATTEMPTS_MAX = 4;
const BACKOFF_MS = 100;
/** All calls share one budget of retries, so that they cannot keep an overloaded store down. Time and successes refill it. */
const RETRIES_MAX = 20;
const RETRIES_PER_SECOND = 1;
const RETRIES_PER_SUCCESS = 0.2;

/** The attempts that serve one purpose. */
export interface Call {
  readonly activity: Activity;
  /** By the monotonic clock. */
  deadlineMs: number;
  /** Progress moves the deadline up to this time. */
  readonly deadlineMsMax: number;
  readonly onExtended?: (() => void) | undefined;
  wasSlow: boolean;
}

export type Attempt<Result> = (store: ObjectStore, signal: AbortSignal) => Promise<Result>;

export interface StoreRequestsOptions {
  /** The engine in force. It rejects with an ObjectError if it cannot be opened. */
  readonly store: () => Promise<ObjectStore>;
  readonly timeoutMs: () => number;
  readonly health: StoreHealth;
  readonly clock: Clock;
  readonly random: Random;
}

/** Gives requests to the store their deadlines and retries, counts them, and tells `StoreHealth` how they went. */
export class StoreRequests {
  readonly counts: StoreCounts = zeroCounts();
  readonly #options: StoreRequestsOptions;
  readonly #garbage = new BufferGarbage(2);
  #retries = RETRIES_MAX;

  constructor(options: StoreRequestsOptions) {
    this.#options = options;
  }

  begin(activity: Activity): Call {
    const deadlineMs = this.#options.clock.monotonicMs() + CALL_MS_MAX;
    return { activity, deadlineMs, deadlineMsMax: deadlineMs, wasSlow: false };
  }

  /** Begins a call that moves a whole object, and goes on while its bytes flow. @param onExtended is called when its deadline has moved. */
  beginTransfer(activity: Activity, onExtended?: () => void): Call {
    return { ...this.begin(activity), deadlineMsMax: this.#options.clock.monotonicMs() + TRANSFER_MS_MAX, onExtended };
  }

  timeLeftMs({ deadlineMs }: Call): number {
    return deadlineMs - this.#options.clock.monotonicMs();
  }

  /** The call has done what it was for. */
  succeed({ activity, wasSlow }: Call): void {
    if (!wasSlow) this.#options.health.onSuccess(activity);
  }

  /** Counts a failure. When a read finds an object missing or damaged, the store itself works. @returns the error. */
  fail(call: Call, error: ObjectError): ObjectError {
    this.counts.failures[error.fault] += 1;
    if (call.activity === 'read' && isFaultOfObject(error)) this.succeed(call);
    else this.#options.health.onFailure(call.activity, error);
    return error;
  }

  /** Makes one attempt. It rejects only with an ObjectError. @param bodyBytes what the attempt sends. */
  async once<Result>(call: Call, attempt: Attempt<Result>, bodyBytes = 0): Promise<Result> {
    const { store, timeoutMs, health, clock } = this.#options;
    const abort = new AbortController();
    let timers: NodeJS.Timeout[] = [];
    let sentAtMs: number | null = null;
    let longestPauseMs = 0;
    let timeout: ObjectError | null = null;
    const giveUp = (error: ObjectError): void => {
      timeout ??= error;
      health.onFailure(call.activity, timeout); // The engine may be stuck in the kernel, and never settle.
      abort.abort();
    };
    const becomeSlow = (silenceMs: number): void => {
      call.wasSlow = true;
      health.onFailure(call.activity, silenceError(silenceMs));
    };
    const restartTimers = (): void => {
      const sendingMs = Math.ceil(bodyBytes / SENT_BYTES_PER_MS + PAUSES_PER_BUFFER * longestPauseMs);
      const silenceMs = timeoutMs() + sendingMs;
      for (const timer of timers) clearTimeout(timer);
      timers = [
        setTimeout(() => giveUp(silenceError(silenceMs)), silenceMs),
        setTimeout(() => becomeSlow(SLOW_MS + sendingMs), SLOW_MS + sendingMs),
        setTimeout(() => giveUp(lateError()), Math.max(0, this.timeLeftMs(call))),
      ];
    };
    const onProgress = (receivedBytes: number): void => {
      if (timers.length === 0) return; // One of several parallel requests may outlive the attempt.
      this.#garbage.onReceived(receivedBytes);
      this.#maybeExtend(call);
      restartTimers();
    };
    const onSent = (): void => {
      const nowMs = clock.monotonicMs();
      longestPauseMs = Math.max(longestPauseMs, nowMs - (sentAtMs ?? nowMs));
      sentAtMs = nowMs;
      onProgress(0);
    };
    restartTimers();
    try {
      const result = await attempt(countedStore(await store(), this.counts, onProgress, onSent), abort.signal);
      this.#refill(RETRIES_PER_SUCCESS);
      return result;
    } catch (error) {
      throw this.fail(call, timeout ?? objectErrorOf(error));
    } finally {
      for (const timer of timers.splice(0)) clearTimeout(timer);
    }
  }

  /** Repeats an attempt that failed for a passing reason, with full jitter. */
  async retrying<Result>(call: Call, attempt: Attempt<Result>, bodyBytes = 0): Promise<Result> {
    for (let attempts = 1; ; attempts += 1) {
      try {
        return await this.once(call, attempt, bodyBytes);
      } catch (error) {
        const pauseMs = this.#options.random.nextFraction() * BACKOFF_MS * 2 ** attempts;
        const mayPass = error instanceof ObjectError && (error.fault === 'unavailable' || error.fault === 'timeout');
        if (!mayPass || attempts >= ATTEMPTS_MAX || this.#retries < 1 || pauseMs >= this.timeLeftMs(call)) throw error;
        this.#retries -= 1;
        await delay(pauseMs);
      }
    }
  }

  /** Call it once a second. */
  tick(): void {
    this.#refill(RETRIES_PER_SECOND);
  }

  #maybeExtend(call: Call): void {
    const deadlineMs = Math.min(call.deadlineMsMax, this.#options.clock.monotonicMs() + CALL_MS_MAX);
    if (deadlineMs - call.deadlineMs < EXTENSION_MS_MIN) return;
    call.deadlineMs = deadlineMs;
    call.onExtended?.();
  }

  #refill(retries: number): void {
    this.#retries = Math.min(RETRIES_MAX, this.#retries + retries);
  }
}

export function isFaultOfObject(error: unknown): error is ObjectError & { readonly fault: 'missing' | 'damaged' } {
  return error instanceof ObjectError && (error.fault === 'missing' || error.fault === 'damaged');
}

export function objectErrorOf(error: unknown): ObjectError {
  if (error instanceof ObjectError) return error;
  const reason = error instanceof Error ? error.message : String(error);
  return new ObjectError('unavailable', `the request to the store failed: ${reason}`, { cause: error });
}

function silenceError(silenceMs: number): ObjectError {
  return new ObjectError('timeout', `the store did not answer within ${Math.round(silenceMs / 1000)} s`);
}

function lateError(): ObjectError {
  return new ObjectError('timeout', 'the store did not finish the request before its deadline');
}

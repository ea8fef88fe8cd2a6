import type { MessagePort } from 'node:worker_threads';
import type { Clock } from '../../../base/clock.js';
import type { BrokerError } from '../../../base/errors.js';
import type { LogFields, Logger } from '../../../base/logger.js';
import { BusyMeter, type LoopTime } from './busy-meter.js';
import { SilenceWatch } from './silence-watch.js';
import type { Thread, ThreadEvents, ThreadNotice } from './worker.js';

/** How long a terminated thread may take to exit. One that is blocked in native code, or in the kernel, never does. */
const EXIT_MS_MAX = 60_000;

/** When a thread counts as hung, and how soon the next one follows one that died. */
export interface SupervisionRules {
  /** Silence after which a thread that serves is ended, and one that starts. */
  readonly servingSilenceMsMax: number;
  readonly startingSilenceMsMax: number;
  /** Delays, by deaths in a row; the last one holds for all that follow. */
  readonly restartMs: readonly number[];
  /** A thread that lived this long died by accident: deaths are counted anew. */
  readonly stableMs: number;
}

export interface SupervisedThreadOptions<Order, Notice> {
  /** First word of its lines in the log: `auth` for `auth.hung`. */
  readonly name: string;
  /** `the thread of authentication` */
  readonly what: string;
  readonly rules: SupervisionRules;
  readonly clock: Clock;
  readonly log: Logger;
  /** Starts the thread with what is in force now. */
  readonly spawn: (events: ThreadEvents<Notice>) => Thread<Order>;
  readonly onNotice: (notice: Notice | ThreadNotice) => void;
  /** Called when it has ended, for whatever reason. @returns the death that is logged if another thread takes its place, or null. */
  readonly onExit: (exit: ThreadExit) => BrokerError | null;
  /** Called once if a thread that failed does not exit: it still holds its sockets and files, so no other can take its place. */
  readonly onUnstoppable?: () => void;
}

export interface ThreadExit {
  readonly exitCode: number;
  /** It was told to. */
  readonly isExpected: boolean;
  readonly livedMs: number;
  /** What it said last, if it ended by an error. */
  readonly lastWords: unknown;
  /** How many threads in a row ended before they served. */
  readonly failedStarts: number;
}

/*
  Life of a thread:

    ended --start()--> starting --becomeServing()--> serving --end()--> stopping --exit--> ended
                          |                             |
                          +----------- exit ------------+--> waiting --restart--> starting
*/
type Phase = 'starting' | 'serving' | 'waiting' | 'stopping' | 'ended';

/**
 * One thread that main starts, listens to, and replaces when it died or hangs. On the main thread. It has no timer: `tick` is called every 100 ms or so,
 * and time in which main itself did not run does not count as silence.
 */
export class SupervisedThread<Order, Notice extends { readonly kind: string }> {
  restarts = 0;
  #thread: Thread<Order> | null = null;
  readonly #options: SupervisedThreadOptions<Order, Notice>;
  readonly #silence: SilenceWatch;
  readonly #busy: BusyMeter = new BusyMeter();
  #phase: Phase = 'ended';
  /** Counts the threads: one that was given up may still be ending when the next one starts. */
  #life = 0;
  #startedMs = 0;
  #restartAtMs = 0;
  #deathsInRow = 0;
  #failedStarts = 0;
  #lastWords: unknown = null;
  #isTerminated = false;
  #exitByMs = Number.POSITIVE_INFINITY;
  #onStopped: () => void = () => {};

  constructor(options: SupervisedThreadOptions<Order, Notice>) {
    this.#options = options;
    this.#silence = new SilenceWatch(options.rules.startingSilenceMsMax);
  }

  get phase(): Phase {
    return this.#phase;
  }

  get isRunning(): boolean {
    return this.#thread !== null;
  }

  /** Which part of the time since the last call its loop was busy, from 0 to 1. */
  busyRatio(): number {
    return this.#busy.ratio(this.loopTime());
  }

  loopTime(): LoopTime {
    return this.#thread?.loopTime() ?? { idle: 0, active: 0 };
  }

  post(order: Order, ports?: readonly MessagePort[]): void {
    this.#thread?.post(order, ports);
  }

  start(): void {
    const { clock, rules, spawn } = this.#options;
    this.#phase = 'starting';
    this.#startedMs = clock.monotonicMs();
    this.#silence.silenceMsMax = rules.startingSilenceMsMax;
    this.#silence.heard();
    this.#lastWords = null;
    this.#isTerminated = false;
    this.#life += 1;
    const life = this.#life;
    this.#thread = spawn({
      onNotice: (notice) => {
        if (life === this.#life) this.#onNotice(notice);
      },
      onExit: (exitCode) => {
        if (life === this.#life) this.#onExit(exitCode);
      },
    });
  }

  /** It does what it is there for. @returns how long that took it; null: it did so before. */
  becomeServing(): number | null {
    if (this.#phase !== 'starting') return null;
    const { clock, rules } = this.#options;
    this.#phase = 'serving';
    this.#silence.silenceMsMax = rules.servingSilenceMsMax;
    this.#silence.heard();
    this.#failedStarts = 0;
    return Math.round(clock.monotonicMs() - this.#startedMs);
  }

  /** It gave a sign of life. Notices are one. */
  heard(): void {
    this.#silence.heard();
  }

  tick(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const isSilent = this.#silence.isSilent(nowMs);
    if (this.#phase === 'waiting' && nowMs >= this.#restartAtMs) this.start();
    else if (isSilent && (this.#phase === 'serving' || this.#phase === 'starting'))
      this.fail('hung', 'does not respond and is terminated', { silentMs: this.#silence.silenceMsMax });
    if (nowMs < this.#exitByMs) return;
    this.#exitByMs = Number.POSITIVE_INFINITY;
    this.#options.onUnstoppable?.();
  }

  /** Ends it where it stands. */
  terminate(): void {
    this.#thread?.terminate();
  }

  /** Ends it where it stands for a fault, which is logged. */
  fail(event: string, sentence: string, fields: LogFields): void {
    if (this.#thread === null || this.#isTerminated) return;
    const { name, what, log } = this.#options;
    log.error(`${name}.${event}`, `${what} ${sentence}`, fields);
    this.#isTerminated = true;
    this.#exitByMs = this.#options.clock.monotonicMs() + EXIT_MS_MAX;
    this.#thread.terminate();
  }

  /** No other takes its place from now on. @param order that tells it to end; null: it ends by itself. */
  end(order: Order | null): void {
    this.#phase = this.#thread === null ? 'ended' : 'stopping';
    if (order !== null) this.#thread?.post(order);
  }

  /** Tells it to end and waits until it has, or ends it. */
  async stop(order: Order, timeoutMs: number): Promise<void> {
    this.end(order);
    const thread = this.#thread;
    if (thread === null) return;
    await new Promise<void>((resolve) => {
      const timer = setTimeout(() => {
        thread.terminate();
        resolve();
      }, timeoutMs);
      this.#onStopped = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  #onNotice(notice: Notice | ThreadNotice): void {
    this.#silence.heard();
    if (isLog(notice)) {
      if (notice.level !== 'silent') this.#options.log[notice.level](notice.event, notice.sentence, notice.fields);
    } else if (isFailed(notice)) this.#lastWords = notice.error;
    else if (notice.kind === 'stopped') this.#onStopped();
    else this.#options.onNotice(notice);
  }

  #onExit(exitCode: number): void {
    const { clock, rules, name, what, log, onExit } = this.#options;
    const isExpected = this.#phase === 'stopping';
    const livedMs = Math.round(clock.monotonicMs() - this.#startedMs);
    if (this.#phase === 'starting') this.#failedStarts += 1;
    this.#thread = null;
    this.#exitByMs = Number.POSITIVE_INFINITY;
    this.#phase = 'ended';
    const error = onExit({ exitCode, isExpected, livedMs, lastWords: this.#lastWords, failedStarts: this.#failedStarts });
    this.#onStopped();
    if (error === null) return;
    this.#deathsInRow = livedMs < rules.stableMs ? this.#deathsInRow + 1 : 1;
    const delayMs = rules.restartMs[Math.min(this.#deathsInRow, rules.restartMs.length) - 1];
    log.error(`${name}.died`, `${what} crashed and is being restarted`, { delayMs, error });
    this.restarts += 1;
    this.#phase = 'waiting';
    this.#restartAtMs = clock.monotonicMs() + delayMs;
    if (delayMs === 0) this.start();
  }
}

function isLog(notice: { readonly kind: string }): notice is Extract<ThreadNotice, { readonly kind: 'log' }> {
  return notice.kind === 'log';
}

function isFailed(notice: { readonly kind: string }): notice is Extract<ThreadNotice, { readonly kind: 'failed' }> {
  return notice.kind === 'failed';
}

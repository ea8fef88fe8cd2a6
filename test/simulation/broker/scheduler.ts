import type { Clock } from '../../../src/base/clock.js';
import type { EventLoop, Timer } from '../../../src/base/event-loop.js';
import { type Random, SeededRandom } from '../../../src/base/random.js';
import type { OpenProtocol } from '../../../src/runtime/serving/shard/parts.js';
import { crc32c } from '../../../src/wire/crc32c.js';
import { EventQueue } from '../event-queue.js';

/** The wall clock at the start of a simulated run. */
export const EPOCH_MS = 1_800_000_000_000;
/** One round of an event loop. */
const ROUND_MS = 0.02;

/** Virtual time and randomness of one run. Everything that happens is an event of an actor, and takes no time itself. */
export class Scheduler implements Clock {
  /** The entries with merged batches that have reached any disk. */
  mergedEntries = 0;
  readonly queue: EventQueue = new EventQueue();
  /** Receives a line for everything that happens; null if nobody wants a trace. */
  readonly trace: ((line: string) => void) | null;
  /** An error that nobody caught. It ends the run. */
  crash: { readonly actor: string; readonly error: unknown } | null = null;
  /** The protocols of tests that each shard of the run serves. */
  protocolsOf: (thread: Actor) => readonly OpenProtocol[] = () => [];
  readonly #seed: number;
  readonly #epochMs: number;
  readonly #uses = new Map<string, number>();

  constructor(seed: number, print: ((line: string) => void) | null, epochMs: number = EPOCH_MS) {
    this.#seed = seed;
    this.#epochMs = epochMs;
    this.trace = print === null ? null : (line) => print(`${this.monotonicMs().toFixed(2).padStart(9)} ${line}`);
  }

  nowMs(): number {
    return this.#epochMs + Math.floor(this.queue.nowMs);
  }

  monotonicMs(): number {
    return this.queue.nowMs;
  }

  /** Each name has random numbers of its own, so that removing a step from a plan changes little for the others. */
  randomFor(name: string): Random {
    const uses = this.#uses.get(name) ?? 0;
    this.#uses.set(name, uses + 1);
    const bytes = Buffer.from(`${this.#seed} ${name} ${uses}`);
    return new SeededRandom(crc32c(bytes, 0, bytes.length));
  }

  /** Runs events until `isOver` is true, or an error was thrown. Promises settle between two events. */
  runUntil(isOver: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      const step = (): void => {
        if (this.crash !== null || isOver() || !this.queue.runNext()) resolve();
        else queueMicrotask(afterPromises);
      };
      // A tick that a microtask asks for runs when no microtask is left.
      const afterPromises = (): void => process.nextTick(step);
      queueMicrotask(afterPromises);
    });
  }
}

/** A thread or a client. Its events wait while it is paused, and are dropped when it has ended. */
export class Actor implements EventLoop {
  readonly name: string;
  readonly scheduler: Scheduler;
  readonly random: Random;
  isAlive = true;
  #pausedUntilMs = 0;

  constructor(scheduler: Scheduler, name: string) {
    this.scheduler = scheduler;
    this.name = name;
    this.random = scheduler.randomFor(name);
  }

  get nowMs(): number {
    return this.scheduler.monotonicMs();
  }

  get isPaused(): boolean {
    return this.#pausedUntilMs > this.nowMs;
  }

  soon(run: () => void): void {
    this.after(ROUND_MS, run);
  }

  after(delayMs: number, run: () => void): Timer {
    const { queue } = this.scheduler;
    let isCancelled = false;
    const fire = (): void => {
      if (isCancelled || !this.isAlive) return;
      if (this.#pausedUntilMs > queue.nowMs) {
        queue.at(this.#pausedUntilMs, fire);
        return;
      }
      try {
        run();
      } catch (error) {
        this.fail(error);
      }
    };
    queue.after(delayMs, fire);
    return {
      cancel: () => {
        isCancelled = true;
      },
    };
  }

  every(periodMs: number, run: () => void): Timer {
    const again = (): void => {
      timer = this.after(periodMs, again);
      run();
    };
    let timer = this.after(periodMs, again);
    return { cancel: () => timer.cancel() };
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.after(delayMs, resolve));
  }

  pause(forMs: number): void {
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, this.nowMs + forMs);
  }

  fail(error: unknown): void {
    this.scheduler.crash ??= { actor: this.name, error };
  }

  around(usualMs: number): number {
    return around(this.random, usualMs);
  }
}

/** A duration near `usualMs`; one in twenty is up to ten times as long. */
export function around(random: Random, usualMs: number): number {
  return usualMs * (0.2 + random.nextFraction() * (random.below(20) === 0 ? 10 : 1.6));
}

/** Carries messages to an actor in order, each with a delay of its own. */
export class Channel {
  readonly #receiver: Actor;
  readonly #random: Random;
  readonly #usualMs: number;
  readonly #messages: (() => void)[] = [];
  readonly #deliver = (): void => this.#messages.shift()?.();
  #lastMs = 0;

  constructor(sender: string, receiver: Actor, usualMs: number) {
    this.#random = receiver.scheduler.randomFor(`${sender} to ${receiver.name}`);
    this.#receiver = receiver;
    this.#usualMs = usualMs;
  }

  send(message: () => void): void {
    const { nowMs } = this.#receiver;
    this.#lastMs = Math.max(this.#lastMs, nowMs + around(this.#random, this.#usualMs));
    this.#messages.push(message);
    this.#receiver.after(this.#lastMs - nowMs, this.#deliver);
  }
}

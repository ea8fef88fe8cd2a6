import type { Clock } from '../../base/clock.js';
import type { EventLoop } from '../../base/event-loop.js';
import type { Logger } from '../../base/logger.js';
import type { Random } from '../../base/random.js';
import type { SegmentId, SegmentStore } from '../../storage/ports.js';

/** The first pass waits at most this long, so that it does not compete with the clients that return after a start. */
const FIRST_PASS_MS = 10 * 60_000;
/** A read counts as at least this size towards the rate, which bounds the number of reads per second. */
const READ_BYTES_MIN = 4096;
const START_POSITIONS = 2 ** 20;

export interface ScrubTarget {
  /** Names the store in the log and in the alarm. */
  readonly subject: string;
  readonly store: Pick<SegmentStore, 'scrub' | 'list'>;
  /** The time for which a repair must have been safe before it begins; null while it is not safe. A store without copies has neither. */
  repairDelayMs?(): number | null;
  /** Begins the repair, which replaces `store`. @param segment null for the table. */
  repair?(segment: SegmentId | null, why: string): void;
}

export interface ScrubParts {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly loop: Pick<EventLoop, 'soon'>;
  readonly random: Pick<Random, 'below'>;
  readonly log: Logger;
  /** The stores that are open now. */
  targets(): readonly ScrubTarget[];
  /** The rate of this thread; 0 pauses the scrub. */
  bytesPerSecond(): number;
  /** The pause between two passes. */
  intervalMs(): number;
  onRead(bytes: number): void;
  onPassEnded(): void;
  /** Called once for each damaged segment or table. */
  onFound(): void;
  /** Called each second for as long as a store is known to be damaged. */
  onDamaged(subject: string, why: string): void;
}

interface Findings {
  /** The reasons by segment; null stands for the table. */
  readonly damage: Map<SegmentId | null, string>;
  safeSinceMs: number | null;
}

/**
 * Reads the stores of one thread in the background, one after another, and has damaged ones repaired. A finding changes nothing until
 * the repair is safe, so the scrub does not take away a copy that its lane needs.
 */
export class Scrub {
  readonly #parts: ScrubParts;
  readonly #findings = new WeakMap<ScrubTarget['store'], Findings>();
  /** Null during a pass. */
  #idleSinceMs: number | null;
  #isFirstPass = true;
  /** Bytes that may still be read; negative after a read that was longer. */
  #creditBytes = 0;
  #resume: (() => void) | null = null;
  #isClosed = false;

  constructor(parts: ScrubParts) {
    this.#parts = parts;
    this.#idleSinceMs = parts.clock.monotonicMs();
  }

  /** Grants the bytes of one tick, and begins a pass when it is due. */
  onTick(tickMs: number): void {
    const { clock, bytesPerSecond, intervalMs } = this.#parts;
    this.#creditBytes = Math.min(0, this.#creditBytes) + (bytesPerSecond() * tickMs) / 1000;
    if (this.#creditBytes <= 0) return;
    this.#resume?.();
    const pauseMs = this.#isFirstPass ? Math.min(FIRST_PASS_MS, intervalMs()) : intervalMs();
    if (this.#idleSinceMs !== null && clock.monotonicMs() - this.#idleSinceMs >= pauseMs) void this.#runPass();
  }

  /** Reports the damage that still exists, and begins the repairs that are safe. Called each second. */
  review(): void {
    const nowMs = this.#parts.clock.monotonicMs();
    for (const { subject, store, repairDelayMs, repair } of this.#parts.targets()) {
      const findings = this.#findings.get(store);
      if (findings === undefined || findings.damage.size === 0) continue;
      const delayMs = repairDelayMs?.() ?? null;
      const safeSinceMs = findings.safeSinceMs ?? nowMs;
      findings.safeSinceMs = delayMs === null ? null : safeSinceMs;
      const stored = new Set(store.list().map(({ id }) => id));
      for (const segment of findings.damage.keys()) if (segment !== null && !stored.has(segment)) findings.damage.delete(segment);
      for (const [segment, why] of findings.damage) {
        this.#parts.onDamaged(subject, why);
        if (delayMs !== null && nowMs - safeSinceMs >= delayMs) repair?.(segment, why);
      }
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#resume?.();
  }

  /** A pass begins at a random place, so that a node which restarts more often than a pass takes still reads everything in time. */
  async #runPass(): Promise<void> {
    const { clock, random, targets, onPassEnded } = this.#parts;
    this.#idleSinceMs = null;
    this.#isFirstPass = false;
    const done = new Set<ScrubTarget['store']>();
    // The list is read again each time, because a repair replaces a store in the middle of its scrub.
    while (!this.#isClosed) {
      const open = targets().filter(({ store }) => store.scrub !== undefined && !done.has(store));
      if (open.length === 0) break;
      const target = open[random.below(open.length)];
      done.add(target.store);
      await this.#scrub(target);
    }
    this.#idleSinceMs = clock.monotonicMs();
    if (done.size > 0 && !this.#isClosed) onPassEnded();
  }

  async #scrub({ subject, store }: ScrubTarget): Promise<void> {
    const { random, log, onFound } = this.#parts;
    const findings: Findings = this.#findings.get(store) ?? { damage: new Map(), safeSinceMs: null };
    this.#findings.set(store, findings);
    const unconfirmed = new Set(findings.damage.keys());
    await store.scrub?.({
      startShare: random.below(START_POSITIONS) / START_POSITIONS,
      pace: (bytes) => this.#pace(bytes),
      onDamage: (segment, why) => {
        findings.damage.set(segment, why);
        if (unconfirmed.delete(segment)) return;
        log.error('journal.scrub-damage', 'the scrub found a damaged or missing file', { code: 'RMQ-1021', subject, why });
        onFound();
      },
    });
    for (const segment of unconfirmed) findings.damage.delete(segment);
  }

  /** Always returns to the event loop, so that two steps never share a turn. */
  async #pace(bytes: number): Promise<boolean> {
    if (this.#isClosed) return false;
    this.#parts.onRead(bytes);
    this.#creditBytes -= Math.max(READ_BYTES_MIN, bytes);
    await new Promise<void>((resolve) => {
      if (this.#creditBytes > 0) this.#parts.loop.soon(resolve);
      else this.#resume = resolve;
    });
    this.#resume = null;
    return !this.#isClosed;
  }
}

import type { Clock } from '../../../base/clock.js';
import { recoveryBytesInCluster } from '../../../journal/free-space-watch.js';
import type { WritePace } from '../../../journal/replication/write-watch.js';
import type { Vitals } from './forms.js';

const MEASURE_MS = 1000;
/** With less room than this, the free space is measured at every tick, because leaders must stop before the reserve is used up. */
const NEARLY_FULL_BYTES = 2 ** 31;
/** The free space is announced when it has changed by this share of the room, and at least by the second share of the reserve. */
const ROOM_CHANGE_SHARE = 1 / 8;
const RESERVE_CHANGE_SHARE = 1 / 32;
const CHANGE_BYTES_MIN = 4096;
/** The first thread repeats its vitals at this interval, because clocks drift and disks fill. */
const REPEAT_MS = 30_000;
/** A wall clock that has moved this far against the monotonic clock was set. */
const CLOCK_STEP_MS = 2000;
/**
 * The change of the strain with each tick. A disk is strained after 2 s of late writes, and slow after 15 s. It has recovered after a
 * minute of timely writes, or after ten minutes without any write.
 */
const STRAIN_STEPS: Readonly<Record<WritePace, number>> = { late: 40, 'on-time': -10, 'was-late': -1 };
const STRAINED = 20 * STRAIN_STEPS.late;
const SLOW = 150 * STRAIN_STEPS.late;

export interface OwnVitalsParts {
  readonly clock: Clock;
  /** The first thread measures the free space and watches the clock for its whole node. */
  readonly isFirstThread: boolean;
  freeBytes(): number;
  freeBytesMin(): number;
}

/** Measures what one thread of a journal node tells the others about its disk and its clock. */
export class OwnVitals {
  readonly #parts: OwnVitalsParts;
  #speed: Vitals['speed'] = 'normal';
  #strain = 0;
  #roomBytes: number | null = null;
  #freeBytes: number | undefined;
  #announcedFreeBytes = 0;
  #fullSinceMs = 0;
  #measuredMs = Number.NEGATIVE_INFINITY;
  #repeatedMs: number;
  /** The wall clock minus the monotonic clock at `#repeatedMs`. */
  #zeroMs: number;

  constructor(parts: OwnVitalsParts) {
    this.#parts = parts;
    this.#repeatedMs = parts.clock.monotonicMs();
    this.#zeroMs = parts.clock.nowMs() - this.#repeatedMs;
    if (parts.isFirstThread) this.#maybeMeasure();
    this.#announcedFreeBytes = this.#freeBytes ?? 0;
  }

  read(): Vitals {
    return { wallMs: this.#parts.clock.nowMs(), speed: this.#speed, roomBytes: this.#roomBytes, freeBytes: this.#freeBytes };
  }

  /** Every 100 ms. @param pace the worst among the copies of this thread. @returns true if the vitals must be announced. */
  onTick(pace: WritePace): boolean {
    const { clock, isFirstThread } = this.#parts;
    const speed = this.#speed;
    this.#strain = Math.max(0, Math.min(SLOW, this.#strain + STRAIN_STEPS[pace]));
    if (this.#strain === 0) this.#speed = 'normal';
    else if (this.#strain === SLOW) this.#speed = 'slow';
    else if (this.#strain >= STRAINED && speed === 'normal') this.#speed = 'strained';
    if (!isFirstThread) return speed !== this.#speed;

    const wasFull = this.#roomBytes === 0;
    this.#maybeMeasure();
    const nowMs = clock.monotonicMs();
    const zeroMs = clock.nowMs() - nowMs;
    const hasChanged = speed !== this.#speed || wasFull !== (this.#roomBytes === 0) || Math.abs(zeroMs - this.#zeroMs) >= CLOCK_STEP_MS;
    if (!hasChanged && !this.#hasSpaceChanged && nowMs - this.#repeatedMs < REPEAT_MS) return false;
    this.#repeatedMs = nowMs;
    this.#zeroMs = zeroMs;
    this.#announcedFreeBytes = this.#freeBytes ?? 0;
    return true;
  }

  get #hasSpaceChanged(): boolean {
    const step = Math.max((this.#roomBytes ?? 0) * ROOM_CHANGE_SHARE, this.#parts.freeBytesMin() * RESERVE_CHANGE_SHARE, CHANGE_BYTES_MIN);
    return Math.abs((this.#freeBytes ?? 0) - this.#announcedFreeBytes) >= step;
  }

  #maybeMeasure(): void {
    const { clock, freeBytes, freeBytesMin } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#measuredMs < MEASURE_MS && (this.#roomBytes ?? 0) >= NEARLY_FULL_BYTES) return;
    this.#measuredMs = nowMs;
    this.#freeBytes = freeBytes();
    const wasFull = this.#roomBytes === 0;
    if (!wasFull) this.#fullSinceMs = nowMs;
    const keptBytes = wasFull ? recoveryBytesInCluster(freeBytesMin(), nowMs - this.#fullSinceMs) : freeBytesMin();
    this.#roomBytes = Math.max(0, this.#freeBytes - keptBytes);
  }
}

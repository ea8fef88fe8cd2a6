import type { Clock } from '../base/clock.js';

/** A full disk is in use again when this multiple of `journal.free_space_min` is free. */
export const FREE_SPACE_MARGIN = 1.1;
/** A replicated lane waits only this long for that margin. Its node may not count as full, and then no other copy takes the lead. */
const REPLICATED_MARGIN_MS = 5000;
const INTERVAL_MS = 1000;
/** A fast disk is also measured whenever it has taken this share of the reserve, so that the reserve is not used up unnoticed. */
const RESERVE_SHARE = 1 / 8;

/** Decides when a journal measures its free space, and when a full disk has room again. */
export class FreeSpaceWatch {
  readonly #clock: Clock;
  readonly #reserveBytes: () => number;
  readonly #isReplicated: boolean;
  #nextMs = 0;
  #sentBytes = 0;
  #fullSinceMs = 0;

  constructor(clock: Clock, reserveBytes: () => number, isReplicated: boolean) {
    this.#clock = clock;
    this.#reserveBytes = reserveBytes;
    this.#isReplicated = isReplicated;
  }

  get isDueBySize(): boolean {
    const reserveBytes = this.#reserveBytes();
    return reserveBytes > 0 && this.#sentBytes >= reserveBytes * RESERVE_SHARE;
  }

  /** @param nowMs the wall clock, which may have been set back. @returns true if a measurement is due. */
  onTick(nowMs: number): boolean {
    if (nowMs < this.#nextMs && nowMs >= this.#nextMs - INTERVAL_MS) return false;
    this.#nextMs = nowMs + INTERVAL_MS;
    return true;
  }

  measureAtNextTick(): void {
    this.#nextMs = 0;
  }

  onSent(bytes: number): void {
    this.#sentBytes += bytes;
  }

  onMeasured(): void {
    this.#sentBytes = 0;
  }

  onFull(): void {
    this.#fullSinceMs = this.#clock.monotonicMs();
  }

  hasRoomAgain(freeBytes: number): boolean {
    const needsMargin = !this.#isReplicated || this.#clock.monotonicMs() - this.#fullSinceMs < REPLICATED_MARGIN_MS;
    return freeBytes >= this.#reserveBytes() * (needsMargin ? FREE_SPACE_MARGIN : 1);
  }
}

import type { Clock } from '../base/clock.js';

/** A full disk is in use again when this multiple of `journal.free_space_min` is free. */
const FREE_SPACE_MARGIN = 1.1;
/** A cluster waits only this long for that margin. Otherwise disks that stay within it would keep their lanes from taking records. */
const REPLICATED_MARGIN_MS = 5000;
const INTERVAL_MS = 1000;
/** A fast disk is also measured whenever it has taken this share of the reserve, so that the reserve is not used up unnoticed. */
const RESERVE_SHARE = 1 / 8;

/** The free space at which a disk of a cluster stops counting as full. The journal and the vitals of its node must agree about it. */
export function recoveryBytesInCluster(reserveBytes: number, fullMs: number): number {
  return reserveBytes * (fullMs < REPLICATED_MARGIN_MS ? FREE_SPACE_MARGIN : 1);
}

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
    const reserveBytes = this.#reserveBytes();
    const fullMs = this.#clock.monotonicMs() - this.#fullSinceMs;
    return freeBytes >= (this.#isReplicated ? recoveryBytesInCluster(reserveBytes, fullMs) : reserveBytes * FREE_SPACE_MARGIN);
  }
}

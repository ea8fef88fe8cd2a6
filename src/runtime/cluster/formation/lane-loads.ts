import type { LaneReport } from '../member/ports.js';

/** Loads are means over this time, so that a burst moves nothing. */
export const LOAD_WINDOW_MS = 300_000;
/** One step of load, in bytes per second. */
export const LOAD_STEP_BYTES: number = 2 * 2 ** 20;
const LOAD_MAX = 999;
/** A stored load is replaced when the measured one differs by this share of it, and by at least one step. */
const CHANGE_MIN = 0.3;

interface Meter {
  readonly term: number;
  readonly writtenBytes: number;
  readonly windowBytes: number;
}

/** Measures how much each lane writes, from the reports of the leaders. */
export class LaneLoads {
  #meters: (Meter | null)[] = [];
  #windowMs = 0;
  /** The loads of the last whole window, not rounded. Empty until there is one. */
  #measured: readonly number[] = [];

  /** @param reports one for each lane. */
  observe(reports: readonly (LaneReport | null)[], nowMs: number): void {
    if (reports.length !== this.#meters.length) {
      this.#meters = [];
      this.#measured = [];
      this.#windowMs = nowMs;
    }
    this.#meters = reports.map((report, lane) => {
      const before = this.#meters[lane] ?? null;
      if (report === null) return before;
      const { term, writtenBytes = 0 } = report;
      const addedBytes = before?.term === term ? Math.max(0, writtenBytes - before.writtenBytes) : 0;
      return { term, writtenBytes, windowBytes: (before?.windowBytes ?? 0) + addedBytes };
    });
    const elapsedMs = nowMs - this.#windowMs;
    if (elapsedMs < LOAD_WINDOW_MS) return;
    this.#measured = this.#meters.map((meter) => ((meter?.windowBytes ?? 0) * 1000) / elapsedMs / LOAD_STEP_BYTES);
    this.#meters = this.#meters.map((meter) => meter && { ...meter, windowBytes: 0 });
    this.#windowMs = nowMs;
  }

  /** Returns the stored loads, except those that have clearly changed. */
  update(stored: readonly number[]): readonly number[] {
    if (this.#measured.length === 0) return stored;
    const loads = this.#measured.map((measured, lane) => {
      const before = stored[lane] ?? 0;
      const isIdle = measured < CHANGE_MIN;
      return isIdle || Math.abs(measured - before) >= Math.max(1, CHANGE_MIN * before) ? Math.min(LOAD_MAX, Math.round(measured)) : before;
    });
    return loads.some((load) => load > 0) ? loads : [];
  }
}

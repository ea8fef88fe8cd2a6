import { HISTORY_SECONDS_MAX, type SeriesAnswer } from '../../../admin/questions/history.js';

/** The last hour is kept in fine steps, the last day in minutes. */
export const FINE_SECONDS = 3600;
const MINUTE_SECONDS = 60;
/** Longer periods are averaged down to at most this many points. */
const POINTS_MAX = 360;
/** A gap up to this length means that the main thread was busy, and takes the value after it. A longer gap stays empty. */
const GAP_SECONDS_MAX = 15;

export interface ReadOptions {
  /** Where the period ends; by default at the latest value. */
  readonly lastSecond?: number;
  /** Each point is a mean over at least this time. */
  readonly stepSecondsMin?: number;
}

/** One series at one resolution. Step `n` is in cell `n % length`; NaN means that nothing was measured. */
class Ring {
  readonly #cells: Float32Array;
  readonly #gapStepsMax: number;
  #last = -1;

  constructor(seconds: number, stepSeconds: number) {
    this.#cells = new Float32Array(seconds / stepSeconds).fill(Number.NaN);
    this.#gapStepsMax = GAP_SECONDS_MAX / stepSeconds;
  }

  note(step: number, value: number): void {
    const { length } = this.#cells;
    const filler = this.#last >= 0 && step - this.#last - 1 <= this.#gapStepsMax ? value : Number.NaN;
    for (let at = Math.max(this.#last + 1, step - length + 1); at < step; at += 1) this.#cells[at % length] = filler;
    this.#cells[step % length] = value;
    this.#last = Math.max(this.#last, step);
  }

  /** Returns NaN if none of these steps has a value. */
  mean(from: number, steps: number): number {
    const { length } = this.#cells;
    let sum = 0;
    let count = 0;
    for (let at = Math.max(0, from, this.#last - length + 1); at < from + steps && at <= this.#last; at += 1) {
      const value = this.#cells[at % length];
      if (Number.isNaN(value)) continue;
      sum += value;
      count += 1;
    }
    return sum / count;
  }
}

/** Named series over the last 24 hours, in constant memory: 20 kB for each series with steps of one second. Seconds are monotonic. */
export class RateHistory {
  readonly #rings: readonly { readonly name: string; readonly fine: Ring; readonly coarse: Ring }[];
  readonly #stepSeconds: number;
  #lastSecond = -1;

  /** @param stepSeconds the interval at which values are noted; it divides a minute. */
  constructor(names: readonly string[], stepSeconds = 1) {
    this.#stepSeconds = stepSeconds;
    this.#rings = names.map((name) => ({
      name,
      fine: new Ring(FINE_SECONDS, stepSeconds),
      coarse: new Ring(HISTORY_SECONDS_MAX, MINUTE_SECONDS),
    }));
  }

  /** A series without a value gets a gap. */
  note(second: number, values: Readonly<Record<string, number | null | undefined>>): void {
    const minute = Math.floor(second / MINUTE_SECONDS);
    const stepsInMinute = MINUTE_SECONDS / this.#stepSeconds;
    for (const { name, fine, coarse } of this.#rings) {
      fine.note(Math.floor(second / this.#stepSeconds), values[name] ?? Number.NaN);
      coarse.note(minute, fine.mean(minute * stepsInMinute, stepsInMinute));
    }
    this.#lastSecond = second;
  }

  /** @param originMs the time since the epoch at which second 0 began. */
  read(seconds: number, originMs: number, options: ReadOptions = {}): SeriesAnswer {
    const { lastSecond = this.#lastSecond, stepSecondsMin = 1 } = options;
    const isFine = seconds <= FINE_SECONDS;
    const cellSeconds = isFine ? this.#stepSeconds : MINUTE_SECONDS;
    const cells = Math.ceil(Math.max(seconds / POINTS_MAX, stepSecondsMin) / cellSeconds);
    const stepSeconds = cells * cellSeconds;
    // Steps end at fixed places, so that a chart does not flicker. Only long periods include the step that is not complete yet.
    const end = (isFine ? Math.floor : Math.ceil)((Math.floor(lastSecond / cellSeconds) + 1) / cells) * cells;
    const length = Math.ceil(seconds / stepSeconds);
    const series = this.#rings.map(({ name, fine, coarse }) => {
      const means = Array.from({ length }, (_, at) => (isFine ? fine : coarse).mean(end - (length - at) * cells, cells));
      return [name, means.map((mean) => (Number.isNaN(mean) ? null : Math.round(mean * 100) / 100))] as const;
    });
    return { stepSeconds, endsAtMs: Math.round(originMs + end * cellSeconds * 1000), series: Object.fromEntries(series) };
  }
}

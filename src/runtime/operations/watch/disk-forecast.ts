import type { DiskSpace } from '../../../storage/disk-space.js';

/*
  Forecasts when the disk of the data directory will be full, from its free space over the last hour.

  Free space also moves in steps: another program copies a file, or retention deletes a segment. Steps are no trend, so a window is cut
  into thirds, and the disk is filling only if each third reaches a lower point than the one before. The short window notices a new load soon,
  and the long one sees a slow trend below the noise.
*/

const MINUTE_MS = 60_000;
const SAMPLE_MS = 10_000;
const LONG_WINDOW_MS: number = 60 * MINUTE_MS;
export const SHORT_WINDOW_MS: number = 10 * MINUTE_MS;
/** A shorter observation gives no forecast. */
const OBSERVED_MS_MIN: number = 2 * MINUTE_MS;

export interface DiskOutlook extends DiskSpace {
  /** Free space below which publishes are refused: the disk counts as full there. */
  readonly reservedBytes: number;
  /** 0 if the disk is not filling. */
  readonly fillBytesPerSecond: number;
  /** Null if the disk is not filling, or was observed too briefly. 0 if it is full. */
  readonly fullInMs: number | null;
  /** The time that the forecast is based on. */
  readonly observedMs: number;
}

interface Sample {
  readonly atMs: number;
  readonly freeBytes: number;
}

export class DiskForecast {
  /** Oldest first, SAMPLE_MS or more apart, and none older than the long window. */
  readonly #samples: Sample[] = [];

  /** Records a measurement. @param atMs of a monotonic clock. */
  observe({ freeBytes, totalBytes }: DiskSpace, reservedBytes: number, atMs: number): DiskOutlook {
    const samples = this.#samples;
    while (samples.length > 0 && atMs - samples[0].atMs > LONG_WINDOW_MS) samples.shift();
    if (samples.length === 0 || atMs - samples[samples.length - 1].atMs >= SAMPLE_MS) samples.push({ atMs, freeBytes });

    const recent = samples.filter((sample) => atMs - sample.atMs <= SHORT_WINDOW_MS);
    const bytesPerMs = Math.max(0, steadyFillRate(samples), steadyFillRate(recent));
    const usableBytes = freeBytes - reservedBytes;
    const forecastMs = bytesPerMs > 0 ? Math.round(usableBytes / bytesPerMs) : null;
    return {
      freeBytes,
      totalBytes,
      reservedBytes,
      fillBytesPerSecond: bytesPerMs * 1000,
      fullInMs: usableBytes <= 0 ? 0 : forecastMs,
      observedMs: atMs - samples[0].atMs,
    };
  }
}

/** Returns the bytes per millisecond by which the low point of free space fell from third to third; of the two rates, the slower one. */
function steadyFillRate(samples: readonly Sample[]): number {
  const size = Math.floor(samples.length / 3);
  if (size === 0 || samples[samples.length - 1].atMs - samples[0].atMs < OBSERVED_MS_MIN) return 0;
  const [first, second, third] = [2, 1, 0].map((later) => {
    const end = samples.length - later * size;
    return { atMs: samples[end - 1].atMs, freeBytes: Math.min(...samples.slice(end - size, end).map(({ freeBytes }) => freeBytes)) };
  });
  return Math.min(fillRate(first, second), fillRate(second, third));
}

function fillRate(from: Sample, to: Sample): number {
  return (from.freeBytes - to.freeBytes) / (to.atMs - from.atMs);
}

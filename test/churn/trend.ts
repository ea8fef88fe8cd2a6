export interface Trend {
  /** The medians of the third and the last quarter of the samples. */
  readonly earlier: number;
  readonly later: number;
  readonly isLevel: boolean;
}

/** A value counts as level if it grows by at most this share between the two quarters. */
const GROWTH_MAX = 0.03;

/** Judges the second half of evenly spaced samples. Medians hide the teeth that garbage collections and closed segments make. */
export function trendOf(samples: readonly number[]): Trend {
  const quarter = Math.floor(samples.length / 4);
  if (quarter === 0) throw new Error('A trend needs at least four samples.');
  const earlier = medianOf(samples.slice(-2 * quarter, -quarter));
  const later = medianOf(samples.slice(-quarter));
  return { earlier, later, isLevel: later <= earlier * (1 + GROWTH_MAX) };
}

function medianOf(values: readonly number[]): number {
  return [...values].sort((left, right) => left - right)[values.length >> 1];
}

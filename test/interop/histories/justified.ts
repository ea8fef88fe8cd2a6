import type { Difference } from './compare.js';

/* The differences from Apache Kafka that are intended. Any other difference fails a history. */

export interface Justified {
  readonly reason: string;
  readonly covers: (difference: Difference) => boolean;
  /** The brokers are in different states afterwards, so the history ends here. */
  readonly endsHistory?: true;
}

export const JUSTIFIED: readonly Justified[] = [];

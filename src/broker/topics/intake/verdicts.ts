/* The results of checks, as they travel with runs and batches to the leader of their log group. */

/** What the front of a publisher adds to a run. */
export interface RunNote {
  /** The value of the header `mq:origin`, if the stream stores it. */
  readonly origin: Uint8Array | null;
  /** Why the run is diverted. Such a run has one message. */
  readonly fault: string | null;
  /** The run's one message is checked when it leaves the line of its connection. */
  readonly isUnchecked: boolean;
}

export function mayBeInvalid(note: RunNote | null): boolean {
  return note !== null && (note.isUnchecked || note.fault !== null);
}

/** Records for the stream of invalid messages. */
export interface DivertedBatches {
  /** The name of the stream whose schema they do not match. */
  readonly stream: string;
  readonly batches: readonly Uint8Array[];
}

/** The stream's schema has taken records out of a producer's batch, possibly all of them (sift-batch.ts). */
export interface Sifted {
  readonly diverted: DivertedBatches;
  /** The number of records that the producer sent, by which its sequence advances. */
  readonly sentCount: number;
}

/* What the runtime gives to the checkpoints of log groups, and what it sees of them. See README.md. */

export interface CheckpointTarget {
  /** The folder of the checkpoints that belong to this cluster's catalogue. */
  readonly folder: string;
  /** Whether a stream is tiered, or once was. If none is, only log groups that already have checkpoints write more. */
  readonly isTiered: boolean;
  /** The broker's tables whose rows are copied into checkpoints. */
  readonly tables: readonly string[];
}

/** Null until the catalogue has a cluster. It is called once for each round of checkpoints. */
export type FindCheckpointTarget = () => CheckpointTarget | null;

export interface CheckpointStatus {
  /** The store's checkpoints have the state of this long ago. Null until that was first established after a start or a change of leader. */
  readonly ageMs: number | null;
  /** Why the last attempt failed; null if it did not. */
  readonly fault: string | null;
}

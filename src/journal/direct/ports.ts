import type { ObjectRange } from '../../storage/objects/ports.js';

/* What the broker sees of the tier `direct`: a batch goes to the remote store first, and the log gets a reference to it. See README.md. */

/** A batch that is in the remote store, and was read back. */
export interface UploadedBatch {
  readonly bytes: Uint8Array;
  readonly range: ObjectRange;
  /** The epoch in the name of its object. */
  readonly epoch: number;
}

/** A batch that waits for its upload. It may still grow until it is closed. */
export interface WaitingBatch {
  /** Its object is complete. @returns the batch as it is stored, in memory that is the journal's from now on. */
  close(): Uint8Array;
  /** It is called outside a turn, in the order in which the batches were added. @param uploaded null if the upload has failed. */
  done(uploaded: UploadedBatch | null): void;
}

/** The uploads of one lane. Its log groups share their objects. */
export interface DirectUploads {
  /** Puts the batch into the open object. The caller limits the bytes that wait. */
  add(batch: WaitingBatch): void;
  /** The batches of the open object have grown by these bytes. This may close it. */
  grow(bytes: number): void;
  /** Whether a reference to the batch may be appended. After a long delay its object may be deleted soon. */
  isKept(uploaded: UploadedBatch): boolean;
}

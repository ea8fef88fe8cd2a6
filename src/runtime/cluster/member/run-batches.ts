import type { ShardId } from '../../../broker/core/model.js';
import { FramesBatch } from '../../core/links/frames-batch.js';

const BATCH_BYTES = 64 * 1024;
/** A longer run gains nothing from a batch. */
export const BATCHED_RUN_BYTES_MAX = 4096;

/** Collects the short runs or appends of one turn, so that each receiver gets them as one frame. */
export class RunBatches {
  readonly kind: number;
  readonly #send: (to: ShardId, kind: number, pieces: readonly Uint8Array[]) => void;
  readonly #open = new Map<ShardId, FramesBatch>();
  readonly #spare: FramesBatch[] = [];

  constructor(kind: number, send: (to: ShardId, kind: number, pieces: readonly Uint8Array[]) => void) {
    this.kind = kind;
    this.#send = send;
  }

  /** @returns the batch for that shard, if one is open and has room. */
  find(to: ShardId, length: number): FramesBatch | null {
    const batch = this.#open.get(to);
    return batch?.hasRoomFor(length) === true ? batch : null;
  }

  /** Begins a batch, behind the one that is open. */
  begin(to: ShardId): FramesBatch {
    this.closeFor(to);
    const batch = this.#spare.pop() ?? new FramesBatch(this.kind, BATCH_BYTES);
    this.#open.set(to, batch);
    return batch;
  }

  closeFor(to: ShardId): void {
    const batch = this.#open.get(to);
    if (batch === undefined) return;
    this.#open.delete(to);
    this.#send(to, this.kind, batch.takePieces());
    this.#spare.push(batch);
  }

  close(): void {
    if (this.#open.size > 0) for (const to of this.#open.keys()) this.closeFor(to);
  }
}

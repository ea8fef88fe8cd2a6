import { type SequencedBatch, sequenceOf } from '../../broker/topics/publish/checked-batch.js';

const REMEMBERED_MAX = 1024;
/** No topic has a longer name. */
const NAME_LENGTH_MAX = 255;
/** A refused batch is awaited for so long. The producer may have sent it again through another node. */
export const AWAITED_MS = 2000;

/**
 * The batches of idempotent producers that one connection sent before this node knew their partition, or that a leaving node redirected.
 * A partition accepts any sequence from a producer that is new to it.
 * So the batches behind a refused one are refused too until that has come again, or it could never be stored.
 */
export class RefusedSequences {
  /** The first refused sequence, by producer, epoch and partition, and when the partition was last unknown. */
  readonly #first = new Map<string, { readonly sequence: number; readonly atMs: number }>();

  note(topic: string, partition: number, bytes: Uint8Array, nowMs: number): void {
    const batch = sequenceOf(bytes);
    if (batch === null || topic.length > NAME_LENGTH_MAX) return;
    if (this.#first.size >= REMEMBERED_MAX) this.#first.clear();
    const key = keyOf(topic, partition, batch);
    this.#first.set(key, { sequence: Math.min(batch.baseSequence, this.#first.get(key)?.sequence ?? batch.baseSequence), atMs: nowMs });
  }

  /** Whether the batch would overtake a refused one. Otherwise that one is forgotten. */
  overtakes(topic: string, partition: number, bytes: Uint8Array, nowMs: number): boolean {
    const batch = this.#first.size === 0 ? null : sequenceOf(bytes);
    if (batch === null) return false;
    const key = keyOf(topic, partition, batch);
    const first = this.#first.get(key);
    if (first !== undefined && batch.baseSequence > first.sequence && nowMs - first.atMs < AWAITED_MS) return true;
    this.#first.delete(key);
    return false;
  }
}

function keyOf(topic: string, partition: number, { producerId, epoch }: SequencedBatch): string {
  return `${producerId} ${epoch} ${partition} ${topic}`;
}

import type { ThreadCells } from '../threads/thread-cells.js';

/*
  Rings are first in, first out for one pair of shards only. A will that shard 1 has sent to a subscriber's shard could be read after the
  birth message that shard 2 sent later because of it. So each record has a stamp in its type word, and a shard reads its rings in the order
  of the stamps:

    type word    0 | stamp: 27 bits | kind of envelope: 4 bits

  Stamps come from one counter of the node. A shard takes one for all that it sends in a turn, and another when it has read a later one.
  A sender sets its bit in the receiver's cells after each record, so a look at the rings of those senders finds all earlier records.
  A record that waits behind a full ring is not visible yet, and can be overtaken.
*/
const KIND_BITS = 4;
const KIND_MASK = (1 << KIND_BITS) - 1;
const STAMP_MASK = 0x7ff_ffff;
const NO_STAMP = -1;

export function kindOf(typeWord: number): number {
  return typeWord & KIND_MASK;
}

/** Whether the first record has a later stamp than the second. Stamps wrap around. */
export function isLater(typeWord: number, other: number): boolean {
  return ((typeWord >> KIND_BITS) - (other >> KIND_BITS)) << (KIND_BITS + 1) > 0;
}

/** Stamps what one shard sends. */
export class SendStamps {
  readonly #cells: Pick<ThreadCells, 'takeSendStamp'>;
  /** The current stamp, in its place in the type word. */
  #word: number = NO_STAMP;

  constructor(cells: Pick<ThreadCells, 'takeSendStamp'>) {
    this.#cells = cells;
  }

  typeWordOf(kind: number): number {
    if (this.#word === NO_STAMP) this.#word = (this.#cells.takeSendStamp() & STAMP_MASK) << KIND_BITS;
    return this.#word | kind;
  }

  /** What is sent from now on may follow from this record. */
  onReceived(typeWord: number): void {
    if (this.#word !== NO_STAMP && isLater(typeWord, this.#word)) this.#word = NO_STAMP;
  }

  endTurn(): void {
    this.#word = NO_STAMP;
  }
}

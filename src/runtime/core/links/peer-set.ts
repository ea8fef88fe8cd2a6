/** A set of shards. A turn visits only the peers in such a set, so its cost does not grow with the number of shards. */
export class PeerSet {
  readonly words: Int32Array;

  constructor(shardCount: number) {
    this.words = new Int32Array(Math.ceil(shardCount / 32));
  }

  add(peer: number): void {
    this.words[peer >> 5] |= 1 << peer;
  }

  delete(peer: number): void {
    this.words[peer >> 5] &= ~(1 << peer);
  }

  /** @returns the lowest peer from this one on, or -1. The set may change between two calls. */
  next(from: number): number {
    const { words } = this;
    let mask = -1 << from;
    for (let word = from >> 5; word < words.length; word += 1, mask = -1) {
      const bits = words[word] & mask;
      if (bits !== 0) return (word << 5) + 31 - Math.clz32(bits & -bits);
    }
    return -1;
  }
}

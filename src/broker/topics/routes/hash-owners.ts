const EMPTY = 0;
const SLOTS_MIN = 64;
const LOAD_MAX = 0.7;

/**
 * A set of pairs of a hash and its owner, in typed arrays with linear probing. A pair takes 9 to 17 bytes, because every shard has one for
 * each filter of a fleet. Hashes are from 1 to 2^32 - 1, and owners from 0 to 65,535.
 */
export class HashOwners {
  readonly #seed: number;
  #hashes = new Uint32Array(SLOTS_MIN);
  #owners = new Uint16Array(SLOTS_MIN);
  #size = 0;
  /** The number of pairs of each owner that has any. */
  readonly #counts = new Map<number, number>();

  /** @param seed is random for each process, so that clients cannot choose filters whose slots follow each other. */
  constructor(seed: number) {
    this.#seed = seed;
  }

  get size(): number {
    return this.#size;
  }

  /** Whether any owner has the hash. */
  has(hash: number): boolean {
    const hashes = this.#hashes;
    const mask = hashes.length - 1;
    for (let slot = this.#firstSlotOf(hash); hashes[slot] !== EMPTY; slot = (slot + 1) & mask) if (hashes[slot] === hash) return true;
    return false;
  }

  /** @returns false if the set had the pair. */
  add(hash: number, owner: number): boolean {
    if (this.#size >= this.#hashes.length * LOAD_MAX) this.#rebuild(2 * this.#hashes.length, -1);
    const slot = this.#slotOf(hash, owner);
    if (this.#hashes[slot] !== EMPTY) return false;
    this.#hashes[slot] = hash;
    this.#owners[slot] = owner;
    this.#count(owner, 1);
    return true;
  }

  delete(hash: number, owner: number): void {
    const hashes = this.#hashes;
    const mask = hashes.length - 1;
    let hole = this.#slotOf(hash, owner);
    if (hashes[hole] === EMPTY) return;
    // A later pair moves into the hole if its probe passes through it.
    for (let slot = (hole + 1) & mask; hashes[slot] !== EMPTY; slot = (slot + 1) & mask) {
      if (((slot - this.#firstSlotOf(hashes[slot])) & mask) < ((slot - hole) & mask)) continue;
      hashes[hole] = hashes[slot];
      this.#owners[hole] = this.#owners[slot];
      hole = slot;
    }
    hashes[hole] = EMPTY;
    this.#count(owner, -1);
  }

  deleteOwner(owner: number): void {
    const count = this.#counts.get(owner);
    if (count === undefined) return;
    this.#count(owner, -count);
    this.#rebuild(this.#hashes.length, owner);
  }

  hashesOf(owner: number): number[] {
    const found: number[] = [];
    const count = this.#counts.get(owner) ?? 0;
    for (let slot = 0; found.length < count; slot += 1)
      if (this.#hashes[slot] !== EMPTY && this.#owners[slot] === owner) found.push(this.#hashes[slot]);
    return found;
  }

  /** Returns the slot of the pair, or the empty one where it would go. */
  #slotOf(hash: number, owner: number): number {
    const hashes = this.#hashes;
    let slot = this.#firstSlotOf(hash);
    while (hashes[slot] !== EMPTY && (hashes[slot] !== hash || this.#owners[slot] !== owner)) slot = (slot + 1) & (hashes.length - 1);
    return slot;
  }

  #firstSlotOf(hash: number): number {
    const mixed = Math.imul(hash ^ this.#seed, 0x9e3779b1);
    return (Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b) >>> Math.clz32(this.#hashes.length - 1)) >>> 0;
  }

  #rebuild(slots: number, droppedOwner: number): void {
    const hashes = this.#hashes;
    const owners = this.#owners;
    this.#hashes = new Uint32Array(slots);
    this.#owners = new Uint16Array(slots);
    for (let from = 0; from < hashes.length; from += 1) {
      if (hashes[from] === EMPTY || owners[from] === droppedOwner) continue;
      const slot = this.#slotOf(hashes[from], owners[from]);
      this.#hashes[slot] = hashes[from];
      this.#owners[slot] = owners[from];
    }
  }

  #count(owner: number, amount: number): void {
    const count = (this.#counts.get(owner) ?? 0) + amount;
    if (count === 0) this.#counts.delete(owner);
    else this.#counts.set(owner, count);
    this.#size += amount;
  }
}

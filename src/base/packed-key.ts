/*
  A text as words of 32 bits that sort like the text, by UTF-16 units. Each unit, plus one, takes one to three bytes, of which none is zero.
  Four bytes make a word, the first in its highest bits. Zeros fill the last word, so a key ends at the first word whose lowest byte is zero.

    unit + 1 < 0x80    0xxxxxxx
    otherwise          1xxxxxxx 1xxxxxxx 1xxxxxxx
*/

const SEVEN_BITS = 0x7f;
const HIGH_BIT = 0x80;
const LOWEST_BYTE = 0xff;

/** A reusable buffer for one key. */
export class PackedKey {
  words: Uint32Array = new Uint32Array(64);
  /** The number of words. */
  length = 0;

  set(text: string): void {
    if (this.words.length <= text.length) this.words = new Uint32Array(text.length + 1);
    const { words } = this;
    let bytes = 0;
    words[0] = 0;
    for (let at = 0; at < text.length; at += 1) {
      const unit = text.charCodeAt(at) + 1;
      for (let shift = unit < HIGH_BIT ? 0 : 14; shift >= 0; shift -= 7) {
        const byte = unit < HIGH_BIT ? unit : ((unit >>> shift) & SEVEN_BITS) | HIGH_BIT;
        words[bytes >>> 2] |= byte << (24 - 8 * (bytes & 3));
        bytes += 1;
        if ((bytes & 3) === 0) words[bytes >>> 2] = 0;
      }
    }
    this.length = (bytes >>> 2) + 1;
  }

  /** Returns a negative number if the key that is stored at `at` sorts before this one, and 0 if they are equal. */
  compareStored(stored: Uint32Array, at: number): number {
    const { words, length } = this;
    for (let index = 0; index < length; index += 1) {
      if (stored[at + index] !== words[index]) return stored[at + index] < words[index] ? -1 : 1;
    }
    return 0;
  }
}

export function unpackKey(stored: Uint32Array, at: number): string {
  const units: number[] = [];
  let unit = 0;
  let parts = 0;
  for (let bytes = 0; ; bytes += 1) {
    const byte = (stored[at + (bytes >>> 2)] >>> (24 - 8 * (bytes & 3))) & LOWEST_BYTE;
    if (byte === 0) return String.fromCharCode(...units);
    unit = (unit << 7) | (byte & SEVEN_BITS);
    parts += 1;
    if (byte >= HIGH_BIT && parts < 3) continue;
    units.push(unit - 1);
    unit = 0;
    parts = 0;
  }
}

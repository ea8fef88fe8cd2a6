import { loadNative } from '../../native/binding.js';
import { addressChecksumAt, messageChecksum, writeChecksum } from '../record-checksum.js';

const loaded = loadNative();
const native = 'unavailable' in loaded ? null : loaded;
/** A place has the offset and length of a key, those of a value, and the offset of the checksum's digits. */
const PLACE_CELLS = 5;
const PLACES_FIRST = 16;

/** The records of a batch that still need their checksum (record-checksum.ts). One call into the addon computes them all. */
export class DeferredChecksums {
  count = 0;
  #places: Int32Array = new Int32Array(PLACES_FIRST * PLACE_CELLS);

  /** The key of the record must be its topic. */
  add(keyAt: number, keyLength: number, valueAt: number, valueLength: number, digitsAt: number): void {
    const at = this.count * PLACE_CELLS;
    if (at === this.#places.length) {
      const grown = new Int32Array(2 * at);
      grown.set(this.#places);
      this.#places = grown;
    }
    const places = this.#places;
    places[at] = keyAt;
    places[at + 1] = keyLength;
    places[at + 2] = valueAt;
    places[at + 3] = valueLength;
    places[at + 4] = digitsAt;
    this.count += 1;
  }

  writeInto(batch: Uint8Array): void {
    const places = this.#places;
    if (native !== null) native.writeChecksums(batch, places, this.count);
    else
      for (let at = 0; at < this.count * PLACE_CELLS; at += PLACE_CELLS) {
        const address = addressChecksumAt(batch, places[at], places[at + 1], batch, places[at], places[at + 1]);
        writeChecksum(batch, places[at + 4], messageChecksum(address, batch, places[at + 2], places[at + 3]));
      }
    this.count = 0;
  }
}

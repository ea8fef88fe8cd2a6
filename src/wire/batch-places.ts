/** Where a stored batch is. All copies of a lane have the same segments and entries, so it is at that place in each of them. */
export interface BatchPlace {
  readonly segment: number;
  readonly group: number;
  readonly index: number;
  /** The checksum of the entry. It tells the committed entry from one that a deposed leader had sent for the same index. */
  readonly checksum: number;
  /** The range of the batch within the entry. */
  readonly at: number;
  readonly length: number;
}

/*
  Places cross between nodes:

    place    segment u48 | index u48 | group u32 | checksum u32 | at u32 | length u32
*/
const PLACE_BYTES = 28;

export function encodePlaces(places: readonly BatchPlace[]): Uint8Array {
  const bytes = Buffer.alloc(places.length * PLACE_BYTES);
  let from = 0;
  for (const { segment, index, group, checksum, at, length } of places) {
    bytes.writeUIntBE(segment, from, 6);
    bytes.writeUIntBE(index, from + 6, 6);
    bytes.writeUInt32BE(group, from + 12);
    bytes.writeUInt32BE(checksum, from + 16);
    bytes.writeUInt32BE(at, from + 20);
    bytes.writeUInt32BE(length, from + 24);
    from += PLACE_BYTES;
  }
  return bytes;
}

export function decodePlaces(encoded: Uint8Array): BatchPlace[] {
  const bytes = Buffer.from(encoded.buffer, encoded.byteOffset, encoded.length);
  const places: BatchPlace[] = [];
  for (let from = 0; from + PLACE_BYTES <= bytes.length; from += PLACE_BYTES)
    places.push({
      segment: bytes.readUIntBE(from, 6),
      group: bytes.readUInt32BE(from + 12),
      index: bytes.readUIntBE(from + 6, 6),
      checksum: bytes.readUInt32BE(from + 16),
      at: bytes.readUInt32BE(from + 20),
      length: bytes.readUInt32BE(from + 24),
    });
  return places;
}

export function lengthOfBatches(places: readonly BatchPlace[]): number {
  return places.reduce((sum, { length }) => sum + length, 0);
}

/* Bytes that lie in several pieces, one behind the other. */

export function lengthOf(pieces: readonly Uint8Array[]): number {
  let length = 0;
  for (const piece of pieces) length += piece.length;
  return length;
}

export function copyPieces(pieces: readonly Uint8Array[], target: Uint8Array, targetOffset: number): void {
  let at = targetOffset;
  for (const piece of pieces) {
    target.set(piece, at);
    at += piece.length;
  }
}

/** The same bytes without a copy, in pieces of at most `bytesMax`. */
export function slicesOf(pieces: readonly Uint8Array[], bytesMax: number): Uint8Array[] {
  const slices: Uint8Array[] = [];
  for (const piece of pieces) for (let at = 0; at < piece.length; at += bytesMax) slices.push(piece.subarray(at, at + bytesMax));
  return slices;
}

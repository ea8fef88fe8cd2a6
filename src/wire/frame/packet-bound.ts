import { frameLength } from './frame.js';

/** Beside its subscription identifiers, a PUBLISH may gain a topic alias, the length of its properties and a longer Remaining Length. */
const GROWTH_BYTES = 12;

/**
 * Returns a length that none of these frames exceeds as a receiver gets it.
 * @param bytesMax the receiver's limit. The frames are not looked at if all of them together are within it.
 */
export function packetBoundOf(bytes: Uint8Array, offset: number, length: number, identifiers: Uint8Array | null, bytesMax: number): number {
  const growth = GROWTH_BYTES + (identifiers === null ? 0 : identifiers.length);
  if (length + growth <= bytesMax) return length + growth;
  let longest = 0;
  for (let at = offset; at < offset + length; at += frameLength(bytes, at)) longest = Math.max(longest, frameLength(bytes, at));
  return longest + growth;
}

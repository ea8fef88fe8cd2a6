import type { RunNote } from './verdicts.js';

/*
  On the way to another shard, a note follows the frames of its run:

    length of the origin u16 | origin | fault as UTF-8, empty if there is none
*/

export function withNote(frames: Uint8Array, { origin, fault }: RunNote): Uint8Array {
  const originAt = frames.length + 2;
  const faultAt = originAt + (origin?.length ?? 0);
  const bytes = Buffer.allocUnsafe(faultAt + (fault === null ? 0 : Buffer.byteLength(fault)));
  bytes.set(frames);
  bytes.writeUInt16BE(faultAt - originAt, frames.length);
  if (origin !== null) bytes.set(origin, originAt);
  if (fault !== null) bytes.write(fault, faultAt);
  return bytes;
}

/** The result owns its bytes. */
export function decodeNote(bytes: Uint8Array): RunNote {
  const faultAt = 2 + ((bytes[0] << 8) | bytes[1]);
  return {
    origin: faultAt === 2 ? null : new Uint8Array(bytes.subarray(2, faultAt)),
    fault: faultAt === bytes.length ? null : Buffer.from(bytes.subarray(faultAt)).toString(),
    isUnchecked: false,
  };
}

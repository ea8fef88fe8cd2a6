import type { Reading } from './rig.js';

/** The password of the sink's user. The suite looks for it in answers and logs. */
export const PASSWORD = 'sink-pass-7Qx';

/** Makes a Reading of what a driver returns, in which numbers may be text or objects. */
export function readingOf({ seq, src, note, big, val }: Readonly<Record<string, unknown>>): Reading {
  return { seq: Number(seq), src: String(src), note: String(note), big: BigInt(String(big)), val: Number(val) };
}

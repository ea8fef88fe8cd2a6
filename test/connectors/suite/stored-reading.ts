import { parse } from 'lossless-json';
import { numberOf } from '../../../src/base/exact-json.js';
import type { Reading } from './rig.js';

/** The password of the sink's user. The suite looks for it in answers and logs. */
export const PASSWORD = 'sink-pass-7Qx';

/** Makes a Reading of what a driver returns, in which numbers may be text or objects. */
export function readingOf({ seq, src, note, big, val }: Readonly<Record<string, unknown>>): Reading {
  return { seq: Number(seq), src: String(src), note: String(note), big: BigInt(String(big)), val: Number(val) };
}

/** Parses a server's answer exactly. A whole table has more values than the broker allows in a payload. */
export function parseAnswer(json: string): unknown {
  return parse(json, null, numberOf);
}

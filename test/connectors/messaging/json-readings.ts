import { parse } from 'lossless-json';
import type { Reading } from '../suite/rig.js';
import { readingOf } from '../suite/stored-reading.js';

export function readingOfMessage(json: string): Reading {
  return readingOf(parse(json, null, String) as Record<string, unknown>);
}

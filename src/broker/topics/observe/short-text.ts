import { hashOfText } from '../../../base/fnv.js';

/** Of what is remembered: keys and details may have 64 KiB each, which would be half a gigabyte in all. */
const LENGTH_MAX = 512;

/** Long keys that begin alike are told apart by their hashes. */
export function shortKey(key: string): string {
  return key.length <= LENGTH_MAX ? key : `${cut(key)} ${key.length} ${hashOfText(key)}`;
}

/** A copy: a slice would keep the whole in memory. */
export function cut(text: string): string {
  return text.length <= LENGTH_MAX ? text : `${Buffer.from(text.slice(0, LENGTH_MAX)).toString()}...`;
}

import { plainName } from '../../../base/tenant-names.js';
import { FNV_OFFSET, FNV_PRIME } from '../routes/level-hash.js';

/*
  A fleet has a filter for each device, but these filters differ only in a level or two. A shape stands for all of them:

    filter            devices/7/commands/#
    numbered shape    devices/++/commands/#     the levels with a digit vary
    loose shape       devices/++/++/#           all levels but the first vary, for devices whose names have no digit

  `++` is not a valid level of a filter. Shapes are stored (format 19), and so these rules must not change.
*/

const VARYING = '++';
const DIGIT = /\d/;
const PLUS = 0x2b;
const SLASH = 0x2f;

/** A shape is null if it would be the same as the name, or as the shape before it. */
export interface Shapes {
  readonly numbered: string | null;
  readonly loose: string | null;
}

export function isShape(name: string): boolean {
  return name.includes(VARYING);
}

/** Returns the filter that matches every topic of a shape. A filter is its own pattern. */
export function patternOf(name: string): string {
  return isShape(name) ? name.replaceAll(VARYING, '+') : name;
}

/** @param name the routing name of a filter, or a shape. */
export function shapesOf(name: string): Shapes {
  const plain = plainName(name);
  let numbered = name.slice(0, name.length - plain.length);
  let loose = numbered;
  for (const [at, level] of plain.split('/').entries()) {
    // A wildcard in the first level would not match a topic that begins with `$` (MQTT-4.7.2-1).
    const isFixed = level === '+' || level === '#' || (at === 0 && level.startsWith('$'));
    const isNumbered = !isFixed && DIGIT.test(level);
    const separator = at === 0 ? '' : '/';
    numbered += separator + (isNumbered ? VARYING : level);
    loose += separator + (isNumbered || (!isFixed && at > 0) ? VARYING : level);
  }
  return { numbered: numbered === name ? null : numbered, loose: loose === numbered ? null : loose };
}

/** Returns the one filter of the shape that matches a topic. The topic must match the shape's pattern. A filter is returned unchanged. */
export function filterOfShape(shape: string, routing: string): string {
  let filter = '';
  let copied = 0;
  let topicStart = 0;
  for (let start = 0; start < shape.length;) {
    const end = levelEnd(shape, start);
    const topicEnd = levelEnd(routing, topicStart);
    if (shape.startsWith(VARYING, start)) {
      filter += shape.slice(copied, start) + routing.slice(topicStart, topicEnd);
      copied = end;
    }
    start = end + 1;
    topicStart = topicEnd + 1;
  }
  return filter + shape.slice(copied);
}

/**
 * Hashes the filter that `filterOfShape` would return, without making it. The result is never 0. It crosses between nodes, so it must not
 * change. The shape and the topic's routing name are UTF-8.
 */
export function hashOfFit(shape: Uint8Array, routing: Uint8Array, from: number, to: number): number {
  let hash = FNV_OFFSET;
  let topicAt = from;
  for (let at = 0; at < shape.length; at += 1) {
    const byte = shape[at];
    if (byte === PLUS && at + 1 < shape.length && shape[at + 1] === PLUS) {
      for (; topicAt < to && routing[topicAt] !== SLASH; topicAt += 1) hash = Math.imul(hash ^ routing[topicAt], FNV_PRIME);
      at += 1;
      continue;
    }
    if (byte === PLUS) while (topicAt < to && routing[topicAt] !== SLASH) topicAt += 1;
    else topicAt += 1;
    hash = Math.imul(hash ^ byte, FNV_PRIME);
  }
  return hash >>> 0 || 1;
}

/** Returns what `hashOfFit` returns for the topics that match the filter. */
export function hashOfFilter(filter: string): number {
  const bytes = Buffer.from(filter);
  return hashOfFit(bytes, bytes, 0, bytes.length);
}

function levelEnd(name: string, start: number): number {
  const slash = name.indexOf('/', start);
  return slash < 0 ? name.length : slash;
}

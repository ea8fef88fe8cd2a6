import { plainName } from '../../../base/tenant-names.js';

/*
  A fleet has a filter for each device, but these filters differ only in a level or two. A shape stands for all of them:

    filter            devices/7/commands/#
    numbered shape    devices/++/commands/#     the levels with a digit vary
    loose shape       devices/++/++/#           all levels but the first vary, for devices whose names have no digit

  `++` is not a valid level of a filter. Shapes are stored (format 19), and so these rules must not change.
*/

const VARYING = '++';
const DIGIT = /\d/;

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

function levelEnd(name: string, start: number): number {
  const slash = name.indexOf('/', start);
  return slash < 0 ? name.length : slash;
}

/*
  Topic filters cut into levels, MQTT 5.0 §4.7:

    a/+/c    levels [a, +, c]
    a/#      levels [a], open: the topic may go on, or end there (§4.7.1.2)
    #        levels [+], open: every topic has at least one level

  In this form a topic matches if its levels do, and it has as many, or more and the pattern is open. A `+` in front matches no level that
  begins with `$` (§4.7.2), and so neither does `#` alone.
*/

export interface TopicPattern {
  /** At least one. */
  readonly levels: readonly string[];
  readonly isOpen: boolean;
}

export const ANY_LEVEL = '+';
const REST = '#';
const DOLLAR = '$';

/** @param filter one that is well-formed, without `$share`. */
export function parsePattern(filter: string): TopicPattern {
  const levels = filter.split('/');
  if (levels[levels.length - 1] !== REST) return { levels, isOpen: false };
  levels.pop();
  return { levels: levels.length === 0 ? [ANY_LEVEL] : levels, isOpen: true };
}

/** Whether a level of a pattern stands for a level of a topic. @param depth of the level, from 0. */
export function matchesLevel(wanted: string, level: string, depth: number): boolean {
  if (wanted !== ANY_LEVEL) return wanted === level;
  return depth > 0 || !level.startsWith(DOLLAR);
}

/** @param topic its levels. */
export function matchesTopic({ levels, isOpen }: TopicPattern, topic: readonly string[]): boolean {
  const count = levels.length;
  if (isOpen ? topic.length < count : topic.length !== count) return false;
  for (let depth = 0; depth < count; depth += 1) if (!matchesLevel(levels[depth], topic[depth], depth)) return false;
  return true;
}

/** Whether some topic matches both patterns. */
export function overlap(left: TopicPattern, right: TopicPattern): boolean {
  const [shorter, longer] = left.levels.length <= right.levels.length ? [left, right] : [right, left];
  if (shorter.levels.length < longer.levels.length && !shorter.isOpen) return false;
  return shorter.levels.every(
    (level, depth) => matchesLevel(level, longer.levels[depth], depth) || matchesLevel(longer.levels[depth], level, depth),
  );
}

/* UTF-8 has neither of these bytes, so no name that fills a placeholder can be taken for a separator or a wildcard. */
const ENCODED_SEPARATOR = 0xfe;
const ENCODED_ANY = 0xff;
const SLASH = 0x2f;

/** Encodes the levels for `matchesBytes`, with one code unit for each UTF-8 byte. */
export function encodeLevels({ levels }: TopicPattern): string {
  const encode = (level: string): string =>
    level === ANY_LEVEL ? String.fromCharCode(ENCODED_ANY) : Buffer.from(level).toString('latin1');
  return levels.map(encode).join(String.fromCharCode(ENCODED_SEPARATOR));
}

/** Like `matchesTopic`, on the UTF-8 bytes of a topic. */
export function matchesBytes(encoded: string, isOpen: boolean, topic: Uint8Array, from: number, to: number): boolean {
  let at = from;
  for (let index = 0; index < encoded.length; index += 1) {
    const wanted = encoded.charCodeAt(index);
    if (wanted === ENCODED_ANY) {
      if (index === 0 && topic[from] === DOLLAR.charCodeAt(0)) return false;
      while (at < to && topic[at] !== SLASH) at += 1;
    } else if (at < to && wanted === (topic[at] === SLASH ? ENCODED_SEPARATOR : topic[at])) at += 1;
    else return false;
  }
  return at === to || (isOpen && topic[at] === SLASH);
}

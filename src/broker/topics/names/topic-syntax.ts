import { fitsName } from '../../../base/name-length.js';
import { isRoutingName } from '../../../base/tenant-names.js';
import { hasDisallowedCodePoint } from '../../../wire/utf8.js';

/*
  Topic names and filters, MQTT 5.0 §4.7 and §4.8.2 (the same in MQTT 3.1.1, which gives `$share` no meaning; we do).

    name    a/b/c        levels between slashes, possibly empty; no wildcard
    filter  a/+/c, a/#   `+` is a whole level, `#` is the whole last level
    shared  $share/<group>/<filter>, and $queue/<filter> for $share/$queue/<filter>: a group without a name of its own, as other brokers have it

  Text that comes here was UTF-8 once, so it has no lone surrogates. U+0000 is refused, and so are other control characters,
  as §1.5.4 permits: they have no place in a name and break the terminal that prints it. What is longer than a field is refused too: it was put
  together here, and no packet has room for it. A topic name has no Unicode non-character either, since subscribers may disconnect on one.
*/

/** `ok`: an ordinary filter. `shared`: a well-formed shared one. `deep`: well-formed, with more levels than allowed. */
export type FilterCheck = 'ok' | 'shared' | 'deep' | 'malformed';

export interface SharedFilter {
  readonly group: string;
  readonly filter: string;
}

const SHARE_PREFIX = '$share/';
const QUEUE_PREFIX = '$queue/';
const SLASH = 0x2f;
const HASH = 0x23;
const PLUS = 0x2b;

export function isTopicName(text: string): boolean {
  return text.length > 0 && fitsName(text) && !text.includes('#') && !text.includes('+') && !hasDisallowedCodePoint(text);
}

/** Whether the topic name between two offsets has more levels than allowed. Most names are too short for that, and are not read. */
export function isTooDeep(bytes: Uint8Array, from: number, to: number, levelsMax: number): boolean {
  if (to - from < levelsMax) return false;
  let levels = 1;
  for (let at = from; at < to; at += 1) if (bytes[at] === SLASH) levels += 1;
  return levels > levelsMax;
}

/** A filter as it is known from here on: `$queue/...` is a shared one. */
export function fullFilter(text: string): string {
  return text.startsWith(QUEUE_PREFIX) ? SHARE_PREFIX + text : text;
}

/** @param levelsMax counted without `$share` and the group. */
export function checkFilter(given: string, levelsMax: number): FilterCheck {
  const text = fullFilter(given);
  if (!text.startsWith(SHARE_PREFIX)) {
    if (!isFilter(text, 0)) return 'malformed';
    return levelsIn(text, 0) > levelsMax ? 'deep' : 'ok';
  }
  const start = sharedFilterStart(text);
  if (start < 0 || !isFilter(text, start)) return 'malformed';
  return levelsIn(text, start) > levelsMax ? 'deep' : 'shared';
}

/** The parts of a shared filter; null if the text is an ordinary filter or a malformed one. */
export function parseShared(text: string): SharedFilter | null {
  if (!text.startsWith(SHARE_PREFIX)) return null;
  const start = sharedFilterStart(text);
  if (start < 0 || start >= text.length) return null;
  return { group: text.slice(SHARE_PREFIX.length, start - 1), filter: text.slice(start) };
}

/** The filter that topics are matched with: what is behind `$share/<group>/`, or all of it. */
export function filterToMatch(text: string): string {
  return parseShared(text)?.filter ?? text;
}

/** Where the filter begins in a text with SHARE_PREFIX; -1 if the group is empty or has a wildcard, or nothing follows it (§4.8.2). */
function sharedFilterStart(text: string): number {
  for (let i = SHARE_PREFIX.length; i < text.length; i += 1) {
    const unit = text.charCodeAt(i);
    if (unit === HASH || unit === PLUS || isControl(unit)) return -1;
    if (unit === SLASH) return i === SHARE_PREFIX.length ? -1 : i + 1;
  }
  return -1;
}

function isFilter(text: string, start: number): boolean {
  const end = text.length;
  if (start >= end || !fitsName(start === 0 ? text : text.slice(start))) return false;
  for (let i = start; i < end; i += 1) {
    const unit = text.charCodeAt(i);
    if (isControl(unit)) return false;
    if (unit !== PLUS && unit !== HASH) continue;
    const opensLevel = i === start || text.charCodeAt(i - 1) === SLASH;
    const closesLevel = i + 1 === end || (unit === PLUS && text.charCodeAt(i + 1) === SLASH);
    if (!opensLevel || !closesLevel) return false;
  }
  return true;
}

function levelsIn(text: string, start: number): number {
  let levels = 1;
  for (let i = start; i < text.length; i += 1) if (text.charCodeAt(i) === SLASH) levels += 1;
  return levels;
}

function isControl(unit: number): boolean {
  return unit < 0x20 || (unit >= 0x7f && unit < 0xa0);
}

/** Topics that only the server writes (MQTT 5 §4.7.2), except the state a bridge reports of itself. */
export function isReservedTopic(topic: string): boolean {
  if (topic.charCodeAt(0) !== 0x24) return false;
  if (topic.startsWith('$share/') || topic === '$share' || isRoutingName(topic)) return true;
  if (topic !== '$SYS' && !topic.startsWith('$SYS/')) return false;
  return !/^\$SYS\/broker\/connection\/[^/]+\/state$/.test(topic);
}

export const LATEST_PREFIX = '$latest/';

export function isLatest(filter: string): boolean {
  return filter.startsWith(LATEST_PREFIX);
}

/** Returns the filter after `$latest/`. Any other filter is returned unchanged. */
export function withoutLatest(filter: string): string {
  return isLatest(filter) ? filter.slice(LATEST_PREFIX.length) : filter;
}

/** Such a filter cannot follow `$replay/` or `$latest/`. */
export function hasSpecialPrefix(filter: string): boolean {
  return /^\$(?:replay|latest|share|queue|exclusive|delayed)(?:\/|$)/.test(filter);
}

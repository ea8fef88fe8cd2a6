import { matchesFilter } from '../base/filter-match.js';
import type { RuleInput, StoredRecord } from './ports.js';
import { mistakeAt } from './syntax/tokens.js';
import type { Source } from './syntax/tree.js';

/* What the FROM clause of a rule reads. */

const SOURCES_MAX = 100;
export const EVENT_PREFIX = '$events/';
const EVENT_TOPICS = ['client/connected', 'client/disconnected', 'client/connack', 'session/subscribed', 'session/unsubscribed'].map(
  (name) => EVENT_PREFIX + name,
);

const SPARKPLUG = 'spBv1.0';
const BIRTH_TOPIC = /^spBv1\.0\/[^/]+\/(?:NBIRTH|DBIRTH\/[^/]+)\/[^/]+$/;

/** @throws RuleMistake. */
export function inputOf(sql: string, sources: readonly Source[]): RuleInput {
  if (sources.length > SOURCES_MAX)
    throw mistakeAt(sql, sources[SOURCES_MAX].at, `a rule reads at most ${SOURCES_MAX} filters and streams`);
  const filters = new Set<string>();
  const streams = new Set<string>();
  for (const { isStream, name, at } of sources) {
    if (name === '') throw mistakeAt(sql, at, 'the name is empty');
    if (isStream) {
      streams.add(name);
      continue;
    }
    // The older spelling of $events/client/connected is $events/client_connected.
    const filter = name.startsWith(EVENT_PREFIX) ? name.replace('_', '/') : name;
    const fault = faultOf(filter);
    if (fault !== null) throw mistakeAt(sql, at, fault);
    filters.add(filter);
  }
  return { filters: [...filters], streams: [...streams] };
}

function faultOf(filter: string): string | null {
  if (/[^/][+#]|\+[^/]|#./s.test(filter)) return 'in a topic filter, + and # stand for whole levels, and # comes last';
  if (filter.includes('\0')) return 'a topic filter cannot contain NUL';
  if (/^\$(?:share|queue)\//.test(filter)) return 'a rule runs once in a cluster, so its filter needs no $share or $queue';
  if (/^\$(?:bridges|sources)\//.test(filter)) return 'select the topic or stream that the bridge or source writes to';
  if (!filter.startsWith(EVENT_PREFIX) || EVENT_TOPICS.some((topic) => matchesFilter(filter, topic))) return null;
  return `this event is not stored; the events are ${EVENT_TOPICS.join(', ')}`;
}

export function isInInput({ filters, streams }: RuleInput, { stream, topic }: StoredRecord): boolean {
  return streams.includes(stream) || (topic !== null && filters.some((filter) => matchesFilter(filter, topic)));
}

export function isBirth(topic: string | null): boolean {
  return topic !== null && BIRTH_TOPIC.test(topic);
}

/** The topic of the birth that a Sparkplug message depends on, or null for any other topic. */
export function birthTopicOf(topic: string | null): string | null {
  const birth = topic?.replace(/^([^/]+\/[^/]+\/[ND])[A-Z]+/, '$1BIRTH') ?? null;
  return isBirth(birth) ? birth : null;
}

/** Adds the births of the nodes and devices that the filters match. Sparkplug's topics are `spBv1.0/GROUP/TYPE/NODE[/DEVICE]`. */
export function withBirths({ filters, streams }: RuleInput): RuleInput {
  const births = filters.flatMap((filter) => {
    const [namespace, group, type, node, device] = filter.replace('#', '+/+/+/+/+').split('/');
    if ((namespace !== SPARKPLUG && namespace !== '+') || node === undefined || type === '+') return [];
    if (type.startsWith('N')) return [`${SPARKPLUG}/${group}/NBIRTH/${node}`];
    return device === undefined ? [] : [`${SPARKPLUG}/${group}/DBIRTH/${node}/${device}`];
  });
  return { filters: [...new Set([...filters, ...births])], streams };
}

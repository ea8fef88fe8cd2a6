import type { Settings } from './schema.js';

/* Checks the MQTT topic filters in the settings, so that a mistake is reported with its line instead of failing the start or matching nothing. */

type Finding = readonly [path: string, what: string];

/** MQTT 5.0 §4.7.1: a wildcard is a whole level, and `#` is the last level. */
export function isTopicFilter(filter: string): boolean {
  const levels = filter.split('/');
  const isValid = (level: string, index: number): boolean =>
    level === '+' || (level === '#' && index === levels.length - 1) || !/[+#\p{Cc}]/u.test(level);
  return levels.every(isValid);
}

export function faultsOfFilters(settings: Settings): Finding[] {
  return filtersIn(settings).flatMap(({ path, filter }): Finding[] => {
    const shown = JSON.stringify(filter);
    if (!isTopicFilter(filter)) return [[path, `${shown} is not a valid topic filter: + and # must be whole levels, and # the last one`]];
    const isShared = /^\$(share|queue)\//.test(filter);
    return isShared && !path.startsWith('mqtt.bridges')
      ? [[path, `${shown}: write the filter without the shared subscription prefix`]]
      : [];
  });
}

/** Valid filters that probably match other topics than their author expects. Commas in lists are reported by as-meant.ts. */
export function doubtsOfFilters(settings: Settings): Finding[] {
  return filtersIn(settings).flatMap(({ path, filter, isListed }): Finding[] => {
    if (!isTopicFilter(filter)) return [];
    const shown = JSON.stringify(filter);
    if (!isListed && filter.includes(',')) return [[path, `${shown} is one filter with a comma in it; write one table for each filter`]];
    if (filter !== filter.trim()) return [[path, `${shown} begins or ends with a space, so it only matches topics with that space`]];
    return doubtsOfStar(filter).map((doubt) => [path, doubt]);
  });
}

/** A level `*` is a wildcard in AMQP and in shells, but not in MQTT. */
export function doubtsOfStar(filter: string): string[] {
  if (!filter.split('/').includes('*')) return [];
  return [`${JSON.stringify(filter)} matches a literal *; the wildcards are + (one level) and # (the rest)`];
}

interface FoundFilter {
  readonly path: string;
  readonly filter: string;
  /** The setting is a list of filters. */
  readonly isListed: boolean;
}

function filtersIn({ streams, mqtt, connectors }: Settings): FoundFilter[] {
  const found: FoundFilter[] = [];
  for (const [index, { filters }] of streams.entries())
    for (const filter of filters) found.push({ path: `streams.${index}.filters`, filter, isListed: true });
  for (const [index, { filters }] of connectors.sinks.entries())
    for (const filter of filters) found.push({ path: `connectors.sinks.${index}.filters`, filter, isListed: true });
  for (const [index, { filter }] of mqtt.shared_groups.entries())
    found.push({ path: `mqtt.shared_groups.${index}.filter`, filter, isListed: false });
  for (const [bridge, { topics }] of mqtt.bridges.entries())
    for (const [index, { filter, local_prefix, remote_prefix }] of topics.entries())
      for (const whole of new Set([local_prefix + filter, remote_prefix + filter]))
        found.push({ path: `mqtt.bridges.${bridge}.topics.${index}.filter`, filter: whole, isListed: false });
  return found;
}

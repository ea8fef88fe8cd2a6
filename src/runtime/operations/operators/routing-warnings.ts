import type { Logger } from '../../../base/logger.js';
import type { StreamDefinition } from '../../../broker/topics/streams/definition.js';
import { hiddenFilters, type RoutedStream, routingWarnings } from '../../../settings/stream-routing.js';

/* Applies the warnings of settings/stream-routing.ts to the streams of the catalogue. The lists may have streams of all tenants. */

type Streams = readonly StreamDefinition[];

export function routedStreams(streams: Streams, tenant: string): RoutedStream[] {
  return streams
    .filter((stream) => stream.tenant === tenant)
    .map(({ name, filters, priority = 0, storage, settings }) => ({
      name,
      filters,
      priority,
      storage,
      flush: settings.flush,
      retention_time: settings.retention.timeMs,
    }));
}

export function warningsOfChange(before: Streams, after: Streams, tenant: string): string[] {
  return routingWarnings(routedStreams(before, tenant), routedStreams(after, tenant)).map(({ text }) => text);
}

/** Reports the filters that the stream hides, and those of its own that are hidden. */
export function warningsOfStream(streams: Streams, { tenant, name, filters }: StreamDefinition): string[] {
  return filters.length === 0 ? [] : hiddenFilters(routedStreams(streams, tenant), (other) => other === name).map(({ text }) => text);
}

/** Logs all hidden filters, and the topics that the settings have moved to weaker storage. */
export function logRouting(log: Logger, before: Streams, after: Streams): void {
  const tenants = new Set([...before, ...after].filter(({ filters }) => filters.length > 0).map(({ tenant }) => tenant));
  const [oldByTenant, newByTenant] = [before, after].map((streams) => Map.groupBy(streams, ({ tenant }) => tenant));
  for (const tenant of tenants) {
    const [old, now] = [oldByTenant.get(tenant) ?? [], newByTenant.get(tenant) ?? []];
    for (const text of new Set([...warningsOfChange([], now, tenant), ...warningsOfChange(old, now, tenant)]))
      log.warn('stream.routing-doubtful', text, { tenant });
  }
}

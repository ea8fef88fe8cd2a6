import type { Command } from '../../../metadata/catalogue/commands.js';
import { RECORDS_MAX } from '../../../metadata/catalogue/limits.js';
import type { StreamWish } from '../../../metadata/catalogue/resources.js';
import { priorityOf } from '../../../metadata/catalogue/stream-priority.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import { type FilteredStream, faultOfOverlap, type RoutingWarning } from '../../../settings/stream-routing.js';

/**
 * Finds an overlap of filters that the commands would add together. The proposer checks it, because the catalogue must go on applying the
 * commands of its log and of older nodes as it did.
 */
export function overlapOfCommands(reader: CatalogueReader, commands: readonly Command[]): RoutingWarning | null {
  const tenants = new Set(
    commands
      .flatMap((command) => wishOf(command) ?? [])
      .filter(hasFilters)
      .map(({ tenant }) => tenant),
  );
  for (const tenant of tenants) {
    const before = reader.list('stream', { tenant, limit: RECORDS_MAX.stream }).filter(hasFilters).map(filteredOf);
    const after = new Map(before.map((stream) => [stream.name, stream]));
    for (const command of commands) {
      const wish = wishOf(command);
      if (wish?.tenant === tenant) after.set(wish.name, filteredOf(wish));
      else if (command.kind === 'delete-stream' && command.key.tenant === tenant) after.delete(command.key.name);
    }
    const overlap = faultOfOverlap(before, [...after.values()]);
    if (overlap !== null) return overlap;
  }
  return null;
}

function wishOf(command: Command): StreamWish | null {
  return command.kind === 'create-stream' || command.kind === 'change-stream' ? command.stream : null;
}

function hasFilters({ filters }: StreamWish): boolean {
  return filters.length > 0;
}

function filteredOf(stream: StreamWish): FilteredStream {
  return { name: stream.name, filters: stream.filters, priority: priorityOf(stream) };
}

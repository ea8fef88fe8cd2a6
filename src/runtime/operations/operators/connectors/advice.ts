import type { Advice } from '../../../../admin/questions/connector-forms.js';
import { BrokerError } from '../../../../base/errors.js';
import { isEventTopic } from '../../../../base/stream-intake.js';
import { STREAM_PRIORITY_MAX } from '../../../../base/stream-priority.js';
import { DEFAULT_TENANT } from '../../../../base/tenant-names.js';
import { CATCH_ALL } from '../../../../broker/topics/streams/definition.js';
import { dottedName } from '../../../../broker/topics/streams/topic-name.js';
import type { ConnectorName, InputFindings } from '../../../../connectors/control/ports.js';
import { filterCovers, filtersOverlap } from '../../../../connectors/delivery/filters.js';
import type { StreamValue } from '../../../../metadata/catalogue/resources.js';
import { storesOrigin } from '../../../../metadata/catalogue/stream-intake.js';
import { priorityOf } from '../../../../metadata/catalogue/stream-priority.js';
import type { CatalogueReader } from '../../../../metadata/ports.js';
import { STREAM_SCHEMA } from '../../../../settings/journal-schema.js';
import { type ConnectorGround, recordsOf } from './ground.js';

/* A sink reads only what streams store. This finds the origins and events that they leave out, and the commands that add them. */

const EVENTS_STREAM = 'client-events';
const ORIGIN_FLAG = '--store-origin';
const EVENTS_FILTER = '$events/#';

/** @param name of the sink or rule, after which a suggested stream is named. It may be empty. */
export function adviceFor(reader: CatalogueReader, { tenant, name }: ConnectorName, findings: InputFindings): Advice[] {
  if (findings.mistake !== null) return [];
  const all = recordsOf(reader, 'stream', tenant);
  const read = all.filter((stream) => findings.streams.includes(stream.name) && !holdsOnlyEvents(stream));
  const advice: Advice[] = [];
  const unbound = findings.filters.filter((filter) => !filter.startsWith('$') && !all.some((stream) => takesAllOf(stream, filter)));
  // The default stream may be read only for its history.
  const isHistory = (stream: StreamValue): boolean => stream.name === CATCH_ALL && findings.filters.length > 0 && unbound.length === 0;
  const withoutOrigin = findings.usesOrigin ? read.filter((stream) => !storesOrigin(stream) && !isHistory(stream)) : [];
  // A new stream must take no topics from another one, and the command line separates its filters with commas.
  const canCreate =
    name !== '' &&
    unbound.length > 0 &&
    read.every((stream) => stream.name === CATCH_ALL) &&
    !all.some((stream) => stream.name === name) &&
    !unbound.join('').includes(',');
  if (canCreate && withoutOrigin.length > 0) {
    const command = commandLine(tenant, ['stream', 'create', name, '--filters', unbound.join(','), ORIGIN_FLAG]);
    advice.push({ text: `No stream stores who published to ${unbound.join(', ')}.`, command });
  } else advice.push(...withoutOrigin.map(originAdvice));
  if (lacksEvents(all, findings)) {
    const priority = eventsPriority(all);
    const flags = priority === 0 ? [] : [`--priority=${priority}`];
    const command = commandLine(tenant, ['stream', 'create', EVENTS_STREAM, '--filters', EVENTS_FILTER, ...flags]);
    advice.push({ text: 'No stream stores these client events yet.', command });
  }
  return advice;
}

/** Creates a stream for client events if a sink selects some that no stream stores. @returns the findings as they are afterwards. */
export async function withEventsStream<F extends InputFindings>(ground: ConnectorGround, tenant: string, findings: F): Promise<F> {
  const all = recordsOf(ground.catalogue, 'stream', tenant);
  if (!lacksEvents(all, findings)) return findings;
  const stream = STREAM_SCHEMA.parse({ name: EVENTS_STREAM, filters: [EVENTS_FILTER], priority: eventsPriority(all) });
  try {
    await ground.streams.create(stream, tenant);
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
    return { ...findings, notes: [...findings.notes, `The stream for client events was not created: ${error.message}`] };
  }
  const note = `The new stream ${EVENTS_STREAM} stores client events from now on.`;
  return { ...findings, streams: [...findings.streams, EVENTS_STREAM], notes: [...findings.notes, note] };
}

/** A line that can be pasted into a POSIX shell. */
export function commandLine(tenant: string, words: readonly string[]): string {
  const all = ['robust-ctl', ...words, ...(tenant === DEFAULT_TENANT ? [] : ['--tenant', tenant])];
  return all.map((word) => (/^[\w.:/=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)).join(' ');
}

function originAdvice({ tenant, name, origin }: StreamValue): Advice {
  const text = `The stream ${name} does not store who published.`;
  if (origin === 'settings') return { text: `${text} Set store_origin = true for it in the settings file.`, command: '' };
  return { text, command: commandLine(tenant, ['stream', 'change', name, ORIGIN_FLAG]) };
}

function takesAllOf({ name, filters }: StreamValue, filter: string): boolean {
  return filters.some((own) => filterCovers(own, filter)) || dottedName(filter) === name;
}

function holdsOnlyEvents({ filters }: StreamValue): boolean {
  return filters.length > 0 && filters.every(isEventTopic);
}

/** The stream for all events ranks below the streams that have some of them, so that it takes none of theirs. */
function eventsPriority(streams: readonly StreamValue[]): number {
  const below = streams.filter(({ filters }) => filters.some(isEventTopic)).map((stream) => priorityOf(stream) - 1);
  return Math.max(-STREAM_PRIORITY_MAX, Math.min(0, ...below));
}

function lacksEvents(streams: readonly StreamValue[], { filters }: InputFindings): boolean {
  const stored = streams.flatMap((stream) => stream.filters.filter(isEventTopic));
  return filters.filter(isEventTopic).some((filter) => !stored.some((own) => filtersOverlap(own, filter)));
}

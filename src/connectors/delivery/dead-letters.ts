import type { OutgoingRecord } from '../../broker/queues/connectors/ports.js';
import type { Header } from '../../broker/streams/records/ports.js';
import type { StoredRecord } from '../../rules/ports.js';
import type { ConnectorName } from '../control/ports.js';
import { headersOfConnector } from './outgoing.js';
import type { ConnectorSite, InputStream, SinkRecord } from './ports.js';

/* A dead letter has the key, value and headers of its record, and one more header with the reason and the record's other facts. */

export const DEAD_LETTERS_PREFIX = 'dead-letters.';
/** Its value is JSON, and part of the data format. */
export const FACTS_HEADER = 'mq:dead-letter';
const REASON_LENGTH_MAX = 1000;

type Facts = Pick<
  StoredRecord,
  'stream' | 'topicId' | 'partition' | 'offset' | 'timestampMs' | 'topic' | 'isRetained' | 'origin' | 'isEvent'
> & {
  readonly reason: string;
  readonly isTombstone: boolean;
  /** The expiry of the record, since format 22. The dead letter itself has none. */
  readonly expiresAtMs?: number;
};

export function deadLetterStreamOf(site: ConnectorSite, { tenant, name }: ConnectorName): InputStream | undefined {
  return site.streamsOf(tenant).find((stream) => stream.name === DEAD_LETTERS_PREFIX + name);
}

export function deadLetterOf(connector: string, record: StoredRecord, reason: string): OutgoingRecord {
  const { stream, topicId, partition, offset, timestampMs, topic, isRetained, origin, isEvent, value } = record;
  const facts: Facts = {
    reason: reason.slice(0, REASON_LENGTH_MAX),
    ...{ stream, topicId, partition, offset, timestampMs, topic, isRetained, origin, isEvent },
    isTombstone: value === null,
    ...(record.expiresAtMs > 0 && { expiresAtMs: record.expiresAtMs }),
  };
  const header: Header = [FACTS_HEADER, Buffer.from(JSON.stringify(facts))];
  const { key, qos, contentType, responseTopic, correlationData, userHeaders } = record;
  const ownHeaders = [...headersOfConnector(connector, record.republishers), header];
  return [
    { kind: 'log', name: DEAD_LETTERS_PREFIX + connector },
    { key, value: value ?? new Uint8Array(0), qos, expiresAtMs: 0, contentType, responseTopic, correlationData, userHeaders, ownHeaders },
  ];
}

/** @returns null if a client has written the record into the stream. */
export function openDeadLetter(letter: SinkRecord): { readonly record: StoredRecord; readonly reason: string } | null {
  const header = letter.ownHeaders.find(([name]) => name === FACTS_HEADER);
  if (header === undefined) return null;
  const { reason, isTombstone, ...facts } = JSON.parse(Buffer.from(header[1]).toString()) as Facts;
  return { reason, record: { ...letter, ...facts, value: isTombstone ? null : letter.value } };
}

import * as z from 'zod';
import { BadValue } from '../../base/values.js';
import type { OutgoingRecord } from '../../broker/queues/connectors/ports.js';
import type { NewMessage, Row, SinkType, SinkWriter } from '../ports.js';
import { bodyOfRow, convertRows } from '../rows/row.js';
import { compileTemplate, pathReader } from '../rows/template.js';
import { faultOfMessage, headersOfConnector, isRepublishersHeader, outgoingOf } from './outgoing.js';
import type { ConnectorSite } from './ports.js';

/** A record passes so many republishing sinks at most. */
const HOPS_MAX = 8;
const JSON_TYPE = Buffer.from('application/json');

interface RepublishOptions {
  readonly key?: string | undefined;
  readonly payload?: string | undefined;
}

export const REPUBLISH: Omit<SinkType<RepublishOptions>, 'open'> = {
  name: 'republish',
  schemes: ['topic', 'stream'],
  exampleUrl: 'topic:alarms/all',
  guarantee: 'Exactly once: the messages commit together with the position.',
  options: z.strictObject({
    key: z.string().optional().describe("A template for the key in a stream. The default is the record's key."),
    payload: z
      .string()
      .optional()
      .describe('A template for the payload. The default is the row as JSON, or the message itself without a rule.'),
  }),
  secretOptions: [],
  batch: { rowsMax: 1000, bytesMax: 1024 * 1024, lingerMs: 0 },
};

/** The text behind the scheme is taken as it is: it is a topic or a name, and has no escapes. Null for any other URL. */
export function destinationOfUrl(url: string): NewMessage['destination'] | null {
  const [, scheme, name] = /^(topic|stream):(.*)$/is.exec(url) ?? [];
  return scheme === undefined ? null : { kind: scheme.toLowerCase() === 'topic' ? 'topic' : 'stream', name };
}

/** @param add takes a record that is stored with the position behind its batch. @throws Error if no message could go to the destination. */
export function republisherOf(
  site: ConnectorSite,
  sink: string,
  { kind, name }: NewMessage['destination'],
  options: RepublishOptions,
  add: (record: OutgoingRecord) => void,
): SinkWriter {
  const fault = site.faultOfDestination({ kind, name: kind === 'topic' ? name.replace(/\$\{[^{}]*\}/g, 'x') : name });
  if (fault !== null) throw new Error(fault);
  const nameOf = compileTemplate(name);
  const keyOf = options.key === undefined ? ({ record }: Row) => record.key : bytesTemplate(options.key);
  const payloadOf = options.payload === undefined ? bodyOfRow : bytesTemplate(options.payload);
  const convert = (row: Row): OutgoingRecord => {
    const { republishers, expiresAtMs, value } = row.record;
    const userHeaders = row.record.userHeaders.filter((header) => !isRepublishersHeader(header));
    if (republishers.includes(sink) || republishers.length >= HOPS_MAX)
      throw new BadValue(`the message is in a loop: it has passed the sinks ${republishers.join(', ')}`);
    const contentType = options.payload !== undefined ? null : row.isPlain ? row.record.contentType : JSON_TYPE;
    const isTombstone = (row.isPlain && options.payload === undefined && value === null) || undefined;
    const message = {
      destination: { kind, name: nameOf(row) },
      key: keyOf(row),
      value: payloadOf(row),
      contentType,
      userHeaders,
      expiresAtMs,
      isTombstone,
    };
    const refusal = faultOfMessage(site, message);
    if (refusal !== null) throw new BadValue(refusal);
    return outgoingOf(message, headersOfConnector(sink, [...republishers, sink]));
  };
  return {
    takesRawPayloads: true,
    dropsExpired: kind === 'topic',
    check: async () => [],
    close: async () => {},
    write: async ({ rows }) => {
      for (const record of convertRows(rows, convert)) add(record);
      return [];
    },
  };
}

/** A template that is a single placeholder passes bytes on unchanged. */
function bytesTemplate(template: string): (row: Row) => Uint8Array {
  const textOf = compileTemplate(template);
  const path = /^\$\{([^{}]*)\}$/.exec(template)?.[1];
  const read = path === undefined ? null : pathReader(path);
  return (row) => {
    const value = read?.(row);
    return value instanceof Uint8Array ? value : Buffer.from(textOf(row));
  };
}

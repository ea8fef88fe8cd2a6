import { setTimeout as sleep } from 'node:timers/promises';
import type { EntryName, GateRefusal } from '../../base/entries.js';
import type { OutgoingRecord, SaveOutcome } from '../../broker/queues/connectors/ports.js';
import { CONNECTOR_HEADER } from '../../broker/queues/connectors/ports.js';
import type { Header, NewRecord } from '../../broker/streams/records/ports.js';
import type { Caller, GateRequest } from '../../broker/topics/gate/ports.js';
import { REPUBLISHERS_HEADER } from '../../broker/topics/messages/ports.js';
import type { ConnectorName } from '../control/ports.js';
import { type NewMessage, Unavailable } from '../ports.js';
import { answersOfAll, cursorOf, placeOfCursor } from './log-reader.js';
import type { ConnectorSite } from './ports.js';

/* The records that connectors store in this broker: republished rows, the messages of sources, and dead letters. */

const MESSAGE_BYTES_MAX = 16 * 1024 * 1024;
const NOBODY: readonly string[] = [];
/** The name of a connector is part of a stream's name. The limit of the list is far above the number of hops. */
const SINK_NAMES = /^[\w.-]{1,255}(?: [\w.-]{1,255}){0,63}$/;
const RETRY_MS = 20;
const PATIENCE_MS = 10_000;

type Load = Pick<GateRequest, 'messages' | 'bytes'>;

const REFUSALS: Readonly<Record<Exclude<SaveOutcome, 'saved'>, string>> = {
  fenced: 'another node has started the connector',
  busy: 'the destination streams do not take messages at the moment',
  'disk-full': 'the disk of the broker is full',
  'over-quota': 'the storage quota of the tenant is used up',
  'no-stream': 'a destination stream does not exist',
  unknown: 'the leader changed, so the messages may or may not have been stored',
};

export function headersOfConnector(connector: string, republishers: readonly string[] = NOBODY): Header[] {
  const headers: Header[] = [[CONNECTOR_HEADER, Buffer.from(connector)]];
  if (republishers.length > 0) headers.push([REPUBLISHERS_HEADER, Buffer.from(republishers.join(' '))]);
  return headers;
}

/**
 * A record that a binding of `amq.topic` has brought to its stream has the list among the headers of its sender. Any client can write that
 * header, and the list must fit into an MQTT property again, so other values are ignored.
 */
export function republishersOf({ ownHeaders, userHeaders }: Pick<NewRecord, 'ownHeaders' | 'userHeaders'>): readonly string[] {
  const own = ownHeaders.find(isRepublishersHeader);
  const header = own ?? userHeaders.find(isRepublishersHeader);
  if (header === undefined) return NOBODY;
  const list = Buffer.from(header[1]).toString();
  return own !== undefined || SINK_NAMES.test(list) ? list.split(' ') : NOBODY;
}

export function isRepublishersHeader([name]: Header): boolean {
  return name === REPUBLISHERS_HEADER;
}

export function faultOfMessage(site: ConnectorSite, { destination, value }: NewMessage): string | null {
  return value.length > MESSAGE_BYTES_MAX ? 'the message is larger than 16 MiB' : site.faultOfDestination(destination);
}

export function outgoingOf(
  { destination, key, value, contentType, userHeaders, expiresAtMs = 0, timestampMs, isTombstone }: NewMessage,
  ownHeaders: readonly Header[],
): OutgoingRecord {
  return [
    destination,
    {
      key,
      value,
      contentType,
      userHeaders,
      ownHeaders,
      qos: 1,
      expiresAtMs,
      responseTopic: null,
      correlationData: null,
      timestampMs,
      // MQTT has no tombstones, so the subscribers of a topic get an empty message.
      isTombstone: destination.kind === 'stream' ? isTombstone : undefined,
    },
  ];
}

/** The number and size of the messages, as rate limits count them. */
export function loadOf(messages: readonly NewMessage[]): Load {
  let bytes = 0;
  for (const { key, value, userHeaders } of messages) {
    bytes += (key?.length ?? 0) + value.length;
    for (const [name, content] of userHeaders) bytes += name.length + content.length;
  }
  return { messages: messages.length, bytes };
}

/** Asks the gate whether a source may store the messages now. */
export async function passGate(site: ConnectorSite, entry: EntryName, caller: Caller, load: Load): Promise<GateRefusal | null> {
  return (await site.ask('admit', { entry, caller, direction: 'in', ...load })).refusal;
}

/** Creates the streams that the records need, and repeats `store` while the broker is only busy. */
export async function storeRecords(
  site: ConnectorSite,
  { tenant, name: connector }: ConnectorName,
  records: readonly OutgoingRecord[],
  store: () => Promise<SaveOutcome>,
): Promise<void> {
  for (const name of new Set(records.flatMap(([destination]) => (destination.kind === 'topic' ? [] : [destination.name])))) {
    if (!site.streamsOf(tenant).some((stream) => stream.name === name)) await createStream(site, tenant, name, connector);
  }
  const endMs = performance.now() + PATIENCE_MS;
  for (let outcome = await store(), pauseMs = RETRY_MS; outcome !== 'saved'; outcome = await store(), pauseMs += RETRY_MS) {
    if ((outcome !== 'busy' && outcome !== 'no-stream') || performance.now() > endMs) throw new Unavailable(REFUSALS[outcome]);
    await sleep(pauseMs);
  }
}

/** Waits until the stream's leader knows it, because a leader drops records for a stream that it takes to be deleted. */
async function createStream(site: ConnectorSite, tenant: string, name: string, connector: string): Promise<void> {
  const { fault } = await site.ask('createStream', { tenant, name, partitions: 1, by: `connector ${connector}` });
  if (fault !== null) throw new Error(`the stream "${name}" cannot be created: ${fault}`);
  await answersOfAll(async () => {
    const stream = site.streamsOf(tenant).find((one) => one.name === name);
    return stream === undefined ? [null] : await site.ask('measure', { tenant, places: [placeOfCursor(cursorOf(stream, 0, 0))] });
  });
}

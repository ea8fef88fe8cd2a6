import { partitionOfKey } from '../../../base/murmur2.js';
import { sessionKey } from '../../../base/tenant-names.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import { homeOf } from '../../core/leadership/ports.js';
import type { RequestKind } from '../../core/peers/ports.js';
import type { ShardContext } from '../../topics/context.js';
import { HEADER } from '../../topics/messages/header-names.js';
import type { StreamResolver } from '../../topics/streams/stream-resolver.js';
import type { Place } from '../records/open-batches.js';
import type { NewRecord } from '../records/ports.js';
import type { ShardRecords } from '../records/shard-records.js';

/** Events are dropped while a shard has this many bytes of them on their way to the disk. No client waits for an event. */
const UNSTORED_BYTES_MAX = 8 * 2 ** 20;
const NO_TOPICS = { own: null, hasOthers: false } as const;
const EVENT_FIELDS: Omit<NewRecord, 'key' | 'value'> = {
  qos: 1,
  expiresAtMs: 0,
  contentType: null,
  responseTopic: null,
  correlationData: null,
  userHeaders: [],
  ownHeaders: [[HEADER.event, new Uint8Array(0)]],
};

/** It crosses between nodes. */
type ClientEvent = readonly [tenant: string, topic: string, clientId: string, json: string];
type Outcome = 'stored' | 'failed' | 'no-stream';

const STORE_EVENT: RequestKind<ClientEvent, Outcome> = { name: 'store-client-event', whenLeadEnds: 'stay-open', failsWhenDown: true };

export interface EventParts {
  readonly context: ShardContext;
  readonly resolver: StreamResolver;
  readonly records: Pick<ShardRecords, 'appendAt'>;
  readonly nodeName: string;
}

/**
 * Stores client events, with the client identifier as their key. Two connections of a client can be on different shards, whose appends
 * could overtake each other. So events pass through the home of the session: it receives the old connection's last event before it
 * learns that the session is free, and only then admits the new connection.
 */
export class StoredEvents {
  readonly #parts: EventParts;
  #unstoredBytes = 0;

  constructor(parts: EventParts) {
    this.#parts = parts;
    parts.context.peers.serve(STORE_EVENT, (event, call) => this.#append(event, (outcome) => call.answer(outcome)));
  }

  store(tenant: string, topic: string, clientId: string, fields: object): void {
    const { context, resolver, nodeName } = this.#parts;
    if (resolver.boundTo(tenant, topic) === null) return;
    if (this.#unstoredBytes >= UNSTORED_BYTES_MAX) {
      context.counts[DROP.eventNotStored] += 1;
      return;
    }
    const json = JSON.stringify({ ...fields, timestamp: context.nowMs, node: nodeName });
    const event: ClientEvent = [tenant, topic, clientId, json];
    const size = Buffer.byteLength(clientId) + Buffer.byteLength(json);
    this.#unstoredBytes += size;
    const done = (outcome: Outcome | null): void => {
      this.#unstoredBytes -= size;
      context.counts[outcome === 'stored' ? COUNT.eventsStored : DROP.eventNotStored] += 1;
    };
    const home = homeOf(context.journal, sessionKey(tenant, clientId));
    if (!context.peers.isReachable(home)) this.#append(event, done);
    // The home may not have heard of a new stream yet.
    else context.peers.ask(STORE_EVENT, home, event, (outcome) => (outcome === 'no-stream' ? this.#append(event, done) : done(outcome)));
  }

  #append([tenant, topic, clientId, json]: ClientEvent, done: (outcome: Outcome) => void): void {
    const { resolver, records } = this.#parts;
    const stream = resolver.boundTo(tenant, topic);
    if (stream === null) {
      done('no-stream');
      return;
    }
    const key = Buffer.from(clientId);
    const value = Buffer.from(json);
    const target = { ...resolver.partitionOf(stream, partitionOfKey(key, stream.partitions)), key };
    const place: Place = { tenant, kind: 'log', target, topics: NO_TOPICS, topic: Buffer.from(topic) };
    records.appendAt(place, { ...EVENT_FIELDS, key, value }, (outcome) => done(outcome === 'stored' ? 'stored' : 'failed'));
  }
}

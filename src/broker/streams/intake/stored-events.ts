import { partitionOfKey } from '../../../base/murmur2.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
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

export interface EventParts {
  readonly context: ShardContext;
  readonly resolver: StreamResolver;
  readonly records: Pick<ShardRecords, 'appendAt'>;
  readonly nodeName: string;
}

/** Stores client events. Their key is the client identifier, so that the events of one connection stay in order. */
export class StoredEvents {
  readonly #parts: EventParts;
  #unstoredBytes = 0;

  constructor(parts: EventParts) {
    this.#parts = parts;
  }

  store(tenant: string, topic: string, clientId: string, fields: object): void {
    const { context, resolver, records, nodeName } = this.#parts;
    const stream = resolver.boundTo(tenant, topic);
    if (stream === null) return;
    if (this.#unstoredBytes >= UNSTORED_BYTES_MAX) {
      context.counts[DROP.eventNotStored] += 1;
      return;
    }
    const key = Buffer.from(clientId);
    const value = Buffer.from(JSON.stringify({ ...fields, timestamp: context.nowMs, node: nodeName }));
    const target = { ...resolver.partitionOf(stream, partitionOfKey(key, stream.partitions)), key };
    const place: Place = { tenant, kind: 'log', target, topics: NO_TOPICS, topic: Buffer.from(topic) };
    const size = key.length + value.length;
    this.#unstoredBytes += size;
    records.appendAt(place, { ...EVENT_FIELDS, key, value }, (outcome) => {
      this.#unstoredBytes -= size;
      context.counts[outcome === 'stored' ? COUNT.eventsStored : DROP.eventNotStored] += 1;
    });
  }
}

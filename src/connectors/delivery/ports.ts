import type { Logger } from '../../base/logger.js';
import type { ConnectorRequests } from '../../broker/queues/connectors/ports.js';
import type { Header } from '../../broker/streams/records/ports.js';
import type { RecordBatch } from '../../journal/ports.js';
import type { RuleSchemas, StoredRecord } from '../../rules/ports.js';
import type { NewMessage } from '../ports.js';

/* What the runtime gives to the connectors of a thread. */

/** Asks the broker. It rejects with `Unavailable` if the shard that carries the request has died. */
export type AskBroker = <K extends keyof ConnectorRequests>(
  kind: K,
  request: Parameters<ConnectorRequests[K]>[0],
) => Promise<ReturnType<ConnectorRequests[K]>>;

export interface InputStream {
  readonly id: number;
  readonly name: string;
  readonly topicId: string;
  readonly partitions: number;
  /** The MQTT topics whose messages it holds. */
  readonly filters: readonly string[];
  /** The topic of records that name none of those. */
  readonly ownTopic: string | null;
  /** It has the topics that no other stream takes. */
  readonly isCatchAll: boolean;
  /** It has dead letters or diverted messages. Only a sink that names it reads it. */
  readonly isAuxiliary: boolean;
  readonly isInMemory: boolean;
  readonly storesOrigin: boolean;
}

export interface SinkRecord extends StoredRecord {
  /** The reserved headers, if the broker wrote the record. */
  readonly ownHeaders: readonly Header[];
}

/** Reads the record that a batch is positioned at. */
export type RecordDecoder = (batch: RecordBatch) => SinkRecord;

export interface ConnectorSite {
  readonly ask: AskBroker;
  readonly log: Logger;
  readonly clusterId: string;
  readonly revision: number;
  readonly holdBytesMax: number;
  /** The setting `connectors.allow`. */
  readonly allowed: readonly string[];
  /** It is the same list until a stream changes. */
  streamsOf(tenant: string): readonly InputStream[];
  schemasOf(tenant: string): RuleSchemas;
  /** The decoder for the records of one batch. */
  decoderOf(stream: InputStream, partition: number, batch: Uint8Array): RecordDecoder;
  isFilter(text: string): boolean;
  /** Why no message can go there, or null. */
  faultOfDestination(destination: NewMessage['destination']): string | null;
}

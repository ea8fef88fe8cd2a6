import type { Identity } from '../../../auth/ports.js';
import type { NamedAction } from '../../../base/access-actions.js';
import type { Offset } from '../../../journal/ports.js';
import type { StreamPosition, UsedStream } from '../../topics/clients/ports.js';
import type { Header, NewRecord, ReadRecord, SharedFields } from '../../topics/messages/ports.js';

/*
  Streams and MQTT topics, for protocols that handle single messages instead of whole batches. Everything works from any shard of any node.
  Call it within a turn. Callbacks come within a turn, possibly within the call.
*/

export type { Header, NewRecord, ReadRecord, SharedFields };

/** MQTT subscribers get the records of a `stream` as they get those of Kafka producers, and nothing of a `log`. Outboxes store it. */
export interface Destination {
  readonly kind: 'stream' | 'log' | 'topic';
  readonly name: string;
  /** The message has not passed `amq.topic`, so the queues that are bound to its topic are still to get it (format 22). */
  readonly feedsQueues?: true | undefined;
}

/** `failed`: the record was not stored, or may not have been. `invalid`: the stream's schema refuses it. A diverted one is `stored`. */
export type AppendOutcome = 'stored' | 'no-stream' | 'failed' | 'invalid';

/** `last` is the beginning of the last batch. An offset or a time outside the log means its nearer end. */
export type ReadStart = 'first' | 'last' | 'next' | { readonly offset: Offset } | { readonly timeMs: number };

export interface ReaderEvents {
  /** The starting offsets are fixed. */
  onStarted(): void;
  /** `next` may have a record again. It never comes within a call of the reader. */
  onReadable(): void;
  /** Every 100 ms. */
  onTick(): void;
  /** The stream was deleted, and the reader is closed. */
  onDeleted(): void;
}

/** Reads committed records, in order within each partition. It outlives changes of leaders without skipping or repeating a record. */
export interface RecordReader {
  readonly stream: UsedStream;
  /** The offset of the next record in each partition. */
  positions(): readonly StreamPosition[];
  /** @returns null if no record is at hand. More are then fetched. */
  next(): ReadRecord | null;
  /** Finds the present end of the stream. `done` gets a function that says whether `next` has returned everything before that end. */
  markEnd(done: (isReached: () => boolean) => void): void;
  close(): void;
}

/** What the rules about streams and MQTT topics allow one identity. The answers follow the current rules. */
export interface Grants {
  may(action: NamedAction, stream: string): boolean;
  /** Whether the identity is a superuser, or has a rule that allows the action regardless of the name's owner. */
  overrulesOwner(action: NamedAction, name: string): boolean;
  mayPublish(topic: string, qos: 0 | 1): boolean;
  /** Whether its messages may enter the stream of the topic without being routed to that stream. */
  mayStore(topic: string): boolean;
  /** Whether it may receive everything that the filter matches. */
  maySubscribe(filter: string): boolean;
  mayReceive(topic: string): boolean;
  /** Audits a refusal. */
  noteRefused(what: 'publish' | 'subscribe' | 'resource', name: string): void;
}

export interface Records {
  /** Whether Kafka allows the name for a topic. */
  isStreamName(name: string): boolean;
  /** Whether MQTT allows the name, and gives it no special meaning. */
  isPlainTopic(name: string): boolean;
  /** Whether the topic may have an MQTT subscriber, or has a stream of its own. Null while another node is being asked. */
  isHeard(tenant: string, topic: string): boolean | null;
  /** Waits for the result after `isHeard` has returned null. */
  findHeard(tenant: string, topic: string, done: (isHeard: boolean) => void): void;
  /** The name of the stream that stores the topic. */
  streamOfTopic(tenant: string, topic: string): string | null;
  /** Marks the destination of a message that has not passed `amq.topic`. A `log` has no subscribers, and stays as it is. */
  withQueues(destination: Destination): Destination;
  grantsOf(identity: Identity): Grants;
  /**
   * Copies the record. Those of one partition keep their order, and leave as one batch with `flush` or at the end of the turn. They wait
   * for a new leader and for disk space, so the caller limits how many are unanswered.
   */
  append(tenant: string, destination: Destination, record: NewRecord, done: (outcome: AppendOutcome) => void, publisher?: Identity): void;
  flush(): void;
  /** `done` gets the number of offsets that the stream has now. */
  count(tenant: string, stream: string, done: (records: number) => void): void;
  /** @param partition null for all partitions, also those that are added later. @returns null if the stream does not exist. */
  read(tenant: string, stream: string, partition: number | null, start: ReadStart, events: ReaderEvents): RecordReader | null;
  /** Runs work in a later turn. */
  later(run: () => void): void;
}

import type { Offset } from '../../../journal/ports.js';
import type { RecordOrigin } from '../../../rules/ports.js';

export type Header = readonly [name: string, value: Uint8Array];

/** The properties of a message that all protocols understand. header-names.ts says how they are stored. */
export interface SharedFields {
  readonly qos: 0 | 1 | 2;
  /** Milliseconds since the epoch; 0: never. */
  readonly expiresAtMs: number;
  readonly contentType: Uint8Array | null;
  readonly responseTopic: Uint8Array | null;
  readonly correlationData: Uint8Array | null;
  /** They may have any names. A reserved name has no effect here. */
  readonly userHeaders: readonly Header[];
}

/** A record to append. Relays store it with msgpackr, so its shape is part of the data format. */
export interface NewRecord extends SharedFields {
  /** Chooses the partition of a stream. The record of a topic gets the key that its stream prescribes instead. */
  readonly key: Uint8Array | null;
  readonly value: Uint8Array;
  /** The protocol's own headers. Their names have its reserved prefix, such as `amqp:`. */
  readonly ownHeaders: readonly Header[];
  /** The time that it had in another system (format 22). Retention counts from its arrival all the same. */
  readonly timestampMs?: number | undefined;
  /** It is stored without its empty value, and so deletes its key (format 22). */
  readonly isTombstone?: true | undefined;
}

/** Takes the headers of one record as ranges of bytes. */
export interface HeaderSink {
  /** Adds one of the protocol's own headers, whose name has its reserved prefix. */
  addOwn(name: Uint8Array, value: Uint8Array, valueAt: number, valueLength: number): void;
  addUser(bytes: Uint8Array, nameAt: number, nameLength: number, valueAt: number, valueLength: number): void;
}

/** A record to append that still lies in the protocol's buffers. It has QoS 1 and none of the other shared fields but user headers. */
export interface RecordView {
  readonly key: Uint8Array | null;
  readonly keyAt: number;
  readonly keyLength: number;
  readonly value: Uint8Array;
  readonly valueAt: number;
  readonly valueLength: number;
  writeHeaders(sink: HeaderSink): void;
}

/** A stored record. Its bytes are valid until the reader is used again. */
export interface ReadRecord extends SharedFields {
  readonly partition: number;
  readonly offset: Offset;
  readonly timestampMs: number;
  /** The MQTT topic that the record names, if its stream holds that topic. */
  readonly topic: string | null;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  /** The reserved headers without a field here. Empty unless the broker wrote the batch, so a Kafka producer cannot forge them. */
  readonly ownHeaders: readonly Header[];
  readonly isRetained: boolean;
  /** Null unless the broker has stored who published the record. */
  readonly origin: RecordOrigin | null;
  /** The broker wrote the record about a client. No other record has a topic below `$events/`. */
  readonly isEvent: boolean;
}

/** A message that was published to an MQTT topic. Its bytes are valid during the call that brings it. */
export interface TopicMessage extends SharedFields {
  readonly tenant: string;
  readonly topic: string;
  readonly payload: Uint8Array;
}

/** The names of the sinks that have republished a record, separated by spaces. */
export const REPUBLISHERS_HEADER = 'mq:republishers';
/** Only the broker may write this header. */
export const ORIGIN_HEADER = 'mq:origin';
/** It stands before the name of a sender's header that is taken or reserved. */
export const USER_PREFIX = 'mq:user:';

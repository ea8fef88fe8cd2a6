import type { Fields, Value } from '../base/values.js';

/* Rules turn stored records into rows. A rule gives the same rows whenever it meets the same record. */

/** Who published a record, as the broker knew the client. A field is empty if it is unknown. */
export interface RecordOrigin {
  readonly clientId: string;
  readonly userName: string;
  readonly address: string;
}

/** A committed record of a stream. It owns its bytes. */
export interface StoredRecord {
  readonly stream: string;
  /** The identity of the stream. A later stream with the same name has another one. */
  readonly topicId: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestampMs: number;
  /** Its MQTT topic; null if it has none. */
  readonly topic: string | null;
  readonly key: Uint8Array | null;
  /** Null for a tombstone. */
  readonly value: Uint8Array | null;
  readonly qos: 0 | 1 | 2;
  readonly isRetained: boolean;
  /** Milliseconds since the epoch; 0: never. */
  readonly expiresAtMs: number;
  readonly contentType: Uint8Array | null;
  readonly responseTopic: Uint8Array | null;
  readonly correlationData: Uint8Array | null;
  /** The headers that the publisher chose. */
  readonly userHeaders: readonly (readonly [name: string, value: Uint8Array])[];
  /** Null unless the stream stores origins. No client can forge it. */
  readonly origin: RecordOrigin | null;
  /** The broker wrote it about a client: its topic begins with `$events/`, and its value is JSON with the event's fields. */
  readonly isEvent: boolean;
  /** The names of the sinks that have republished it. */
  readonly republishers: readonly string[];
}

/** Small texts that a decoder must remember, such as Sparkplug's births. A sink stores them with its position. */
export interface DecoderMemory {
  get(key: string): string | undefined;
  /** @param text null deletes the key. @throws BadValue if the memory is full. */
  set(key: string, text: string | null): void;
}

/** The schemas of one tenant. A function throws BadValue for a bad message. Any other error, such as a missing subject, makes a sink wait. */
export interface RuleSchemas {
  /** @param writtenAtMs selects the Avro version for bytes without a prefix; the default is the latest one. */
  decode(subject: string, bytes: Uint8Array, messageName: string | null, writtenAtMs?: number): Value;
  encode(subject: string, value: Value, messageName: string | null): Uint8Array;
  /** Decodes a record by the schema that is bound to its stream, or that its Confluent prefix names. Undefined if there is none. */
  decodeRecord(record: StoredRecord): Value;
  /** Names and types of aliases come from the births, which it notes in `memory`. */
  decodeSparkplug(topic: string | null, bytes: Uint8Array, memory: DecoderMemory): Value;
  encodeSparkplug(value: Value): Uint8Array;
}

export interface RuleEnvironment {
  readonly schemas: RuleSchemas;
  readonly memory: DecoderMemory;
}

/** A record is read if its topic matches one of the filters, or if it is in one of the streams. */
export interface RuleInput {
  readonly filters: readonly string[];
  readonly streams: readonly string[];
}

export interface CompiledRule {
  /** What the caller must give to `run`. That includes the births if the rule decodes Sparkplug's data. */
  readonly input: RuleInput;
  /** Whether it selects who published. */
  readonly usesOrigin: boolean;
  /** Names that it passes to functions although no message has them. Most lack `payload.`. */
  readonly unknownNames: readonly string[];
  /** It decodes Sparkplug, so its memory must have the births before its first record. */
  readonly needsBirths: boolean;
  /** @returns no rows if the record is not selected. @throws BadValue. */
  run(record: StoredRecord, environment: RuleEnvironment): readonly Fields[];
}

/** A mistake in the text of a rule. Lines and columns count from 1, and the message names them too. */
export class RuleMistake extends Error {
  readonly line: number;
  readonly column: number;

  constructor(what: string, line: number, column: number) {
    super(`line ${line}, column ${column}: ${what}`);
    this.line = line;
    this.column = column;
  }
}

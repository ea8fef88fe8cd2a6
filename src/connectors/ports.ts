import type { ZodType } from 'zod';
import type { Fields } from '../base/values.js';
import type { StoredRecord } from '../rules/ports.js';

/*
  What a type of sink or source implements. It only speaks to its server: reading, retries, positions, dead letters, deadlines and the
  removal of secrets from messages are the same for all types (delivery/).
*/

/** One result of a rule, or one message of a sink without a rule. rows/row.ts has the functions that read it. */
export interface Row {
  readonly record: StoredRecord;
  /** Its place among the rows of its record. */
  readonly index: number;
  /** The sink has no rule. Then the fields are those of the payload, or none if the writer `takesRawPayloads`. */
  readonly isPlain: boolean;
  readonly fields: Fields;
  /** The writer sets it when it converts a row that carries no reading: the columns for readings, all of which stay empty. */
  emptyColumns?: readonly string[];
}

/** How far a sink is, as its target stores it under `Target.positionKey`. */
export interface TargetPosition {
  /** A safe integer from 1. */
  readonly version: number;
  /** ASCII, up to 1 MiB. */
  readonly text: string;
}

export interface Batch {
  /** Letters, digits and hyphens. A batch that is sent again, even after a crash, has the same name and rows. Names sort by time. */
  readonly name: string;
  /** An earlier attempt may have sent this batch. */
  readonly isRepeat?: boolean;
  /** At least one. Of two rows with the same key, the later one must win. */
  readonly rows: readonly Row[];
  /** The version that the target must have, or 0 for none. If it has another, the writer writes nothing and throws `Unavailable`. */
  readonly expectedVersion: number;
  /** It commits together with the rows. */
  readonly position: TargetPosition;
}

export interface Refusal {
  /** An index of `Batch.rows`. */
  readonly row: number;
  readonly reason: string;
}

/** The server is down or busy. Errors of sockets and name resolution count as this too. Any other error means a wrong setup. */
export class Unavailable extends Error {
  /** The pause that the server asked for. */
  retryAfterMs = 0;
}

/**
 * The batch was not written because of the content of some rows, and the writer is still usable. The other rows come again in a new
 * batch. If `refusals` is empty, the batch is halved until the records are found.
 */
export class Refused extends Error {
  readonly refusals: readonly Refusal[];

  constructor(reason: string, refusals: readonly Refusal[] = []) {
    super(reason);
    this.refusals = refusals;
  }
}

export interface Connection {
  /** Tests login, rights and the table or its like, without writing a row or taking a message. @returns sentences that the user should know. */
  check(): Promise<readonly string[]>;
  /** Drops the connection at once, even while a call is pending. It may be called twice. */
  close(): Promise<void>;
}

/** Names what a row overwrites in its target, or returns null if it overwrites nothing. It may throw BadValue. */
export type KeyReader = (row: Row) => string | null;

/** A column of a row, or a tag, value or time of a point. */
export interface MappedCell {
  readonly column: string;
  /** `record` is a fact of the record, such as its topic or time. */
  readonly source: 'field' | 'record' | 'default' | 'none';
  /** The dotted path of the field. It is empty for other sources. */
  readonly field: string;
  /** The converted value as readable text, or null if the sink sends none. */
  readonly value: string | null;
}

export interface MappedRow {
  readonly cells: readonly MappedCell[];
  /** Why the writer would refuse the row. */
  readonly fault: string | null;
}

/** Explains what a writer makes of rows. It needs no connection. */
export interface RowMapping {
  /** Warnings by column. Each applies unless messages are seen to fill its column. */
  readonly cautions: ReadonlyMap<string, string>;
  map(row: Row): MappedRow;
}

/** Calls come one at a time. After any error but `Refused` the writer is closed, and a new one is opened later. */
export interface SinkWriter extends Connection {
  /** Without a rule it passes payloads on as they are, so they need not be JSON. */
  readonly takesRawPayloads?: boolean;
  /** The target delivers messages instead of keeping a history, so a record whose expiry has passed is left out, and counted. */
  readonly dropsExpired?: boolean;
  /** Only for targets that overwrite by key. A retried dead letter is then followed by the newer rows of its key. */
  readonly readKeys?: (() => Promise<KeyReader>) | undefined;
  /** Only for targets with columns or points. It writes nothing, and gives null if the options choose a format without columns. */
  readMapping?(): Promise<RowMapping | null>;
  /** Only for targets that store the position. It is called before the first write, and creates the place of positions if necessary. */
  readPosition?(): Promise<TargetPosition | null>;
  /** Resolves when the rows are durable. @returns the rows that were left out while the others were written; none if it stores positions. */
  write(batch: Batch): Promise<readonly Refusal[]>;
}

/** Decides where a connector may connect. */
export interface Reach {
  /** It belongs to a tenant. It must use nothing of the node: no files, Unix sockets, environment or ambient credentials. */
  readonly isRestricted: boolean;
  /** Call it before every connect, also for hosts that a server names, and connect to the address that it returns. It rejects a forbidden one. */
  resolve(host: string, port: number): Promise<string>;
  /** @returns the real path of a folder that the connector may write to. It rejects a forbidden one. */
  folder(path: string): Promise<string>;
}

export interface Target<Options> {
  readonly tenant: string;
  readonly name: string;
  /** It has no password. */
  readonly url: URL;
  /** Decoded, and empty if there is none. */
  readonly user: string;
  readonly password: string;
  /** With the values of secrets. */
  readonly options: Options;
  /** ASCII, at most 100 characters, and never that of another connector. */
  readonly positionKey: string;
  readonly reach: Reach;
}

interface ConnectorType<Options> {
  /** As `postgresql`. */
  readonly name: string;
  /** URL schemes without the colon. */
  readonly schemes: readonly string[];
  readonly exampleUrl: string;
  /** One sentence. */
  readonly guarantee: string;
  /** An object schema that reads texts under snake_case names, refuses unknown ones, and describes each. */
  readonly options: ZodType<Options>;
  /** The options whose values are stored as secrets. `header.*` stands for all names with that prefix. */
  readonly secretOptions: readonly string[];
}

export interface BatchLimits {
  readonly rowsMax: number;
  /** Of the records. A single record may exceed it. */
  readonly bytesMax: number;
  /** How long a batch that is not full waits for more. */
  readonly lingerMs: number;
}

export interface SinkType<Options = unknown> extends ConnectorType<Options> {
  /** The defaults. */
  readonly batch: BatchLimits;
  /** Loads the client library, and connects. It leaves nothing open if it rejects. */
  open(target: Target<Options>): Promise<SinkWriter>;
}

/** A message for a topic or stream of this broker. */
export interface NewMessage {
  readonly destination: { readonly kind: 'topic' | 'stream'; readonly name: string };
  readonly key: Uint8Array | null;
  readonly value: Uint8Array;
  readonly contentType: Uint8Array | null;
  readonly userHeaders: StoredRecord['userHeaders'];
  readonly expiresAtMs?: number;
  /** The time that it had in another system. */
  readonly timestampMs?: number | undefined;
  /** In a stream it has no value, and so deletes its key. */
  readonly isTombstone?: true | undefined;
}

/** Where a source puts its messages. One that the broker cannot take, for example for its topic name, becomes a dead letter. */
export interface SourceInlet {
  /** What the last `store` gave, or null. */
  readonly position: string | null;
  /** Resolves when messages and position are flushed, in one commit. One call at a time, with about 1 MiB at most. */
  store(messages: readonly NewMessage[], position: string | null): Promise<void>;
  /** Reports the messages that wait at the other side. */
  noteLag(messages: number): void;
  /** Reports messages that the other side deleted before they were read. */
  noteGap(messages: number, sentence: string): void;
}

export interface SourceReader extends Connection {
  /** Runs until `close`. After an error the reader is closed, and a new one is opened later. */
  run(inlet: SourceInlet): Promise<void>;
}

export interface SourceType<Options = unknown> extends ConnectorType<Options> {
  open(target: Target<Options>): Promise<SourceReader>;
}

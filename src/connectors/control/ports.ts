import type { GateRefusal } from '../../base/entries.js';
import type { JoinedValues } from '../../base/joined-values.js';
import type { MappedCell, NewMessage } from '../ports.js';

/* Connectors as operators define and see them. Everything here is plain data. */

/** The `type` of a connector's record in the catalogue. Sinks and sources of a tenant share one set of names. */
export type ConnectorKind = 'sink' | 'source';

export interface ConnectorName {
  readonly tenant: string;
  readonly name: string;
}

/** The `settings` of that record, as JSON. It is part of the data format. A connector is paused while its record is not enabled. */
export interface ConnectorDefinition {
  /** A UUID from its creation. Its positions are stored under it. */
  readonly id: string;
  /** Without a password. `topic:TEMPLATE` and `stream:NAME` republish. If the whole URL is a secret, this is its scheme, host and port. */
  readonly url: string;
  /** The options of its type, and those of delivery/delivery-options.ts. */
  readonly options: Readonly<Record<string, string>>;
  /** Names of secrets, by what they stand for: `password`, `url` or a secret option. */
  readonly secrets: Readonly<Record<string, string>>;
  /** An operator of one tenant has defined it. Connectors of other tenants than the default one are always restricted. */
  readonly isRestricted: boolean;
  readonly origin: 'command' | 'settings';
  /** A sink reads by filters and streams, or by SQL, or by the name of a rule in the catalogue. What it does not use is empty. */
  readonly filters: readonly string[];
  readonly streams: readonly string[];
  readonly sql: string;
  readonly rule: string;
  /** A sink begins with what is stored from this time on. 0 is the oldest record. */
  readonly fromMs: number;
  /** It leaves out records from this time on. Null: it never ends. */
  readonly untilMs: number | null;
  /** Raising this number makes a sink begin again at `fromMs`, and a source forget its position. */
  readonly resets: number;
  /** Dead letters before this offset are to be tried again. It only rises. */
  readonly retryBelow: number;
  /** Dead letters before this offset are given up. It only rises. */
  readonly discardBelow: number;
  /** Dead letters before this offset are retried even if they could overwrite newer values. */
  readonly forceBelow?: number | undefined;
  /** Raising this number makes a sink give up the record at which it is stuck. */
  readonly skips?: number | undefined;
  /** A restore has paused it, and no operator has paused or resumed it since. `robust-ctl node resume` resumes it. */
  readonly isPausedByRestore?: boolean | undefined;
  /** Why an upgrade has paused it: how its rows can differ from those before. It is removed when an operator resumes the sink. */
  readonly pausedByUpgrade?: string | undefined;
}

/** A connector with everything that its definition refers to. */
export interface ConnectorPlan extends ConnectorName {
  readonly kind: ConnectorKind;
  readonly isEnabled: boolean;
  /** Its `sql` is filled in from the rule that it names. */
  readonly definition: ConnectorDefinition;
  /** The values of `definition.secrets`, under the same keys. */
  readonly secretValues: Readonly<Record<string, string>>;
  /** Why it cannot run, for example because a secret is missing. Null if it can. */
  readonly fault: string | null;
}

/** `unavailable` and `misconfigured` connectors try again without end. A `finished` sink has passed `untilMs`. */
export type ConnectorState = 'starting' | 'running' | 'unavailable' | 'misconfigured' | 'paused' | 'finished';

/** Totals since the connector was created. They survive restarts. */
export interface ConnectorCounts {
  readonly records: number;
  readonly rows: number;
  readonly deadLetters: number;
  /** Records that retention deleted before they were read. */
  readonly missed: number;
  /** Records that were not passed on, because their expiry had passed. Absent if there were none. */
  readonly expired?: number | undefined;
}

export interface SinkPartition {
  readonly stream: string;
  readonly partition: number;
  /** The sink began here. */
  readonly first: number;
  /** It has read the records from here on with its current filters, rule and end. Nodes before 0.12 do not report it. */
  readonly unchangedFrom?: number | undefined;
  /** The sink is done with the records before this offset. */
  readonly next: number;
  readonly end: number;
}

export interface TimedSentence {
  readonly text: string;
  readonly atMs: number;
}

/** The number of written rows that carried no reading, and a sentence about the last of them. */
export interface MissingReadings extends TimedSentence {
  readonly rows: number;
}

export interface ConnectorReport extends ConnectorName {
  readonly id: string;
  readonly kind: ConnectorKind;
  readonly type: string;
  /** It rises each time the connector starts. If two nodes report a connector, the higher one counts. */
  readonly epoch: number;
  readonly state: ConnectorState;
  readonly sinceMs: number;
  readonly counts: ConnectorCounts;
  /** Unwritten records that match its filters, and the age of the oldest. */
  readonly lag: number;
  readonly lagMs: number;
  /** The `digestOfSelection` of the definition that `unchangedFrom` refers to. */
  readonly selectionDigest?: string | undefined;
  /** Dead letters that were neither retried nor discarded. */
  readonly deadLettersWaiting: number;
  readonly lastError: TimedSentence | null;
  readonly lastGap: TimedSentence | null;
  readonly withoutReading?: MissingReadings | undefined;
  readonly partitions: readonly SinkPartition[];
}

export interface TypeDescription {
  readonly kind: ConnectorKind;
  readonly name: string;
  readonly schemes: readonly string[];
  readonly exampleUrl: string;
  readonly guarantee: string;
  readonly options: readonly { readonly name: string; readonly description: string; readonly isRequired: boolean }[];
  readonly secretOptions: readonly string[];
}

export interface Mistake {
  readonly message: string;
  /** Both are 0 unless the mistake is in SQL. */
  readonly line: number;
  readonly column: number;
}

export interface InputFindings {
  /** What makes the definition invalid: its URL, an option, its SQL or a loop of republishing. */
  readonly mistake: Mistake | null;
  /** Its topic filters, also those of its SQL, and all streams that it reads now. */
  readonly filters: readonly string[];
  readonly streams: readonly string[];
  readonly usesOrigin: boolean;
  /** What it will miss, and what the target has to say. */
  readonly notes: readonly string[];
}

export interface Inspection extends InputFindings {
  readonly type: string;
  readonly guarantee: string;
  /** Why the connection test failed. */
  readonly connectionFault: string | null;
  readonly preview: RowPreview | null;
  /** Signs that the rows are not what the user wants. */
  readonly warnings: readonly string[];
}

/** One stored message as a row. The counts and lists cover all examined messages. */
export interface RowPreview {
  readonly record: ShownRecord;
  readonly cells: readonly MappedCell[];
  readonly fault: string | null;
  readonly examined: number;
  readonly refused: number;
  readonly withoutReading: number;
  readonly emptyColumns: readonly string[];
  readonly unusedFields: readonly string[];
}

export interface TableProposal {
  readonly statement: string;
  readonly examined: number;
  readonly notes: readonly string[];
}

export interface RecordPlace {
  readonly stream: string;
  readonly partition: number;
  readonly offset: number;
}

export interface ShownRecord extends RecordPlace {
  readonly topic: string | null;
  readonly timestampMs: number;
  /** Absent if it never expires. */
  readonly expiresAtMs?: number;
  /** The first 4 KiB. */
  readonly payload: Uint8Array;
  readonly payloadBytes: number;
}

export interface DryRunRequest extends Pick<ConnectorDefinition, 'filters' | 'streams' | 'sql'> {
  readonly tenant: string;
  /** The newest stored records that the input matches (0 to 1,000), one stored record, or a message that is made up. */
  readonly on:
    | { readonly last: number }
    | { readonly place: RecordPlace }
    | { readonly sample: { readonly topic: string; readonly payload: Uint8Array; readonly clientId: string; readonly userName: string } };
}

export interface DryRun extends InputFindings {
  /** Each row is exact JSON. A record that the input does not match has no result. */
  readonly results: readonly (ShownRecord & { readonly rows: readonly string[]; readonly fault: string | null })[];
}

export interface DeadLetterPage {
  /** The stream that has them. */
  readonly stream: string;
  /** `number` is the offset in that stream. The place is that of the original record. */
  readonly letters: readonly (ShownRecord & { readonly number: number; readonly reason: string; readonly refusedAtMs: number })[];
  /** Where the next page begins, or null. */
  readonly next: number | null;
  readonly end: number;
}

/** The messages of one request. They differ only in their values, of which there is at least one. */
export interface PushedMessages extends Omit<NewMessage, 'value'> {
  readonly values: JoinedValues;
}

/** These work on any broker node, wherever the connector runs. The first call starts a thread. They reject with a BrokerError. */
export interface ConnectorCalls {
  types(): Promise<readonly TypeDescription[]>;
  /** @param others the connectors among which it looks for a loop; by default the stored ones. */
  inspect(plan: ConnectorPlan, shouldConnect: boolean, others?: readonly ConnectorPlan[]): Promise<Inspection>;
  proposeTable(plan: ConnectorPlan): Promise<TableProposal>;
  dryRun(request: DryRunRequest): Promise<DryRun>;
  /** Lists the dead letters that wait. */
  deadLetters(connector: ConnectorName, from: number, countMax: number): Promise<DeadLetterPage>;
  /** Stores messages pushed from `address`, and resolves after the flush. @returns why none was stored; a text if one is invalid. */
  push(source: ConnectorName, messages: PushedMessages, address: string): Promise<GateRefusal | string | null>;
}

/** The connectors of a node, on the main thread. */
export interface NodeConnectors extends ConnectorCalls {
  /** The connectors that run on this node, at most a second ago. Reading it starts nothing. */
  readonly reports: readonly ConnectorReport[];
}

import type { ConnectorOwner, ConnectorRequests, MemoryChange, OutgoingRecord } from '../../broker/queues/connectors/ports.js';
import type { StoredRecord } from '../../rules/ports.js';
import type { ConnectorCounts, ConnectorName, MissingReadings, TimedSentence } from '../control/ports.js';
import { deadLetterOf } from './dead-letters.js';
import type { Cursor } from './log-reader.js';
import { storeRecords } from './outgoing.js';
import type { ConnectorSite } from './ports.js';

/** Offsets by the keys of cursors. */
export type Offsets = Record<string, number>;

/** A batch that may or may not have reached the target. */
export interface PendingBatch {
  readonly name: string;
  /** The offsets after it, of the partitions that it moves. */
  readonly ends: Offsets;
  readonly records: number;
  readonly rows: number;
  readonly expired?: number;
  readonly memory: readonly MemoryChange[];
}

/** What a connector stores in its home, as JSON. It is part of the data format. */
export interface ProgressState {
  /** The values of the definition that have taken effect. */
  resets: number;
  retryBelow: number;
  discardBelow: number;
  skips?: number;
  /** The pending batch is being searched for the record that `sink skip` gives up. */
  isSkipping?: boolean;
  /** The latest ranges of dead letters that were discarded, in ascending order. */
  discarded?: readonly (readonly [from: number, to: number])[];
  /** The filters and streams of a sink, as JSON. Null until its first offsets are found. */
  input: string | null;
  /** The `digestOfSelection` of a sink, and how far it may have written when that last changed (format 22). */
  selection?: { readonly digest: string; readonly since: Offsets };
  /** By stream id: every filter that the stream has had since the sink reads it. */
  filters: Record<string, readonly string[]>;
  /** Where the sink began, how far it is done, and how far gaps have been counted. */
  firsts: Offsets;
  offsets: Offsets;
  gapEnds: Offsets;
  /** The dead letters before this offset are tried again. */
  retryEnds: Offsets;
  /** Records at or after `offsets` that already have a dead letter. */
  refused: (readonly [key: string, offset: number])[];
  pending: PendingBatch | null;
  /** The version of the position that the target is known to have. */
  version: number;
  /** The `untilMs` that the sink has reached. */
  finishedMs: number | null;
  /** The values of `resets` and `input` for which Sparkplug's earlier births have been searched. */
  recalled?: { readonly resets: number; readonly input: string | null };
  sourcePosition: string | null;
  counts: { -readonly [K in keyof ConnectorCounts]: ConnectorCounts[K] };
  lastGap: TimedSentence | null;
  withoutReading?: MissingReadings;
}

export function parseState(text: string | null): ProgressState {
  if (text !== null) return JSON.parse(text) as ProgressState;
  return {
    ...{ resets: 0, retryBelow: 0, discardBelow: 0, input: null, filters: {}, firsts: {}, offsets: {}, gapEnds: {}, retryEnds: {} },
    ...{ refused: [], pending: null, version: 0, finishedMs: null, sourcePosition: null, lastGap: null },
    counts: { records: 0, rows: 0, deadLetters: 0, missed: 0 },
  };
}

/** A connector's claim on its stored state. After any error it is thrown away, and the state is claimed again. */
export class Progress {
  readonly state: ProgressState;
  readonly epoch: number;
  /** Nothing was stored before this claim. */
  readonly isNew: boolean;
  /** The memory of decoders at `state.offsets`. */
  readonly memory: Map<string, string>;
  /** The offsets that a successor would find. */
  savedOffsets: Readonly<Offsets>;
  readonly #site: ConnectorSite;
  readonly #name: ConnectorName;
  readonly #owner: ConnectorOwner;
  readonly #records: OutgoingRecord[] = [];
  readonly #memoryChanges: MemoryChange[] = [];
  #savedText: string | null;
  #serial = 0;

  constructor(site: ConnectorSite, name: ConnectorName, owner: ConnectorOwner, claim: ReturnType<ConnectorRequests['claim']>) {
    this.#site = site;
    this.#name = name;
    this.#owner = owner;
    this.#savedText = claim.text;
    this.state = parseState(claim.text);
    this.epoch = claim.epoch;
    this.isNew = claim.text === null;
    this.memory = new Map(claim.memory);
    this.savedOffsets = { ...this.state.offsets };
  }

  get hasRecords(): boolean {
    return this.#records.length > 0;
  }

  /** The record is stored with the next save. */
  addRecord(record: OutgoingRecord): void {
    this.#records.push(record);
  }

  addDeadLetter(record: StoredRecord, reason: string): void {
    this.addRecord(deadLetterOf(this.#name.name, record, reason));
    this.state.counts.deadLetters += 1;
  }

  /** Moves the position behind a batch that has been written. */
  complete({ ends, records, rows, expired = 0, memory }: PendingBatch): void {
    const { state } = this;
    for (const [key, end] of Object.entries(ends)) if (key in state.offsets) state.offsets[key] = end;
    state.refused = state.refused.filter(([key, offset]) => offset >= state.offsets[key]);
    state.counts.records += records;
    state.counts.rows += rows;
    if (expired > 0) state.counts.expired = (state.counts.expired ?? 0) + expired;
    state.pending = null;
    this.remember(memory);
  }

  /** The changes are stored with the next save. */
  remember(changes: readonly MemoryChange[]): void {
    for (const [key, text] of changes) {
      this.#memoryChanges.push([key, text]);
      if (text === null) this.memory.delete(key);
      else this.memory.set(key, text);
    }
  }

  /** Counts the records from the cursor to before `to` as missed, unless that has been done. */
  noteGap({ key, stream, partition, next }: Cursor, to: number): void {
    const from = Math.max(next, this.state.gapEnds[key] ?? 0);
    if (from >= to) return;
    this.state.gapEnds[key] = to;
    this.noteMissed(
      to - from,
      `Offsets ${from} to ${to - 1} of partition ${partition} of "${stream.name}" were gone before the sink had written them.`,
    );
  }

  noteMissed(count: number, sentence: string): void {
    const { tenant, name } = this.#name;
    this.state.counts.missed += count;
    this.state.lastGap = { text: sentence, atMs: Date.now() };
    this.#site.log.warn('connector.gap', 'a connector has missed records', { tenant, connector: name, count, gap: sentence });
  }

  /** Stores the state and the added records in one commit, if anything has changed. One call at a time. */
  async save(): Promise<void> {
    const text = JSON.stringify(this.state);
    if (text === this.#savedText && !this.hasRecords && this.#memoryChanges.length === 0) return;
    const offsets = { ...this.state.offsets };
    const records = this.#records.splice(0);
    this.#serial += 1;
    const save = { owner: this.#owner, epoch: this.epoch, serial: this.#serial, text, records, memory: this.#memoryChanges.splice(0) };
    await storeRecords(this.#site, this.#name, records, () => this.#site.ask('save', save));
    this.#savedText = text;
    this.savedOffsets = offsets;
  }
}

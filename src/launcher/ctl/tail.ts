import { InvalidArgumentError } from 'commander';
import { type PartitionRow, STREAM_DESCRIBE, STREAM_SEEK, type StreamPage } from '../../admin/questions/stream-partitions.js';
import { BrokerError } from '../../base/errors.js';
import { parseDuration } from '../../settings/units.js';
import { EXIT } from '../command-line.js';
import { withDecoded } from './decoded-records.js';
import { warnOfSilence } from './node-client.js';
import { type Hole, holeText, jsonLine, readSpans, type Span, type StreamRecord, textLine, type WantedRecords } from './records.js';
import type { NamedStream } from './stream-verbs.js';
import { pause } from './terminal.js';
import { type RunCall, refuseAmbiguousDuration } from './verb.js';

export type TailStart =
  | { readonly kind: 'offset'; readonly offset: number }
  | { readonly kind: 'earliest' }
  | { readonly kind: 'latest' }
  | { readonly kind: 'time'; readonly timestampMs: number }
  | { readonly kind: 'ago'; readonly ms: number };

export interface TailAction extends NamedStream {
  /** Null: all. */
  readonly partition: number | null;
  /** Null: so that `count` records come. */
  readonly from: TailStart | null;
  readonly wanted: WantedRecords;
  /** Null: 20, or with `from` and `isFollowing` all. */
  readonly count: number | null;
  readonly isFollowing: boolean;
  /** Keys and values are not decoded by their schemas. */
  readonly isRaw: boolean;
}

interface TailCall extends RunCall {
  readonly action: TailAction;
}

const COUNT_DEFAULT = 20;
/** Records that are decoded and printed at once. */
const PRINTED_MAX = 1000;
/** How often who follows looks for more. */
const FOLLOW_MS = 250;

/** Ends with what there is, or with Ctrl-C. */
export async function tailStream(call: TailCall): Promise<number> {
  const { action, node, terminal } = call;
  const page = await node.put(STREAM_DESCRIBE, { name: action.name, tenant: action.tenant });
  const isSilent = warnOfSilence(terminal, page);
  if (action.from?.kind === 'offset' && action.partition === null && page.definition.partitions > 1) {
    terminal.err('error: an offset applies to one partition; add --partition\n');
    return EXIT.usage;
  }
  const tail = new Tail(call, page);
  await tail.run();
  return isSilent || tail.hasFailed ? EXIT.failure : EXIT.ok;
}

class Tail {
  /** Something could not be read. */
  hasFailed = false;
  readonly #call: TailCall;
  readonly #page: StreamPage;
  readonly #rows: readonly PartitionRow[];
  /** Records that may still be shown. */
  #room: number;
  /** Where to go on, by partition. */
  readonly #next = new Map<number, number>();

  constructor(call: TailCall, page: StreamPage) {
    this.#call = call;
    this.#page = page;
    this.#rows = rowsOf(call.action, page);
    const { count, from, isFollowing } = call.action;
    this.#room = count ?? (from !== null && isFollowing ? Number.POSITIVE_INFINITY : COUNT_DEFAULT);
  }

  async run(): Promise<void> {
    const { from, isFollowing } = this.#call.action;
    if (from === null) await this.#showLast();
    else await this.#show(await this.#spansFrom(from));
    if (from === null) this.#room = Number.POSITIVE_INFINITY; // It was for those that were there.
    if (isFollowing) await this.#follow();
  }

  async #showLast(): Promise<void> {
    const count = this.#room;
    const last: StreamRecord[] = [];
    for (const row of this.#rows) if (row.start < row.end && count > 0) last.push(...(await this.#lastOf(row, count)));
    for (const { partition, end } of this.#rows) this.#next.set(partition, end);
    last.sort((a, b) => a.timestampMs - b.timestampMs || a.partition - b.partition || a.offset - b.offset);
    await this.#print(last.slice(Math.max(0, last.length - count)));
  }

  /** Offsets may have gaps: then it looks further back. */
  async #lastOf({ partition, start, end }: PartitionRow, count: number): Promise<StreamRecord[]> {
    for (let back = count; ; back *= 4) {
      const from = Math.max(start, end - back);
      const found: StreamRecord[] = [];
      for await (const records of this.#read([{ partition, next: from, end }])) {
        found.push(...records);
        if (found.length > count) found.splice(0, found.length - count);
      }
      if (found.length >= count || from === start || this.#call.terminal.signal.aborted) return found;
    }
  }

  async #spansFrom(from: TailStart): Promise<Span[]> {
    const places = await this.#placesOf(from);
    return this.#rows.map(({ partition, start, end }) => {
      return { partition, next: Math.max(start, places?.get(partition) ?? (from.kind === 'earliest' ? start : end)), end };
    });
  }

  /** Null where the place is not of the partition but of its bounds. */
  async #placesOf(from: TailStart): Promise<ReadonlyMap<number, number> | null> {
    if (from.kind === 'earliest' || from.kind === 'latest') return null;
    if (from.kind === 'offset') return new Map(this.#rows.map(({ partition }) => [partition, from.offset]));
    const timestampMs = from.kind === 'time' ? from.timestampMs : Date.now() - from.ms;
    const { name, tenant, id } = this.#page.definition;
    const answer = await this.#call.node.put(STREAM_SEEK, { name, tenant, id, timestampMs });
    return new Map(answer.places);
  }

  /** Prints what is in the spans, as far as there is room. @returns false if there was nothing. */
  async #show(spans: readonly Span[]): Promise<boolean> {
    let isAny = false;
    for (const { partition, next } of spans) this.#next.set(partition, next);
    for await (const records of this.#read(spans)) {
      isAny = true;
      await this.#print(records.slice(0, this.#room));
      this.#room -= Math.min(this.#room, records.length);
      if (this.#room <= 0 || this.#call.terminal.signal.aborted) break;
    }
    for (const { partition, next } of spans) this.#next.set(partition, next);
    return isAny;
  }

  async #follow(): Promise<void> {
    const { action, node, terminal } = this.#call;
    while (this.#room > 0 && !terminal.signal.aborted) {
      const page = await node.put(STREAM_DESCRIBE, { name: action.name, tenant: action.tenant });
      if (page.definition.id !== this.#page.definition.id)
        throw new BrokerError('RMQ-1023', `(stream "${action.name}" was deleted and created again)`);
      // A partition that is new begins to be followed where it begins.
      const spans = rowsOf(action, page).map(
        ({ partition, start, end }): Span => ({ partition, next: this.#next.get(partition) ?? start, end }),
      );
      const behind = spans.filter(({ next, end }) => next < end);
      if (behind.length === 0 || !(await this.#show(behind))) await pause(FOLLOW_MS, terminal.signal);
    }
  }

  #read(spans: readonly Span[]): AsyncGenerator<StreamRecord[], void, undefined> {
    const { node, terminal, action } = this.#call;
    const onHole = (hole: Hole): void => {
      terminal.err(holeText(hole));
      this.hasFailed ||= hole.isCorrupt;
    };
    return readSpans(node, this.#page.definition, spans, onHole, action.wanted);
  }

  async #print(records: readonly StreamRecord[]): Promise<void> {
    const { node, action, form, terminal } = this.#call;
    for (let first = 0; first < records.length; first += PRINTED_MAX) {
      const stored = records.slice(first, first + PRINTED_MAX);
      const shown = action.isRaw ? stored : await withDecoded(node, action, stored);
      await terminal.out(shown.map(form === 'json' ? jsonLine : textLine).join(''));
    }
  }
}

function rowsOf({ partition, name }: TailAction, { partitions, definition }: StreamPage): readonly PartitionRow[] {
  if (partition === null) return partitions;
  if (partition >= definition.partitions)
    throw new BrokerError('RMQ-1023', `(partition ${partition} of stream "${name}", which has ${definition.partitions})`);
  return partitions.filter((row) => row.partition === partition);
}

export function tailStart(text: string): TailStart {
  if (text === 'earliest' || text === 'latest') return { kind: text };
  if (/^\d{1,15}$/.test(text)) return { kind: 'offset', offset: Number(text) };
  refuseAmbiguousDuration(text);
  const ms = parseDuration(text);
  if (ms !== null) return { kind: 'ago', ms };
  const timestampMs = /^\d{4}-\d\d-\d\d/.test(text) ? Date.parse(text) : Number.NaN;
  if (Number.isNaN(timestampMs)) throw new InvalidArgumentError('Must be an offset, a time, a duration, earliest or latest.');
  return { kind: 'time', timestampMs };
}

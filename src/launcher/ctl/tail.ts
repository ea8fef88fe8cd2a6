import { STREAM_DESCRIBE, type StreamPage } from '../../admin/questions/stream-partitions.js';
import { BrokerError } from '../../base/errors.js';
import { EXIT } from '../command-line.js';
import { withDecoded } from './decoded-records.js';
import { warnOfSilence } from './node-client.js';
import { faultOfRange, type RecordRange, spansOf } from './record-range.js';
import { type Hole, holeText, jsonLine, readSpans, type Span, type StreamRecord, textLine, type WantedRecords } from './records.js';
import type { NamedStream } from './stream-verbs.js';
import { pause } from './terminal.js';
import type { RunCall } from './verb.js';

export interface TailAction extends NamedStream {
  /** Without `from`, the last `count` records come. */
  readonly range: RecordRange;
  readonly wanted: WantedRecords;
  /** Null: 20, or all with `from` and either `until` or `isFollowing`. */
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
  const fault = faultOfRange(action.range, page);
  if (fault !== null) {
    terminal.err(`error: ${fault}\n`);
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
  /** Records that may still be shown. */
  #room: number;
  /** Where to go on, by partition. */
  readonly #next = new Map<number, number>();

  constructor(call: TailCall, page: StreamPage) {
    this.#call = call;
    this.#page = page;
    const { count, range, isFollowing } = call.action;
    this.#room =
      count ?? (range.from !== undefined && (isFollowing || range.until !== undefined) ? Number.POSITIVE_INFINITY : COUNT_DEFAULT);
  }

  async run(): Promise<void> {
    const { range, isFollowing } = this.#call.action;
    const spans = await spansOf(this.#call.node, this.#page, range);
    if (range.from === undefined) await this.#showLast(spans);
    else await this.#show(spans);
    if (range.from === undefined) this.#room = Number.POSITIVE_INFINITY; // It was for those that were there.
    if (isFollowing) await this.#follow();
  }

  async #showLast(spans: readonly Span[]): Promise<void> {
    const count = this.#room;
    const last: StreamRecord[] = [];
    for (const span of spans) if (span.next < span.end && count > 0) last.push(...(await this.#lastOf(span, count)));
    for (const { partition, end } of spans) this.#next.set(partition, end);
    last.sort((a, b) => a.timestampMs - b.timestampMs || a.partition - b.partition || a.offset - b.offset);
    await this.#print(last.slice(Math.max(0, last.length - count)));
  }

  /** It looks further back while offsets have gaps, or records are not wanted. */
  async #lastOf({ partition, next: start, end }: Span, count: number): Promise<StreamRecord[]> {
    const { signal } = this.#call.terminal;
    let last: StreamRecord[] = [];
    for (let back = count, to = end; last.length < count && to > start && !signal.aborted; back *= 4) {
      const from = Math.max(start, end - back);
      let found: StreamRecord[] = [];
      for await (const records of this.#read([{ partition, next: from, end: to }])) {
        if (signal.aborted) break;
        found = found.concat(records).slice(-count);
      }
      last = found.concat(last).slice(-count);
      to = from;
    }
    return last;
  }

  /** Prints what is in the spans, as far as there is room. @returns false if there was nothing. */
  async #show(spans: readonly Span[]): Promise<boolean> {
    let isAny = false;
    for (const { partition, next } of spans) this.#next.set(partition, next);
    for await (const records of this.#read(spans)) {
      isAny ||= records.length > 0;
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
      const whole = await spansOf(node, page, { ...action.range, from: { kind: 'earliest' } });
      const spans = whole.map((span): Span => ({ ...span, next: this.#next.get(span.partition) ?? span.next }));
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

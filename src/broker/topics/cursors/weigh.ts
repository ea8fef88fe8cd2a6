import type { GroupLog, RecordBatch, RecordVisitor, Sequence } from '../../../journal/ports.js';
import { isBusy } from '../../../storage/ports.js';
import { contentLength } from '../../../wire/frame/frame.js';
import type { Call } from '../../core/peers/ports.js';
import { readLater } from '../../core/read-later.js';
import type { ShardContext } from '../context.js';
import { recordTestOf } from '../filters/filter-indexes.js';
import { isPlainRecord, messageOf, orderOf } from '../messages/record.js';
import type { WeighedGroup, WeighedStretch, WeighRequest } from './requests.js';
import { wantedOf } from './serve-pull.js';

/** Sequences of an index that one turn reads, and records. */
const SEQUENCES_STEP = 16_384;
const STRETCH_RECORDS = 256;
const STRETCH_BYTES = 512 * 1024;
/** The newest sequences that are weighed if only the bytes are limited. */
const UNLIMITED_FOUND_MAX = 2 ** 20;

/**
 * Counts exactly what waits for a session, and weighs the newest of it, back to where the session's limits end. Each piece has a turn of its
 * own: that may be 100,000 messages.
 */
export function onWeighWaiting(context: ShardContext, question: WeighRequest, call: Call<readonly WeighedGroup[]>): void {
  const groups: WeighedGroup[] = [];
  const left = question.stretches.flatMap(([id, start, end]) => {
    const log = call.logOf(id);
    return log === undefined ? [] : [new Weighing(context, log, question, start, end)];
  });
  const step = (): void => {
    if (!call.isOpen) return;
    const weighing = left[0];
    if (weighing === undefined) {
      call.answer(groups);
      return;
    }
    try {
      if (weighing.isDone()) {
        groups.push(weighing.result);
        left.shift();
      }
    } catch (error) {
      if (!isBusy(error)) throw error;
      readLater(context, step);
      return;
    }
    context.later(step);
  };
  step();
}

/** A stretch that is weighed up to the sequence at `at`. */
type OpenStretch = { -readonly [Name in keyof WeighedStretch]: number } & { readonly wanted: Float64Array; at: number };

class Weighing {
  readonly #context: ShardContext;
  readonly #log: GroupLog;
  readonly #question: WeighRequest;
  #next: Sequence;
  readonly #end: Sequence;
  /** The newest that were found, as many as the limit of messages allows and some more. */
  #found: number[] = [];
  #count = 0;
  #areAllFound = false;
  readonly #stretches: WeighedStretch[] = [];
  #open: OpenStretch | null = null;
  #messages = 0;
  #bytes = 0;
  readonly #sinceLeft: [messages: number, bytes: number] = [0, 0];

  constructor(context: ShardContext, log: GroupLog, question: WeighRequest, start: Sequence, end: Sequence) {
    this.#context = context;
    this.#log = log;
    this.#question = question;
    this.#next = start;
    this.#end = end;
  }

  get result(): WeighedGroup {
    return { group: this.#log.id, count: this.#count, stretches: this.#stretches, sinceLeft: this.#sinceLeft };
  }

  /** Does a piece of the work. @throws StoreError busy: the same piece again, later. */
  isDone(): boolean {
    if (!this.#areAllFound) {
      this.#find();
      return false;
    }
    const { messagesMax, bytesMax } = this.#question;
    if (this.#found.length === 0 || this.#messages > messagesMax || this.#bytes > bytesMax) return true;
    this.#weigh();
    return false;
  }

  #find(): void {
    const isMatch = recordTestOf(this.#log, this.#question.filters);
    const {
      sequences,
      count: found,
      isCut,
    } = wantedOf(this.#log, this.#question.filters, this.#next, isMatch === null ? SEQUENCES_STEP : STRETCH_RECORDS);
    let count = found;
    while (count > 0 && sequences[count - 1] >= this.#end) count -= 1;
    const own = isMatch === null ? sequences.subarray(0, count) : this.#matching(sequences, count, isMatch);
    for (const sequence of own) this.#found.push(sequence);
    this.#count += own.length;
    if (count > 0) this.#next = sequences[count - 1] + 1;
    this.#areAllFound = count === 0 || count < found || !isCut;
    const { messagesMax } = this.#question;
    const surplus = this.#found.length - (Number.isFinite(messagesMax) ? messagesMax : UNLIMITED_FOUND_MAX) - STRETCH_RECORDS;
    if (surplus >= SEQUENCES_STEP || (this.#areAllFound && surplus > 0)) this.#found.splice(0, surplus);
  }

  /** Leaves out the records of other filters that share an index with those of the session. */
  #matching(sequences: Float64Array, count: number, isMatch: (batch: RecordBatch) => boolean): Sequence[] {
    const own: Sequence[] = [];
    const visit: RecordVisitor = (sequence, _partition, batch) => {
      if (isMatch(batch)) own.push(sequence);
      return true;
    };
    for (let at = 0; at < count;) at += this.#log.readRecords(sequences, at, count, STRETCH_BYTES, visit);
    return own;
  }

  /** The newest stretch that was not weighed yet. It goes on where a read had to wait. */
  #weigh(): void {
    this.#open ??= { wanted: Float64Array.from(this.#found.slice(-STRETCH_RECORDS)), at: 0, first: 0, order: 0, messages: 0, bytes: 0 };
    const stretch = this.#open;
    const { wanted } = stretch;
    const visit: RecordVisitor = (sequence, _partition, batch) => {
      while (wanted[stretch.at] <= sequence) stretch.at += 1;
      const weight = this.#weightOf(batch);
      if (weight === 0) this.#count -= 1;
      else {
        if (stretch.messages === 0) {
          stretch.first = sequence;
          stretch.order = orderOf(batch);
        }
        stretch.messages += 1;
        stretch.bytes += weight;
      }
      if (weight > 0 && orderOf(batch) >= this.#question.leftUs) {
        this.#sinceLeft[0] += 1;
        this.#sinceLeft[1] += weight;
      }
      return true;
    };
    while (stretch.at < wanted.length) {
      const from = stretch.at;
      stretch.at = from + this.#log.readRecords(wanted, from, wanted.length, STRETCH_BYTES, visit);
    }
    this.#open = null;
    this.#found.length -= wanted.length;
    const { first, order, messages, bytes } = stretch;
    if (messages === 0) return;
    this.#messages += messages;
    this.#bytes += bytes;
    this.#stretches.push({ first, order, messages, bytes });
  }

  /** Bytes of its topic, properties and payload; 0: the session does not get it. */
  #weightOf(batch: RecordBatch): number {
    if (isPlainRecord(batch)) return batch.keyLength + batch.valueLength;
    const message = messageOf(batch, this.#context.nowMs);
    if (message === null || message.qos === 0 || (message.notFor > 0 && message.notFor === this.#question.session)) return 0;
    const { frame, expiresAtMs } = message;
    return expiresAtMs > 0 && expiresAtMs <= this.#context.nowMs ? 0 : contentLength(frame, 0, frame.length);
  }
}

import { matchesFilter } from '../../base/filter-match.js';
import { eachRecord } from '../../journal/batch/each-record.js';
import { streamOf } from '../../journal/partition-key.js';
import type { Offset, PartitionKey, PartitionLog, RecordBatch } from '../../journal/ports.js';
import { unlessBusy } from '../../storage/ports.js';
import { FrameSink } from '../../wire/frame/frame-sink.js';
import { isTopicNameBytes } from '../../wire/frame/properties.js';
import type { ShardContext } from '../context.js';
import { isTooLong, messageOf, replayProperties, topicOf } from '../messages/record.js';
import type { ShardId } from '../model.js';
import { readLater } from '../read-later.js';
import { isReservedTopic } from '../topics/topic-syntax.js';
import type { ReplayLog, ReplayMessage } from './ports.js';
import type { OpenReplay } from './replay-state.js';

/*
  The owner's side of a replay: it reads its partitions from the places on, piece by piece, each in a turn of its own. It answers when it has found
  something; when it is at the end it waits for the next commit. What it keeps is the question.
*/

type Question = Extract<ReplayMessage, { kind: 'replay' }>;

/** Of one piece. */
const SCAN_BYTES = 256 * 1024;
const FRAMES_BYTES = 128 * 1024;
const FRAMES_MAX = 512;
/** Topics of which a search for the last records remembers where they are. */
const TOPICS_MAX = 50_000;

const frames = new FrameSink();
/** The stream of each of the frames. */
const streamIds: number[] = [];

export function onReplay(context: ShardContext, from: ShardId, question: Question): void {
  const open: OpenReplay = {
    from,
    question,
    places: new Map(question.wants === 'chosen' ? [] : question.places),
    latest: new Map(),
    isAtEnd: false,
  };
  context.openReplays.set(keyOf(from, question.ticket), open);
  context.later(() => serve(context, open));
}

export function onReplayEnd(context: ShardContext, from: ShardId, ticket: number): void {
  context.openReplays.delete(keyOf(from, ticket));
}

/** There may be more for those that wait at the end. */
export function wakeReplays(context: ShardContext): void {
  for (const open of context.openReplays.values()) {
    if (!open.isAtEnd) continue;
    open.isAtEnd = false;
    context.later(() => serve(context, open));
  }
}

/** Whoever asked from there is gone. */
export function forgetReplaysOf(context: ShardContext, peer: ShardId): void {
  for (const [key, { from }] of context.openReplays) if (from === peer) context.openReplays.delete(key);
}

function serve(context: ShardContext, open: OpenReplay): void {
  const { from, question } = open;
  const { ticket } = question;
  if (context.openReplays.get(keyOf(from, ticket)) !== open) return;
  const outcome = unlessBusy(() => (question.wants === 'chosen' ? readChosen(context, question) : scan(context, open)), 'busy');
  const isAtEnd = outcome === 'end';
  const isAnswered = question.wants === 'all' ? frames.length > 0 : isAtEnd;
  if (isAnswered) {
    context.openReplays.delete(keyOf(from, ticket));
    const latest = [...open.latest.values()].map(({ place }) => place).sort(([a, at], [b, other]) => a - b || at - other);
    context.broker.sendQueueMessage(from, {
      kind: 'replayed',
      ticket,
      places: [...open.places],
      frames: frames.cut(),
      streamIds: [...streamIds],
      latest,
    });
  } else if (isAtEnd) open.isAtEnd = true;
  else if (outcome === 'busy') readLater(context, () => serve(context, open));
  else context.later(() => serve(context, open));
}

/** Reads on and collects in `frames`. @throws StoreError busy; `places` is then right after what was collected. */
function scan(context: ShardContext, { question, places, latest }: OpenReplay): 'end' | 'more' {
  const piece = new Piece(context, question, question.wants === 'latest' ? latest : null);
  for (const source of context.replayLogs(question.tenant, question.filter)) {
    const { log } = source;
    if (piece.isFull) return 'more';
    const start = Math.max(places.get(log.key) ?? log.offsetForTimestamp(question.fromMs)?.offset ?? log.stableEnd, log.logStart);
    piece.read(source, start, places);
    if ((places.get(log.key) ?? 0) < log.stableEnd) return 'more';
  }
  return 'end';
}

/** Collects the records at the places, as far as they still exist. @throws StoreError busy. */
function readChosen(context: ShardContext, question: Question): 'end' {
  const piece = new Piece(context, question, null);
  const sources = new Map(context.replayLogs(question.tenant, question.filter).map((source) => [source.log.key, source]));
  for (const [key, offset] of question.places) {
    const source = sources.get(key);
    if (source !== undefined && offset >= source.log.logStart) piece.readOne(source, offset);
  }
  return 'end';
}

/** What one turn reads. */
class Piece {
  readonly #context: ShardContext;
  readonly #question: Question;
  #bytes = 0;
  #count = 0;

  readonly #latest: OpenReplay['latest'] | null;

  /** @param latest if given, nothing is collected but where the last record of each topic is. */
  constructor(context: ShardContext, question: Question, latest: OpenReplay['latest'] | null) {
    this.#context = context;
    this.#latest = latest;
    this.#question = question;
    frames.length = 0;
    streamIds.length = 0;
  }

  get isFull(): boolean {
    return this.#bytes >= SCAN_BYTES || this.#count >= FRAMES_MAX || frames.length >= FRAMES_BYTES;
  }

  /** Notes in `places` where the log goes on, after each batch: the next one may be in a segment that cannot be opened now. */
  read(source: ReplayLog, start: Offset, places: OpenReplay['places']): void {
    const { log } = source;
    const end = log.stableEnd;
    places.set(log.key, start);
    if (start >= end) return;
    let next = start;
    let hasBatch = false;
    const status = log.read(start, SCAN_BYTES - this.#bytes, (batch) => {
      if (batch.baseOffset >= end) return false;
      hasBatch = true;
      this.#bytes += batch.byteLength;
      let isWhole = true;
      if (isCertain(log, batch))
        eachRecord(batch, () => {
          if (batch.offset < next) return true;
          isWhole = !this.isFull || this.#count === 0;
          if (!isWhole) return false;
          next = batch.offset + 1;
          this.#take(source, batch);
          return true;
        });
      if (isWhole) next = Math.max(next, batch.lastOffset + 1);
      places.set(log.key, next);
      return isWhole && !this.isFull;
    });
    // Without a batch, compaction has removed everything up to the end.
    if (status !== 'ok' || !hasBatch) places.set(log.key, end);
    if (status === 'ok') return;
    this.#context.log.warn('replay.gap', 'records cannot be read and are left out of a replay', {
      partition: log.key,
      offset: next,
      status,
    });
  }

  readOne(source: ReplayLog, offset: Offset): void {
    const { log } = source;
    log.read(offset, 1, (batch) => {
      if (isCertain(log, batch))
        eachRecord(batch, () => {
          if (batch.offset === offset) this.#take(source, batch);
          return batch.offset < offset;
        });
      return false;
    });
  }

  #take(source: ReplayLog, batch: RecordBatch): void {
    const { log } = source;
    const { nowMs, limits } = this.#context;
    const { filter, sinceMs, fromMs } = this.#question;
    if (batch.timestamp < fromMs || isTooLong(batch, limits.packetBytesMax)) return;
    const name = source.topicOf(nameOf(topicOf(batch)));
    if (name === null || !matchesFilter(filter, name)) return;
    const message = messageOf(batch, nowMs, replayProperties(log.key, batch), Buffer.from(name));
    if (message === null || (message.expiresAtMs > 0 && message.expiresAtMs <= nowMs)) return;
    const { frame } = message;
    if (this.#latest !== null) {
      noteLatest(this.#latest, name, [log.key, batch.offset], batch.timestamp);
      return;
    }
    frame[0] = batch.timestamp < sinceMs ? frame[0] | 1 : frame[0] & ~1;
    frames.add(frame);
    streamIds.push(streamOf(log.key));
    this.#count += 1;
  }
}

/** Null: no client could publish to it. */
function nameOf(topic: Uint8Array | null): string | null {
  if (topic === null || !isTopicNameBytes(topic, 0, topic.length)) return null;
  const name = Buffer.from(topic.buffer, topic.byteOffset, topic.length).toString();
  return isReservedTopic(name) ? null : name;
}

/** Markers of transactions are no messages, and what was aborted never was one. */
function isCertain({ transactions }: PartitionLog, batch: RecordBatch): boolean {
  return !batch.isControl && !transactions.isAborted(batch);
}

/** Of more topics than it may remember, those are left out that nothing was heard of longest. */
function noteLatest(latest: OpenReplay['latest'], topic: string, place: readonly [PartitionKey, Offset], timestampMs: number): void {
  const known = latest.get(topic);
  if (known !== undefined && known.place[0] !== place[0] && known.timestampMs > timestampMs) return;
  latest.delete(topic);
  latest.set(topic, { place, timestampMs });
  if (latest.size <= TOPICS_MAX) return;
  for (const oldest of latest.keys()) {
    latest.delete(oldest);
    return;
  }
}

function keyOf(from: ShardId, ticket: number): string {
  return `${from}.${ticket}`;
}

import { matchesFilter } from '../../../base/filter-match.js';
import { eachRecord } from '../../../journal/batch/each-record.js';
import { streamOf } from '../../../journal/partition-key.js';
import type { Offset, PartitionKey, PartitionLog, RecordBatch } from '../../../journal/ports.js';
import { unlessBusy } from '../../../storage/ports.js';
import { FrameSink } from '../../../wire/frame/frame-sink.js';
import { isTopicNameBytes } from '../../../wire/frame/properties.js';
import type { Call, Front } from '../../core/peers/ports.js';
import { readLater } from '../../core/read-later.js';
import type { ShardContext } from '../context.js';
import { isLogOnly } from '../intake/log-only.js';
import { isTooLong, messageOf, replayProperties, topicOf } from '../messages/record.js';
import { isReservedTopic } from '../names/topic-syntax.js';
import { END_REPLAY, READ_REPLAY, type Replayed, type ReplayLog, type ReplayLogs, type ReplayRequest } from './ports.js';

/*
  The leader's side of a replay: it reads its partitions from the places on, piece by piece, each in a turn of its own. It answers when it has found
  something; when it is at the end it waits for the next commit. What it keeps is the question.
*/

/** A request that is not answered yet. */
interface OpenReplay {
  readonly call: Call<Replayed>;
  readonly question: ReplayRequest;
  readonly places: Map<PartitionKey, Offset>;
  /** For `latest`: the last record of each topic, oldest first. */
  readonly latest: Map<string, { readonly place: readonly [PartitionKey, Offset]; readonly timestampMs: number }>;
  /** For `chosen`: what each of the places that were read so far had. */
  readonly chosen: Pick<Replayed, 'frames' | 'streamIds'>[];
  /** It is at the end, and goes on after a commit. */
  isAtEnd: boolean;
}

/** Of one piece. */
const SCAN_BYTES = 256 * 1024;
const FRAMES_BYTES = 128 * 1024;
const FRAMES_MAX = 512;
/** Topics of which a search for the last records remembers where they are. */
const TOPICS_MAX = 50_000;

const frames = new FrameSink();
/** The stream of each of the frames. */
const streamIds: number[] = [];

const NOTHING_REPLAYED: Replayed = { places: [], frames: new Uint8Array(0), streamIds: [], latest: [] };

/** Serves replays from the groups that this shard leads. */
export class ReplayServer {
  readonly #context: ShardContext;
  readonly #logsOf: ReplayLogs;
  /** The open replays, keyed by front and id. */
  readonly #open = new Map<string, OpenReplay>();

  constructor(context: ShardContext, logsOf: ReplayLogs) {
    this.#context = context;
    this.#logsOf = logsOf;
    context.peers.serve(READ_REPLAY, (question, call) => {
      const places = new Map(question.wants === 'chosen' ? [] : question.places);
      const open: OpenReplay = { call, question, places, latest: new Map(), chosen: [], isAtEnd: false };
      this.#open.set(keyOf(call.from, question.id), open);
      context.later(() => this.#serve(open));
    });
    context.peers.serve(END_REPLAY, (id, { from }) => {
      const open = this.#open.get(keyOf(from, id));
      if (open !== undefined) this.#answer(open, NOTHING_REPLAYED);
    });
  }

  /** There may be more for those that wait at the end. Those whose front has died are forgotten here too. */
  onCommitted(): void {
    if (this.#open.size === 0) return;
    for (const [key, open] of this.#open) {
      if (!open.call.isOpen) this.#open.delete(key);
      else if (open.isAtEnd) this.#context.later(() => this.#serve(open));
      open.isAtEnd = false;
    }
  }

  #serve(open: OpenReplay): void {
    const context = this.#context;
    const { call, question } = open;
    if (!call.isOpen) return;
    const logs = this.#logsOf(question.tenant, question.filter).filter(({ log }) => question.groups.includes(log.group.id));
    const outcome = unlessBusy(() => (question.wants === 'chosen' ? readChosen(context, logs, open) : scan(context, logs, open)), 'busy');
    const isAtEnd = outcome === 'end';
    if (question.wants === 'all' ? frames.length > 0 : isAtEnd) {
      const latest = [...open.latest.values()].map(({ place }) => place).sort(([a, at], [b, other]) => a - b || at - other);
      this.#answer(open, { places: [...open.places], frames: frames.cut(), streamIds: [...streamIds], latest });
    } else if (isAtEnd) open.isAtEnd = true;
    else if (outcome === 'busy') readLater(context, () => this.#serve(open));
    else context.later(() => this.#serve(open));
  }

  #answer({ call, question }: OpenReplay, answer: Replayed): void {
    this.#open.delete(keyOf(call.from, question.id));
    call.answer(answer);
  }
}

/** Reads on and collects in `frames`. @throws StoreError busy; `places` is then right after what was collected. */
function scan(context: ShardContext, sources: readonly ReplayLog[], { question, places, latest }: OpenReplay): 'end' | 'more' {
  const piece = new Piece(context, question, question.wants === 'latest' ? latest : null);
  for (const source of sources) {
    const { log } = source;
    if (piece.isFull) return 'more';
    const start = Math.max(places.get(log.key) ?? log.offsetForTimestamp(question.fromMs)?.offset ?? log.stableEnd, log.logStart);
    piece.read(source, start, places);
    if ((places.get(log.key) ?? 0) < log.stableEnd) return 'more';
  }
  return 'end';
}

/** Collects the records at the places, as far as they still exist. @throws StoreError busy; the next call goes on there. */
function readChosen(context: ShardContext, logs: readonly ReplayLog[], { question, chosen }: OpenReplay): 'end' {
  const piece = new Piece(context, question, null);
  const sources = new Map(logs.map((source) => [source.log.key, source]));
  for (const [key, offset] of question.places.slice(chosen.length)) {
    const source = sources.get(key);
    if (source !== undefined && offset >= source.log.logStart) piece.readOne(source, offset);
    chosen.push({ frames: new Uint8Array(frames.cut()), streamIds: streamIds.splice(0) });
  }
  for (const one of chosen) {
    frames.add(one.frames);
    streamIds.push(...one.streamIds);
  }
  return 'end';
}

/** What one turn reads. */
class Piece {
  readonly #context: ShardContext;
  readonly #question: ReplayRequest;
  #bytes = 0;
  #count = 0;

  readonly #latest: OpenReplay['latest'] | null;

  /** @param latest if given, nothing is collected but where the last record of each topic is. */
  constructor(context: ShardContext, question: ReplayRequest, latest: OpenReplay['latest'] | null) {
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
    if (batch.timestamp < fromMs || isLogOnly(batch) || isTooLong(batch, limits.packetBytesMax)) return;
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

function keyOf(from: Front, id: number): string {
  return `${from}.${id}`;
}

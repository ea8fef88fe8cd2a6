import { matchesFilter } from '../../../base/filter-match.js';
import { runTask, type Task, wait } from '../../../base/task.js';
import { eachRecord } from '../../../journal/batch/each-record.js';
import { CODEC } from '../../../journal/batch/layout.js';
import { streamOf } from '../../../journal/partition-key.js';
import type { Offset, PartitionKey, RecordBatch } from '../../../journal/ports.js';
import { unlessBusy } from '../../../storage/ports.js';
import type { Call, Front } from '../../core/peers/ports.js';
import { readLater } from '../../core/read-later.js';
import { isTurnSpent } from '../../core/turn-budget.js';
import type { ShardContext } from '../context.js';
import { isTooLong, messageOf, replayProperties } from '../messages/record.js';
import { CaughtUpReplays, type WaitingReplay } from './caught-up.js';
import { LastValues } from './last-values.js';
import {
  END_REPLAY,
  type LastValuePacing,
  READ_REPLAY,
  type Replayed,
  type ReplayLog,
  type ReplayLogs,
  type ReplayPlaces,
  type ReplayRequest,
} from './ports.js';
import { isCertain, type ScanBudget, type ScanPlace, scanMessages, topicOfMessage } from './scan-messages.js';

/*
  The leader's side of a replay: it reads its partitions from the places on, piece by piece, each in a turn of its own. It answers when it has found
  something; when it is at the end it waits for a message that matches. What it keeps is the question.
*/

/** A request that is not answered yet. */
interface OpenReplay {
  readonly call: Call<Replayed>;
  readonly question: ReplayRequest;
  /** Set while it is at the end of its logs. */
  waiting: WaitingReplay | null;
}

interface Latest {
  readonly place: ReplayPlaces[number];
  readonly timestampMs: number;
}

/** Of one piece. */
const SCAN_BYTES = 512 * 1024;
const FRAMES_BYTES = 128 * 1024;
const FRAMES_MAX = 512;
/** The last values that one answer names. */
const TOPICS_MAX = 50_000;
/** The open requests that a tick checks for a front that has died. */
const CHECKS_PER_TICK = 1024;

const NO_PROPERTIES = new Uint8Array(0);
const NOTHING_REPLAYED: Replayed = { places: [], frames: new Uint8Array(0), streamIds: [], latest: [] };

/** Serves replays from the groups that this shard leads. */
export class ReplayServer {
  readonly #context: ShardContext;
  readonly #logs: ReplayLogs;
  readonly #caughtUp: CaughtUpReplays;
  readonly #lastValues: LastValues;
  /** The open replays, keyed by front and id. */
  readonly #open = new Map<string, OpenReplay>();
  #unchecked: Iterator<[string, OpenReplay], undefined> = this.#open.entries();
  /** The version of the logs that the waiting replays know. */
  #version = 0;

  constructor(context: ShardContext, logs: ReplayLogs, pacing: LastValuePacing = {}) {
    const seed = context.broker.hashSeed;
    this.#context = context;
    this.#logs = logs;
    this.#caughtUp = new CaughtUpReplays(context, seed);
    this.#lastValues = new LastValues(context, { logs, limits: () => context.limits, seed, pacing });
    context.extensions.push({ onTick: () => this.#onTick(), endTurn: () => false });
    context.peers.serve(READ_REPLAY, (question, call) => {
      const key = keyOf(call.from, question.id);
      const open: OpenReplay = { call, question, waiting: null };
      this.#forget(key);
      this.#open.set(key, open);
      context.later(() => this.#run(key, open));
    });
    context.peers.serve(END_REPLAY, (id, { from }) => this.#forget(keyOf(from, id))?.call.answer(NOTHING_REPLAYED));
  }

  onCommitted(): void {
    if (this.#caughtUp.isEmpty) return;
    this.#noticeNewLogs();
    this.#caughtUp.onCommitted();
  }

  #onTick(): void {
    this.#lastValues.onTick();
    this.onCommitted();
    for (let checks = Math.min(CHECKS_PER_TICK, this.#open.size); checks > 0; checks -= 1) {
      const { done, value } = this.#unchecked.next();
      if (done === true) this.#unchecked = this.#open.entries();
      else if (!value[1].call.isOpen) this.#forget(value[0]);
    }
  }

  /** A replay that waits would miss the records of a new partition. */
  #noticeNewLogs(): void {
    const { version } = this.#logs;
    if (version !== this.#version) this.#caughtUp.wakeAll();
    this.#version = version;
  }

  #forget(key: string): OpenReplay | undefined {
    const open = this.#open.get(key);
    this.#open.delete(key);
    if (open?.waiting) this.#caughtUp.delete(open.waiting);
    return open;
  }

  #run(key: string, open: OpenReplay): void {
    const { call, question } = open;
    const isWanted = (): boolean => call.isOpen && this.#open.get(key) === open;
    const { wants } = question;
    const task = wants === 'all' ? this.#readOn(open) : wants === 'latest' ? this.#findLatest(question) : this.#readChosen(question);
    function* whileWanted(): Task<Replayed | null> {
      while (isWanted()) {
        const step = task.next();
        if (step.done === true) return step.value;
        yield step.value;
      }
      return null;
    }
    runTask(this.#context, whileWanted(), undefined, (answer) => {
      if (answer !== null) this.#forget(key)?.call.answer(answer);
    });
  }

  #sourcesOf({ tenant, filter, groups }: ReplayRequest): ReplayLog[] {
    return this.#logs.matching(tenant, filter).filter(({ log }) => groups.includes(log.group.id));
  }

  *#readOn(open: OpenReplay): Task<Replayed> {
    const context = this.#context;
    const { question } = open;
    const places = new Map(question.places.map(([key, next]) => [key, { next }]));
    const found = new FoundMessages(context, question);
    for (;;) {
      const sources = this.#sourcesOf(question);
      const outcome = unlessBusy(() => scan(context, sources, places, found), 'busy');
      if (found.count > 0) return found.answer([...places].map(([key, { next }]) => [key, next]));
      if (outcome === 'busy') yield* wait((resume) => readLater(context, resume));
      else if (outcome === 'more') yield;
      else
        yield* wait((resume) => {
          this.#noticeNewLogs();
          open.waiting = { tenant: question.tenant, filter: question.filter, sources, places, wake: () => context.later(resume) };
          this.#caughtUp.add(open.waiting);
        });
    }
  }

  *#findLatest(question: ReplayRequest): Task<Replayed> {
    const latest = new Map<string, Latest>();
    const places: [PartitionKey, Offset][] = [];
    for (const source of this.#sourcesOf(question)) {
      const { key } = source.log;
      const next = yield* this.#lastValues.find(source, question.filter, ({ topic, offset, timestampMs }) => {
        // A topic is in several partitions if its stream has grown, or its filter has moved to another stream.
        if ((latest.get(topic)?.timestampMs ?? timestampMs) <= timestampMs) latest.set(topic, { place: [key, offset], timestampMs });
        if (latest.size >= 2 * TOPICS_MAX) keepNewest(latest);
      });
      places.push([key, next]);
      if (isTurnSpent(this.#context)) yield;
    }
    keepNewest(latest);
    const sorted = [...latest].sort(([, { place: left }], [, { place: right }]) => left[0] - right[0] || left[1] - right[1]);
    const latestTopics = sorted.map(([topic, { timestampMs }]) => [topic, timestampMs] as const);
    return { ...NOTHING_REPLAYED, places, latest: sorted.map(([, { place }]) => place), latestTopics };
  }

  /** Collects the records at the places, as far as they still exist. Each batch is read once. */
  *#readChosen(question: ReplayRequest): Task<Replayed> {
    const context = this.#context;
    const { places } = question;
    const sources = new Map(this.#sourcesOf(question).map((source) => [source.log.key, source]));
    const found = new FoundMessages(context, question);
    let bytes = 0;
    for (let at = 0; at < places.length;) {
      const [key, offset] = places[at];
      const source = sources.get(key);
      let end = at + 1;
      const take = (batch: RecordBatch): boolean => {
        if (source === undefined || !isCertain(source.log, batch)) return false;
        while (places[end]?.[0] === key && places[end][1] <= batch.lastOffset) end += 1;
        const offsets = new Set(places.slice(at, end).map(([, wanted]) => wanted));
        eachRecord(batch, () => {
          const topic = offsets.has(batch.offset) ? topicOfMessage(source, batch) : null;
          if (topic !== null) found.add(key, topic, batch);
          return batch.offset < places[end - 1][1];
        });
        bytes += batch.codec === CODEC.none ? batch.byteLength : batch.recordsBytes.length;
        return false;
      };
      if (unlessBusy(() => source?.log.read(offset, 1, take), 'busy') === 'busy') yield* wait((resume) => readLater(context, resume));
      else at = end;
      if (bytes < SCAN_BYTES) continue;
      bytes = 0;
      yield;
    }
    return found.answer([]);
  }
}

/** If there are too many topics for one answer, removes those that have been silent longest. */
function keepNewest(latest: Map<string, Latest>): void {
  if (latest.size <= TOPICS_MAX) return;
  const keptFromMs = Float64Array.from(latest.values(), ({ timestampMs }) => timestampMs).sort()[latest.size - TOPICS_MAX];
  for (const [topic, { timestampMs }] of latest) if (timestampMs < keptFromMs) latest.delete(topic);
  for (const [topic, { timestampMs }] of latest) if (latest.size > TOPICS_MAX && timestampMs === keptFromMs) latest.delete(topic);
}

/** Reads one piece. @throws StoreError busy; the places are then right after what was found. */
function scan(
  context: ShardContext,
  sources: readonly ReplayLog[],
  places: Map<PartitionKey, ScanPlace>,
  found: FoundMessages,
): 'end' | 'more' {
  const budget: ScanBudget = { bytes: SCAN_BYTES };
  for (const source of sources) {
    const { log } = source;
    const place = places.getOrInsertComputed(log.key, () => ({ next: log.offsetForTimestamp(found.fromMs)?.offset ?? log.stableEnd }));
    const take = (topic: string, record: RecordBatch): boolean => {
      found.add(log.key, topic, record);
      return !found.isFull;
    };
    if (!scanMessages(context, source, place, budget, take) || found.isFull) return 'more';
  }
  return 'end';
}

/** The frames of one answer. */
class FoundMessages {
  readonly #context: ShardContext;
  readonly #question: ReplayRequest;
  readonly #frames: Uint8Array[] = [];
  /** The stream of each of the frames. */
  readonly #streamIds: number[] = [];
  readonly #timesMs: number[] = [];
  #bytes = 0;

  constructor(context: ShardContext, question: ReplayRequest) {
    this.#context = context;
    this.#question = question;
  }

  get fromMs(): number {
    return this.#question.fromMs;
  }

  get count(): number {
    return this.#frames.length;
  }

  get isFull(): boolean {
    return this.count >= FRAMES_MAX || this.#bytes >= FRAMES_BYTES;
  }

  /** Takes the record if the replay wants it. */
  add(key: PartitionKey, topic: string, record: RecordBatch): void {
    const { nowMs, limits } = this.#context;
    const { filter, sinceMs, fromMs, isPlain } = this.#question;
    if (record.timestamp < fromMs || !matchesFilter(filter, topic) || isTooLong(record, limits.packetBytesMax)) return;
    const message = messageOf(record, nowMs, isPlain === true ? NO_PROPERTIES : replayProperties(key, record), Buffer.from(topic));
    if (message === null || (message.expiresAtMs > 0 && message.expiresAtMs <= nowMs)) return;
    const { frame } = message;
    frame[0] = record.timestamp < sinceMs ? frame[0] | 1 : frame[0] & ~1;
    this.#frames.push(frame);
    this.#streamIds.push(streamOf(key));
    this.#timesMs.push(record.timestamp);
    this.#bytes += frame.length;
  }

  answer(places: ReplayPlaces): Replayed {
    return { places, frames: Buffer.concat(this.#frames), streamIds: this.#streamIds, timesMs: this.#timesMs, latest: [] };
  }
}

function keyOf(from: Front, id: number): string {
  return `${from}.${id}`;
}

import { setTimeout as sleep } from 'node:timers/promises';
import type { SinkPartition } from '../control/ports.js';
import type { BatchLimits, SinkWriter } from '../ports.js';
import { BatchDelivery, takeTargetPosition } from './batch-delivery.js';
import { recallBirthsOfSink } from './births.js';
import { Collector, type CollectorParts } from './collector.js';
import { ConnectorRun } from './connector-run.js';
import { deadLetterCursor, followStreams, streamsOfSink } from './cursors.js';
import { deadLetterStreamOf } from './dead-letters.js';
import { TrackedMemory } from './decoder-memory.js';
import { withConnection, within } from './faults.js';
import { type Cursor, LogReader, placeOfCursor } from './log-reader.js';
import type { ConnectorSite, InputStream } from './ports.js';
import type { Progress } from './progress.js';
import { RefusalStreak } from './refusal-streak.js';
import { Selection } from './selection.js';
import { sinkOf } from './targets.js';

const HOLD_MS = 3000;
/** A written batch is normally noted together with the next one. If that takes longer than this, it is noted by itself. */
const SAVE_MS = 200;
const FOLLOW_MS = 250;
/** A record gets its timestamp before its commit, so a sink with an end reads on for this time. */
const UNTIL_MARGIN_MS = 2000;

/** One sink: it follows its streams, collects batches and delivers them. */
export class SinkRun extends ConnectorRun {
  readonly #streak = new RefusalStreak();
  #selection: Selection | null = null;
  /** The partitions that it reads. Their offsets are in the state. */
  #partitions: readonly Cursor[] = [];
  #heldAtMs = Number.NEGATIVE_INFINITY;

  protected async attempt(progress: Progress): Promise<void> {
    const { site, plan } = this;
    const { filters, streams, sql } = plan.definition;
    // Without its rule a sink would read nothing, and forget its offsets.
    if (filters.length + streams.length + sql.length === 0) throw new Error(plan.fault ?? 'the sink has no filter, stream or rule');
    this.#selection ??= new Selection(plan.definition);
    const selection = this.#selection;
    this.#partitions = await followStreams(site, plan, selection, progress);
    this.#heldAtMs = Number.NEGATIVE_INFINITY;
    await this.begin(progress);
    await progress.save(); // The survey may have found a gap.
    await recallBirthsOfSink({ site, tenant: plan.tenant, selection, cursors: this.#partitions }, progress, this.stopping);
    const ending = new AbortController();
    void this.#watchStreams(selection, progress, ending);
    try {
      if (plan.isEnabled && this.#cursorsOf(progress).some(({ next, stop }) => next < stop))
        await this.#connect(selection, progress, ending.signal);
      else await this.#idle(progress, ending.signal);
    } catch (error) {
      if (error !== ending.signal.reason) throw error;
      await progress.save();
    } finally {
      ending.abort();
    }
  }

  protected async survey(progress: Progress): Promise<void> {
    const { site, plan, owner } = this;
    const { state, savedOffsets } = progress;
    const isFinished = this.#isFinished(progress);
    const cursors = this.#partitions.flatMap((cursor) =>
      cursor.key in savedOffsets ? [{ ...cursor, next: state.offsets[cursor.key] }] : [],
    );
    if (performance.now() - this.#heldAtMs >= HOLD_MS) {
      this.#heldAtMs = performance.now();
      const places = isFinished ? [] : cursors.map((cursor) => placeOfCursor({ ...cursor, next: savedOffsets[cursor.key] }));
      await site.ask('hold', { owner, places, bytesMax: site.holdBytesMax });
    }
    const extents = await site.ask('measure', { tenant: plan.tenant, places: cursors.map(placeOfCursor) });
    const nowMs = Date.now();
    let lag = 0;
    let lagMs = 0;
    const partitions = cursors.map((cursor, at): SinkPartition => {
      const { key, stream, partition, next } = cursor;
      const { start, end, timestampMs } = (isFinished ? null : extents[at]) ?? { start: 0, end: next, timestampMs: null };
      // A running sink finds gaps by reading. What it has already read is not missed, even if it is deleted now.
      if (this.state === 'paused' || progress !== this.progress) progress.noteGap(cursor, start);
      lag += Math.max(0, end - Math.max(start, next));
      lagMs = Math.max(lagMs, nowMs - (timestampMs ?? nowMs));
      return { stream: stream.name, partition, first: state.firsts[key], next, end };
    });
    this.lag = { lag, lagMs, partitions };
  }

  /** Ends the attempt when the sink is stopped, or when its streams are no longer those that it reads. */
  async #watchStreams(selection: Selection, { state }: Progress, ending: AbortController): Promise<void> {
    const textOf = (streams: Iterable<InputStream>): string =>
      JSON.stringify([...streams].map(({ id, partitions, filters }) => [id, partitions, filters]));
    const read = textOf(new Set(this.#partitions.map(({ stream }) => stream)));
    const deadLetters = deadLetterStreamOf(this.site, this.plan)?.id;
    let seen: readonly InputStream[] | null = null;
    while (!ending.signal.aborted) {
      await this.pause(FOLLOW_MS);
      if (this.stopping.aborted) ending.abort();
      const all = this.site.streamsOf(this.plan.tenant);
      if (all === seen) continue;
      seen = all;
      const hasLostDeadLetters = deadLetters !== undefined && !all.some(({ id }) => id === deadLetters);
      if (hasLostDeadLetters || textOf(streamsOfSink(all, selection, state)) !== read) ending.abort();
    }
  }

  async #idle(progress: Progress, signal: AbortSignal): Promise<void> {
    if (this.plan.isEnabled && !this.#isFinished(progress)) throw new Error('no stream exists that the sink could read');
    this.noteState(this.plan.isEnabled ? 'finished' : 'paused');
    while (!signal.aborted) {
      await sleep(FOLLOW_MS);
      await progress.save();
    }
  }

  async #connect(selection: Selection, progress: Progress, signal: AbortSignal): Promise<void> {
    const { site, plan, abandoning } = this;
    const { open, delivery } = sinkOf(site, plan, (record) => progress.addRecord(record));
    await withConnection(open(), delivery.timeoutMs, this.stopping, async (writer) => {
      if (writer.readPosition !== undefined)
        takeTargetPosition(progress, await within(writer.readPosition(), delivery.timeoutMs, this.stopping));
      if (this.state === 'starting') this.noteState('running');
      const write: SinkWriter['write'] = async (batch) => {
        abandoning.throwIfAborted();
        return await within(writer.write(batch), delivery.timeoutMs, abandoning);
      };
      const batches = new BatchDelivery({ progress, write, streak: this.#streak, refusalsMax: delivery.refusalsMax, redact: this.redact });
      const memory = new TrackedMemory(progress.memory);
      const parts = { plan, selection, memory, signal, schemas: site.schemasOf(plan.tenant), isRaw: writer.takesRawPayloads === true };
      const { pending } = progress.state;
      if (pending !== null) {
        const cursors = this.#cursorsOf(progress).map((cursor) => ({ ...cursor, stop: pending.ends[cursor.key] ?? 0 }));
        await batches.deliver(await collectorOf(site, parts, progress, cursors).collectAll(), pending.name);
        this.noteState('running');
      }
      await this.#pump(collectorOf(site, parts, progress, this.#cursorsOf(progress)), batches, delivery.batch, progress, signal);
    });
  }

  /** The next batch is collected while the target writes the previous one. */
  async #pump(collector: Collector, batches: BatchDelivery, limits: BatchLimits, progress: Progress, signal: AbortSignal): Promise<void> {
    const { untilMs } = this.plan.definition;
    let collecting = collector.collect(limits);
    while (true) {
      if (!(await within(collecting, SAVE_MS, signal).then(Boolean, () => false))) await progress.save();
      const collected = await within(collecting, null, signal);
      collecting = collector.collect(limits);
      collecting.catch(() => {}); // Its error is met in the next round, if there is one.
      await batches.deliver(collected, null);
      if (!collected.items.some(({ rows }) => rows.length > 0)) await progress.save();
      this.noteState('running');
      if (untilMs !== null && collected.caughtUpMs > untilMs + UNTIL_MARGIN_MS) break;
    }
    progress.state.finishedMs = untilMs;
    await progress.save();
  }

  #cursorsOf(progress: Progress): Cursor[] {
    const { state } = progress;
    const cursors = this.#isFinished(progress) ? [] : this.#partitions.map((cursor) => ({ ...cursor, next: state.offsets[cursor.key] }));
    const deadLetters = deadLetterCursor(this.site, this.plan, state);
    return deadLetters === null || !(deadLetters.key in state.offsets) ? cursors : [deadLetters, ...cursors];
  }

  #isFinished({ state }: Progress): boolean {
    return state.finishedMs !== null && state.finishedMs === this.plan.definition.untilMs;
  }
}

function collectorOf(site: ConnectorSite, parts: CollectorParts, progress: Progress, cursors: readonly Cursor[]): Collector {
  const reader = new LogReader(site, parts.plan.tenant, cursors);
  reader.onGap = (cursor, to) => progress.noteGap(cursor, to);
  return new Collector(parts, reader);
}

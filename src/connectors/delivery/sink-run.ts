import { setTimeout as sleep } from 'node:timers/promises';
import type { ReadPlace } from '../../broker/queues/connectors/ports.js';
import type { ConnectorPlan, SinkPartition } from '../control/ports.js';
import { type BatchLimits, Refused, type SinkWriter } from '../ports.js';
import { BatchDelivery, type FailedBatch, takeTargetPosition } from './batch-delivery.js';
import { recallBirthsOfSink } from './births.js';
import { type Collected, Collector } from './collector.js';
import { ConnectorRun } from './connector-run.js';
import { deadLetterCursor, followSkips, followStreams, streamsOfSink } from './cursors.js';
import { deadLetterStreamOf } from './dead-letters.js';
import { TrackedMemory } from './decoder-memory.js';
import { textOfFault, withConnection, within } from './faults.js';
import { deliverWithNewerRows, SEARCH_LIMITS } from './keyed-retry.js';
import { type Backlog, LagMeter } from './lag-meter.js';
import { type Cursor, placeOfCursor } from './log-reader.js';
import type { Follower, Lookout } from './lookout.js';
import { type MergeParts, MergingReader } from './merging-reader.js';
import { noteMissingReadings } from './missing-readings.js';
import type { ConnectorSite, InputStream } from './ports.js';
import type { Progress } from './progress.js';
import { RefusalStreak } from './refusal-streak.js';
import { Selection } from './selection.js';
import { sinkOf } from './targets.js';

/** A written batch is normally noted together with the next one. If that takes longer than this, it is noted by itself. */
const SAVE_MS = 200;
const FOLLOW_MS = 250;
/** A record gets its timestamp before its commit, so a sink with an end reads on for this time. */
const UNTIL_MARGIN_MS = 2000;

/** One sink: it follows its streams, collects batches and delivers them. */
export class SinkRun extends ConnectorRun {
  readonly #lookout: Lookout;
  readonly #streak = new RefusalStreak();
  #selection: Selection | null = null;
  #lagMeter: LagMeter | null = null;
  #follower: Follower | null = null;
  #failed: FailedBatch | null = null;
  /** The partitions that it reads. Their offsets are in the state. */
  #partitions: readonly Cursor[] = [];

  constructor(site: ConnectorSite, plan: ConnectorPlan, lookout: Lookout) {
    super(site, plan);
    this.#lookout = lookout;
  }

  protected async attempt(progress: Progress): Promise<void> {
    const { site, plan } = this;
    const { filters, streams, sql } = plan.definition;
    // Without its rule a sink would read nothing, and forget its offsets.
    if (filters.length + streams.length + sql.length === 0) throw new Error(plan.fault ?? 'the sink has no filter, stream or rule');
    this.#selection ??= new Selection(plan.definition);
    const selection = this.#selection;
    this.#lagMeter ??= new LagMeter(site, plan, selection);
    followSkips(plan, progress);
    this.#partitions = await followStreams(site, plan, selection, progress);
    await this.begin(progress);
    await progress.save(); // The survey may have found a gap.
    await recallBirthsOfSink({ site, tenant: plan.tenant, selection, cursors: this.#partitions }, progress, this.stopping);
    const ending = new AbortController();
    const checkStreams = this.#streamCheck(selection, progress, ending);
    void this.#watch(checkStreams, ending);
    const failedBefore = this.#failed?.name;
    try {
      if (plan.isEnabled && this.#cursorsOf(progress).some(({ next, stop }) => next < stop))
        await this.#connect(selection, progress, ending.signal, checkStreams);
      else await this.#idle(progress, ending.signal);
    } catch (error) {
      // The search for the record to skip fails once for each halving, and needs no pause in between.
      if (progress.state.isSkipping && this.#failed?.name !== failedBefore) return;
      if (error !== ending.signal.reason) throw error;
      await progress.save();
    } finally {
      ending.abort();
    }
  }

  protected unreadPlaces(progress: Progress): ReadPlace[] {
    const { savedOffsets } = progress;
    const cursors = this.#isFinished(progress) ? [] : this.#partitions.filter(({ key }) => key in savedOffsets);
    return cursors.map((cursor) => placeOfCursor({ ...cursor, next: savedOffsets[cursor.key] }));
  }

  protected async survey(progress: Progress): Promise<void> {
    const { site, plan } = this;
    const { state, savedOffsets } = progress;
    const isFinished = this.#isFinished(progress);
    const cursors = this.#partitions.flatMap((cursor) =>
      cursor.key in savedOffsets ? [{ ...cursor, next: state.offsets[cursor.key] }] : [],
    );
    const extents = await site.ask('measure', { tenant: plan.tenant, places: cursors.map(placeOfCursor) });
    const backlogs: Backlog[] = [];
    const partitions = cursors.map((cursor, at): SinkPartition => {
      const { key, stream, partition, next } = cursor;
      const { start, end, timestampMs } = (isFinished ? null : extents[at]) ?? { start: 0, end: next, timestampMs: null };
      // A running sink finds gaps by reading. What it has already read is not missed, even if it is deleted now.
      if (this.state === 'paused' || progress !== this.progress) progress.noteGap(cursor, start);
      const firstWanted = this.#follower?.firstWantedFrom(key, next) ?? next;
      backlogs.push({ cursor: { ...cursor, next: Math.max(start, firstWanted), stop: end }, timestampMs });
      const first = state.firsts[key];
      return { stream: stream.name, partition, first, unchangedFrom: state.selection?.since[key] ?? first, next, end };
    });
    if (this.#lagMeter !== null)
      this.lag = { ...(await this.#lagMeter.measure(backlogs)), partitions, selectionDigest: state.selection?.digest };
  }

  /** Ends the attempt when the sink is stopped, or when its streams change. */
  async #watch(checkStreams: () => void, ending: AbortController): Promise<void> {
    while (!ending.signal.aborted) {
      await this.pause(FOLLOW_MS);
      if (this.stopping.aborted) ending.abort();
      checkStreams();
    }
  }

  /** @returns a function that ends the attempt if the sink's streams are no longer those that it reads. */
  #streamCheck(selection: Selection, { state }: Progress, ending: AbortController): () => void {
    const textOf = (streams: Iterable<InputStream>): string =>
      JSON.stringify([...streams].map(({ id, partitions, filters }) => [id, partitions, filters]));
    const read = textOf(new Set(this.#partitions.map(({ stream }) => stream)));
    const deadLetters = deadLetterStreamOf(this.site, this.plan)?.id;
    let seen: readonly InputStream[] | null = null;
    return () => {
      const all = this.site.streamsOf(this.plan.tenant);
      if (all === seen) return;
      seen = all;
      const hasLostDeadLetters = deadLetters !== undefined && !all.some(({ id }) => id === deadLetters);
      if (hasLostDeadLetters || textOf(streamsOfSink(all, selection, state)) !== read) ending.abort();
    };
  }

  async #idle(progress: Progress, signal: AbortSignal): Promise<void> {
    if (this.plan.isEnabled && !this.#isFinished(progress)) throw new Error('no stream exists that the sink could read');
    this.noteState(this.plan.isEnabled ? 'finished' : 'paused');
    while (!signal.aborted) {
      await sleep(FOLLOW_MS);
      await progress.save();
    }
  }

  async #connect(selection: Selection, progress: Progress, signal: AbortSignal, checkStreams: () => void): Promise<void> {
    const { site, plan, abandoning } = this;
    const { open, delivery } = sinkOf(site, plan, (record) => progress.addRecord(record));
    await withConnection(open(), delivery.timeoutMs, this.stopping, async (writer) => {
      if (writer.readPosition !== undefined)
        takeTargetPosition(progress, await within(writer.readPosition(), delivery.timeoutMs, this.stopping));
      if (this.state === 'starting') this.noteState('running');
      const write: SinkWriter['write'] = async (batch) => {
        abandoning.throwIfAborted();
        try {
          const leftOut = await within(writer.write(batch), delivery.timeoutMs, abandoning);
          noteMissingReadings(site, plan, progress.state, batch.rows, leftOut);
          return leftOut;
        } catch (error) {
          if (!(error instanceof Refused)) this.#failed = { name: batch.name, reason: textOfFault(error) };
          throw error;
        }
      };
      const batches = new BatchDelivery({
        progress,
        write,
        dropsExpired: writer.dropsExpired,
        streak: this.#streak,
        failed: this.#failed,
        refusalsMax: delivery.refusalsMax,
        redact: this.redact,
      });
      const memory = new TrackedMemory(progress.memory);
      const parts = { plan, selection, memory, signal, schemas: site.schemasOf(plan.tenant), isRaw: writer.takesRawPayloads === true };
      const { readKeys } = writer;
      const merging: MergeParts = {
        site,
        tenant: plan.tenant,
        isStrict: readKeys !== undefined,
        onGap: (cursor, to) => progress.noteGap(cursor, to),
        checkStreams: () => {
          checkStreams();
          signal.throwIfAborted();
        },
      };
      const collectorOf = (cursors: readonly Cursor[], follower?: Follower): Collector =>
        new Collector(parts, new MergingReader({ ...merging, follower }, cursors));
      const redeliver = async (collected: Collected, name: string | null): Promise<void> => {
        const retry = { ...parts, site, progress, batches, partitions: this.#partitions, limits: delivery.batch };
        if (readKeys === undefined) await batches.deliver(collected, name);
        else await deliverWithNewerRows({ ...retry, readKeys: () => within(readKeys(), delivery.timeoutMs, signal) }, collected, name);
        this.noteState('running');
      };
      const { pending } = progress.state;
      if (pending !== null) {
        const cursors = this.#cursorsOf(progress).map((cursor) => ({ ...cursor, stop: pending.ends[cursor.key] ?? 0 }));
        await redeliver(await collectorOf(cursors).collectAll(), pending.name);
      }
      progress.state.isSkipping = false;
      // Retried dead letters are older than the unread records, so they go first.
      for (const cursor of this.#deadLetterCursors(progress)) {
        const letters = collectorOf([cursor]);
        while (cursor.next < cursor.stop) await redeliver(await letters.collect(readKeys ? SEARCH_LIMITS : delivery.batch), null);
      }
      await progress.save();
      const cursors = this.#streamCursors(progress);
      if (cursors.length === 0) return;
      const pump = (collector: Collector): Promise<void> => this.#pump(collector, batches, delivery.batch, progress, signal);
      // A sink with an end has to know that it has read everything up to a time.
      if (selection.input.streams.length > 0 || plan.definition.untilMs !== null) await pump(collectorOf(cursors));
      else
        await this.#lookout.follow(selection.input.filters, (follower) => {
          this.#follower = follower;
          return pump(collectorOf(cursors, follower));
        });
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
    return [...this.#deadLetterCursors(progress), ...this.#streamCursors(progress)];
  }

  #streamCursors(progress: Progress): Cursor[] {
    return this.#isFinished(progress) ? [] : this.#partitions.map((cursor) => ({ ...cursor, next: progress.state.offsets[cursor.key] }));
  }

  #deadLetterCursors({ state }: Progress): Cursor[] {
    const cursor = deadLetterCursor(this.site, this.plan, state);
    return cursor !== null && cursor.key in state.offsets ? [cursor] : [];
  }

  #isFinished({ state }: Progress): boolean {
    return state.finishedMs !== null && state.finishedMs === this.plan.definition.untilMs;
  }
}

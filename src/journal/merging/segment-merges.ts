import type { Clock } from '../../base/clock.js';
import type { EventLoop, Timer } from '../../base/event-loop.js';
import { GrowthMeter } from '../../base/growth-meter.js';
import { type SegmentId, StoreError } from '../../storage/ports.js';
import type { SealedPart } from '../log/batch-rows.js';
import type { Lane } from '../log/lane.js';
import type { Partition } from '../log/partition.js';
import type { SegmentUse } from '../log/sparse-segments.js';
import { EntryWindows } from './entry-windows.js';
import { isMergeable, mergeRuleOf } from './merge-rules.js';
import { BlockWriter, RecordBlocks } from './merged-blocks.js';
import type { MergeRule, MergeTask, Merging } from './ports.js';

const SAMPLES = 8;
const SAMPLE_BYTES = 32 * 1024;
/** A segment is merged if its file would shrink to this share, and at least the other share of its records can be merged. */
const FILE_SHARE_MAX = 0.8;
const MERGEABLE_SHARE_MIN = 1 / 8;
/** The file of a segment without records has 12 KiB, so a smaller one than this cannot shrink. */
const FILE_BYTES_MIN = 24 * 1024;
/** At a peak it keeps this share of its rate. That follows 3,000 readings a second. */
const PEAK_RATE_SHARE = 1 / 8;
/** A busy lane begins no merge while it is written so much faster than that. */
const OUTRUN_FACTOR = 2;
const LOAD_PERIOD_MS = 2000;
/** A lane rewrites one segment at a time. So a merge that gets too little of the CPU gives up, and lets compaction go on for a while. */
const LATE_MS = 30_000;
const LATE_FACTOR = 4;
const REST_MS = 30_000;

interface Unmerged {
  readonly partition: Partition;
  readonly part: SealedPart;
  readonly rule: MergeRule;
}

/** An estimate from samples of the unmerged parts of a segment. `mergeable` and `saved` are shares of their bytes. */
interface Estimate {
  readonly mergeable: number;
  readonly saved: number;
  readonly partCount: number;
}

export interface MergeTools extends Merging {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly loop: EventLoop;
}

/** The merge of one segment. */
export interface MergeJob {
  readonly id: SegmentId;
  /** The estimated size of the result. */
  readonly bytes: number;
  readonly windows: EntryWindows;
  /** Waits until the rate allows the next portion. @throws StoreError closed, to give up. */
  readonly pause: () => Promise<void>;
}

/** Decides which sealed segments of one lane are worth merging, and paces that work. */
export class SegmentMerges {
  readonly #lane: Lane;
  readonly #tools: MergeTools;
  readonly #estimates = new Map<SegmentId, Estimate>();
  #notBeforeMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;
  #isDiskLow = false;
  readonly #written = new GrowthMeter(LOAD_PERIOD_MS);
  /** Ends the present wait. */
  #interrupt: () => void = () => {};

  constructor(lane: Lane, tools: MergeTools) {
    this.#lane = lane;
    this.#tools = tools;
  }

  get #mayWork(): boolean {
    const { clock, rate } = this.#tools;
    return !this.#isClosed && rate() > 0 && this.#lane.pins.allowsRewrite && clock.monotonicMs() >= this.#notBeforeMs;
  }

  get #mayBegin(): boolean {
    return this.#mayWork && !this.#lane.outrunsMerging;
  }

  /** The time that the present rate gives to this many bytes. */
  #timeFor(bytes: number): number {
    const { rate, merger } = this.#tools;
    return (bytes * 1000) / (rate() * Math.max(PEAK_RATE_SHARE, this.#isDiskLow ? 1 : (merger.spareShare?.() ?? 1)));
  }

  /** The newest segment goes first, because it will be kept longest. @throws StoreError busy or closed. */
  async *jobs(uses: readonly SegmentUse[]): AsyncGenerator<MergeJob> {
    if (!this.#mayBegin) return;
    const unmerged = this.#unmergedParts();
    for (const id of this.#estimates.keys()) if (!unmerged.has(id)) this.#estimates.delete(id);
    for (const { id, liveBytes, fileBytes } of uses.toReversed()) {
      const parts = unmerged.get(id);
      if (!this.#mayBegin) return;
      if (parts === undefined || !this.#lane.isSealed(id) || fileBytes < Math.min(FILE_BYTES_MIN, this.#lane.segmentBytes / 2)) continue;
      const partBytes = parts.reduce((sum, { part }) => sum + part.bytes, 0);
      if (partBytes < liveBytes * MERGEABLE_SHARE_MIN) continue;
      const known = this.#estimates.get(id);
      const estimate = known?.partCount === parts.length ? known : await this.#sample(parts, partBytes);
      this.#estimates.set(id, estimate);
      if (partBytes * estimate.mergeable < liveBytes * MERGEABLE_SHARE_MIN || !this.#isAlive(id)) continue;
      const bytes = liveBytes - partBytes * estimate.saved;
      // After a split, several lanes have the file, and its space is free only when all have rewritten their parts.
      if (bytes * (this.#lane.store.linksOf?.(id) ?? 1) <= fileBytes * FILE_SHARE_MAX) yield this.#job(id, bytes);
    }
  }

  /** On a low disk it runs at its full rate: it makes room, and other rewrites that would do so wait for it. */
  onTick(isDiskLow: boolean): void {
    const { clock, merger } = this.#tools;
    this.#isDiskLow = isDiskLow;
    const bytesPerSecond = this.#written.perSecond(clock.monotonicMs(), this.#lane.bytesSent);
    if (bytesPerSecond === null) return;
    const isOutrun = this.#timeFor(bytesPerSecond) > OUTRUN_FACTOR * 1000;
    this.#lane.outrunsMerging = isOutrun && (merger.spareShare?.() ?? 1) < 1;
  }

  close(): void {
    this.#isClosed = true;
    this.#interrupt();
  }

  #unmergedParts(): Map<SegmentId, Unmerged[]> {
    const bySegment = new Map<SegmentId, Unmerged[]>();
    for (const group of this.#lane.groups)
      for (const partition of group.partitions()) {
        const rule = partition.sealed.length === 0 ? null : mergeRuleOf(partition);
        if (rule === null) continue;
        for (const part of partition.sealed)
          if (part.savedBytes === 0) bySegment.getOrInsertComputed(part.segment, () => []).push({ partition, part, rule });
      }
    return bySegment;
  }

  /** Merges a few pieces that are spread evenly over the bytes of the parts. */
  async #sample(parts: readonly Unmerged[], partBytes: number): Promise<Estimate> {
    let [mergeable, saved, before, taken] = [0, 0, 0, 0];
    for (const unmerged of parts) {
      const { first, end, bytes } = unmerged.part;
      for (; taken < SAMPLES && (taken / SAMPLES) * partBytes < before + bytes; taken += 1) {
        const share = ((taken / SAMPLES) * partBytes - before) / bytes;
        const piece = readPiece(unmerged, first + Math.floor(share * (end - first)));
        const { blocks } = piece.task;
        const merged = blocks.length === 0 ? blocks : await this.#merge(piece.task);
        // The result decides, because a rewrite that merges nothing would be repeated without end.
        const mergedBytes = hasMergedBatch(merged) ? piece.mergeableBytes : 0;
        mergeable += mergedBytes / Math.max(1, piece.bytes) / SAMPLES;
        saved += Math.min(blocks.length - merged.length, mergedBytes) / Math.max(1, piece.bytes) / SAMPLES;
        await this.#rest(this.#timeFor(piece.bytes));
      }
      before += bytes;
    }
    return { mergeable, saved, partCount: parts.length };
  }

  #job(id: SegmentId, bytes: number): MergeJob {
    const { clock } = this.#tools;
    const windows = new EntryWindows(this.#lane.groups, (task) => this.#merge(task));
    let paced = { atMs: clock.monotonicMs(), bytes: 0 };
    let lateAtMs = paced.atMs + LATE_MS;
    const pause = async (): Promise<void> => {
      const nowMs = clock.monotonicMs();
      const portionMs = this.#timeFor(windows.takenBytes - paced.bytes);
      lateAtMs += LATE_FACTOR * portionMs;
      if (nowMs > lateAtMs) this.#notBeforeMs = nowMs + REST_MS;
      await this.#rest(paced.atMs + portionMs - nowMs);
      paced = { atMs: clock.monotonicMs(), bytes: windows.takenBytes };
      if (!this.#isAlive(id)) throw new StoreError('closed', 'the records of the segment have expired');
    };
    return { id, bytes, windows, pause };
  }

  #isAlive(id: SegmentId): boolean {
    return this.#lane.groups.some(({ records }) => records.isAlive(id));
  }

  async #merge(task: MergeTask): Promise<Uint8Array> {
    const merged = await this.#waitFor<Uint8Array | null>((done) => void this.#tools.merger.merge(task).then(done));
    if (merged !== null) return merged;
    this.#notBeforeMs = this.#tools.clock.monotonicMs() + REST_MS;
    throw new StoreError('closed', 'the batches could not be merged');
  }

  /** Other work has a turn in any case. */
  #rest(delayMs: number): Promise<void> {
    const { loop } = this.#tools;
    return this.#waitFor((done) => {
      if (delayMs >= 1) return loop.after(delayMs, done);
      loop.soon(done);
      return undefined;
    });
  }

  /** A closing journal does not wait for a thread that may get no CPU. */
  async #waitFor<Result = void>(start: (done: (result: Result) => void) => Timer | undefined): Promise<Result> {
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    const stop = (): void => reject(new StoreError('closed', 'merging has to wait'));
    if (this.#mayWork) {
      const timer = start((result) => (this.#mayWork ? resolve(result) : stop()));
      this.#interrupt = () => {
        timer?.cancel();
        stop();
      };
    } else stop();
    return await promise;
  }
}

function hasMergedBatch(blocks: Uint8Array): boolean {
  for (const block = new RecordBlocks(blocks, 0); block.next();) if (block.batch.isMerged) return true;
  return false;
}

function readPiece({ partition, part, rule }: Unmerged, offset: number): { task: MergeTask; bytes: number; mergeableBytes: number } {
  const blocks = new BlockWriter();
  let [bytes, mergeableBytes] = [0, 0];
  partition.read(Math.max(offset, partition.localStart), SAMPLE_BYTES, (batch, sequences) => {
    if (batch.baseOffset >= part.end) return false;
    bytes += batch.byteLength;
    if (!isMergeable(batch, rule)) return true;
    mergeableBytes += batch.byteLength;
    blocks.addBatch(partition.key, sequences.of(0), batch.stored);
    return true;
  });
  return { task: { blocks: blocks.take(), rules: new Map([[partition.key, rule]]) }, bytes, mergeableBytes };
}

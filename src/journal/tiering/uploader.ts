import { ObjectError, type RemoteStorage } from '../../storage/objects/ports.js';
import type { Group } from '../log/group.js';
import type { Partition } from '../log/partition.js';
import { addObject } from '../log/remote-parts.js';
import type { Offset } from '../ports.js';
import { ChunkPool } from '../remote/chunk-pool.js';
import { buildObject } from '../remote/object-builder.js';
import { claimFolder, newObjectName } from './object-names.js';
import { packParts } from './pack-object.js';
import type { TieringTools } from './tools.js';

/** One object is packed while another is on its way. Each is in memory until it is verified. */
const UPLOADS_MAX = 2;
/** It bounds the row of an object in the manifest. */
const PARTS_MAX = 1000;
/** With this many objects to upload, a group does not wait for the merging of its batches. */
const MERGED_LAG_MAX = 4;
/** The memory of past uploads is given up after this time without one. */
const POOL_IDLE_MS = 30_000;
/** The pauses after failures in a row. */
const RETRY_MS: readonly number[] = [1000, 2000, 4000, 8000, 15_000];

/** The records of a partition that wait for their upload. */
export interface Backlog {
  /** None of them was committed much earlier. Times are by the monotonic clock. */
  sinceMs: number;
  /** The partition ended here at that time. */
  markedEnd: Offset;
  markedMs: number;
  /** Records below it are uploaded without waiting for more. */
  hurriedTo: Offset;
}

/** Uploads the records of tiered partitions, and adds them to the manifests of their groups. */
export class Uploader {
  readonly backlogs: Map<Partition, Backlog> = new Map();
  /** Objects that are on their way, and must not be taken for orphans. */
  readonly names: Set<string> = new Set();
  uploadedBytes = 0;
  fault: string | null = null;
  /** The disk is short of space, so whatever keeps a closed segment on it is due. */
  isPressed = false;
  readonly #tools: TieringTools;
  readonly #remote: RemoteStorage | null;
  readonly #busy = new Set<Group>();
  /** Groups whose last pack got nothing. They wait for the next round. */
  readonly #resting = new Set<Group>();
  readonly #pool = new ChunkPool();
  #usedMs = 0;
  #failures = 0;
  #notBeforeMs = 0;

  constructor(tools: TieringTools, remote: RemoteStorage | null) {
    this.#tools = tools;
    this.#remote = remote;
  }

  /** Once a second. @param tiered the partitions whose records belong in the store. */
  round(tiered: readonly Partition[]): void {
    const waiting = new Set(tiered.filter(({ uploadFrom, stableEnd }) => uploadFrom < stableEnd));
    for (const partition of this.backlogs.keys()) if (!waiting.has(partition)) this.backlogs.delete(partition);
    for (const partition of waiting) this.#backlogOf(partition);
    this.#resting.clear();
    if (this.#tools.clock.monotonicMs() - this.#usedMs >= POOL_IDLE_MS) this.#pool.clear();
    this.#startDue();
  }

  /** Makes the records that the partitions have now due. */
  hurry(partitions: readonly Partition[]): void {
    for (const partition of partitions)
      if (partition.uploadFrom < partition.stableEnd) this.#backlogOf(partition).hurriedTo = partition.stableEnd;
    this.#startDue();
  }

  /** The group that has waited longest goes first, and so does such a partition within it. */
  #startDue(): void {
    const remote = this.#remote;
    const { clock, random, isClosed } = this.#tools;
    if (remote === null || isClosed() || clock.monotonicMs() < this.#notBeforeMs) return;
    const byGroup = new Map<Group, Partition[]>();
    for (const [partition] of [...this.backlogs].sort(([, a], [, b]) => a.sinceMs - b.sinceMs)) {
      const partitions = byGroup.get(partition.group) ?? [];
      byGroup.set(partition.group, partitions);
      partitions.push(partition);
    }
    for (const [group, partitions] of byGroup) {
      if (this.#busy.has(group) || this.#resting.has(group)) continue;
      const folder = claimFolder(group, random);
      if (folder === null || this.#busy.size >= (this.#failures > 0 ? 1 : UPLOADS_MAX) || !this.#isDue(partitions)) continue;
      this.#busy.add(group);
      void this.#upload(remote, group, folder, partitions.slice(0, PARTS_MAX)).then(() => {
        this.#busy.delete(group);
        this.#startDue();
      });
    }
  }

  #isDue(partitions: readonly Partition[]): boolean {
    const { objectBytes, uploadIntervalMs } = this.#tools.limits();
    const dueMs = this.#tools.clock.monotonicMs() - uploadIntervalMs;
    let bytes = 0;
    for (const partition of partitions) {
      const { sinceMs, hurriedTo } = this.#backlogOf(partition);
      const { uploadFrom } = partition;
      if (sinceMs <= dueMs || uploadFrom < hurriedTo || (this.isPressed && uploadFrom < partition.sealedEnd)) return true;
      bytes += partition.lagBytes;
    }
    return bytes >= objectBytes;
  }

  async #upload(remote: RemoteStorage, group: Group, folder: string, partitions: readonly Partition[]): Promise<void> {
    const { clock, random, limits, isClosed } = this.#tools;
    const startedMs = clock.monotonicMs();
    const ends = partitions.map(({ stableEnd }) => stableEnd);
    const { objectBytes } = limits();
    const hasTime = (): boolean =>
      !this.isPressed &&
      !this.#tools.lanes.some(({ outrunsMerging }) => outrunsMerging) &&
      partitions.reduce((sum, { lagBytes }) => sum + lagBytes, 0) < objectBytes * MERGED_LAG_MAX;
    const parts = await packParts(this.#tools, partitions, objectBytes, this.#pool, hasTime);
    if (parts.length === 0 || isClosed()) {
      this.#resting.add(group);
      return;
    }
    const { pieces, places } = buildObject(parts);
    const name = newObjectName(folder, clock.nowMs(), random);
    this.names.add(name);
    try {
      const stored = await remote.upload(name, pieces);
      if (isClosed()) return;
      addObject(group, stored, places);
      this.uploadedBytes += stored.bytes;
      this.#onSuccess();
    } catch (error) {
      if (!(error instanceof ObjectError)) throw error;
      this.#onFailure(error);
      return;
    } finally {
      this.names.delete(name);
      this.#pool.give(pieces);
      this.#usedMs = clock.monotonicMs();
    }
    for (const [at, partition] of partitions.entries()) this.#onUploaded(partition, ends[at], startedMs);
  }

  /** @param packedTo where the partition ended when its pack began. */
  #onUploaded(partition: Partition, packedTo: Offset, startedMs: number): void {
    const backlog = this.backlogs.get(partition);
    if (backlog === undefined) return;
    if (partition.uploadFrom >= partition.stableEnd) this.backlogs.delete(partition);
    else if (partition.uploadFrom >= packedTo) backlog.sinceMs = startedMs;
    else if (partition.uploadFrom >= backlog.markedEnd) {
      // The object was full first. What is left came after the last mark.
      backlog.sinceMs = backlog.markedMs;
      backlog.markedEnd = packedTo;
      backlog.markedMs = startedMs;
    }
  }

  #backlogOf(partition: Partition): Backlog {
    const nowMs = this.#tools.clock.monotonicMs();
    const backlog = this.backlogs.get(partition) ?? { sinceMs: nowMs, markedEnd: partition.stableEnd, markedMs: nowMs, hurriedTo: 0 };
    this.backlogs.set(partition, backlog);
    return backlog;
  }

  #onSuccess(): void {
    if (this.fault !== null) this.#tools.log.info('storage.uploads-resumed', 'records are uploaded to the remote store again', {});
    this.fault = null;
    this.#failures = 0;
  }

  #onFailure({ fault, message }: ObjectError): void {
    if (this.fault === null)
      this.#tools.log.warn('storage.upload-failed', 'an upload failed; its records stay on the local disk', { fault, why: message });
    this.fault = message;
    this.#notBeforeMs = this.#tools.clock.monotonicMs() + RETRY_MS[Math.min(this.#failures, RETRY_MS.length - 1)];
    this.#failures += 1;
  }
}

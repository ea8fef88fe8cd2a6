import type { Clock } from '../../../base/clock.js';
import type { ReplicaDisks } from '../../../journal/replication/ports.js';
import type { NodeId } from '../../../raft/messages.js';
import type { Directory } from './directory.js';
import type { NodeHealth } from './node-health.js';

/** A measurement is used for this time while the disk is far from full, and for the shorter time otherwise. */
const REUSE_MS = 1000;
const NEARLY_FULL_REUSE_MS = 5;
/** All threads together do not write this much in a second. */
const FAR_FROM_FULL_BYTES = 8 * 2 ** 30;
/** The announced free space of a busy node is about this old. */
const ANNOUNCEMENT_MS = 200;

export interface DiskViewParts {
  readonly clock: Clock;
  readonly directory: Pick<Directory, 'threadsOf' | 'lanes'>;
  readonly health: Pick<NodeHealth, 'roomOf' | 'freeBytesOf'>;
  measureFreeBytes(): number;
  reserveBytes(): number;
}

/** Tells the copies on one thread the free space of their own disk and of the other nodes. */
export class DiskView {
  readonly #parts: DiskViewParts;
  #freeBytes = 0;
  #measuredMs = Number.NEGATIVE_INFINITY;
  #sample = { atMs: Number.NEGATIVE_INFINITY, freeBytes: 0 };
  /** The space that this node's disk has lately lost in `ANNOUNCEMENT_MS`. */
  #recentUseBytes = 0;

  constructor(parts: DiskViewParts) {
    this.#parts = parts;
  }

  of(lane: number): ReplicaDisks {
    const { directory, health, reserveBytes } = this.#parts;
    return {
      reserveBytes,
      ownFreeBytes: (comingBytes) => this.#ownFreeBytes(comingBytes),
      announcedFreeBytes: (node) => health.freeBytesOf(node) ?? Number.POSITIVE_INFINITY,
      usableBytes: (node) => this.#usableBytes(node),
      isOutOfRoom: (node) => directory.threadsOf(node).some(([, { outOfRoom }]) => outOfRoom?.includes(lane)),
      mayBeInSync: (node) => directory.lanes.get(lane)?.inSync.includes(node) !== false,
    };
  }

  #ownFreeBytes(comingBytes: number): number {
    const { clock, measureFreeBytes } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#measuredMs >= (this.#freeBytes < FAR_FROM_FULL_BYTES ? NEARLY_FULL_REUSE_MS : REUSE_MS)) {
      this.#measuredMs = nowMs;
      this.#freeBytes = measureFreeBytes();
      this.#maybeSample(nowMs);
    }
    const freeBytes = this.#freeBytes;
    this.#freeBytes -= comingBytes;
    return freeBytes;
  }

  #maybeSample(nowMs: number): void {
    const { atMs, freeBytes } = this.#sample;
    if (nowMs - atMs < ANNOUNCEMENT_MS) return;
    this.#recentUseBytes = (Math.max(0, freeBytes - this.#freeBytes) * ANNOUNCEMENT_MS) / (nowMs - atMs);
    this.#sample = { atMs: nowMs, freeBytes: this.#freeBytes };
  }

  /** Nodes can have different reserves, so another node's room is counted on top of this node's reserve. */
  #usableBytes(node: NodeId): number {
    const { health } = this.#parts;
    const roomBytes = health.roomOf(node);
    const reserveBytes = this.#parts.reserveBytes();
    if (roomBytes === null) return Number.POSITIVE_INFINITY;
    if (roomBytes === 0) return Math.max(0, Math.min(reserveBytes - 1, health.freeBytesOf(node) ?? reserveBytes));
    // Since its announcement, the other node has probably written as much as this one.
    return roomBytes + reserveBytes - Math.min(this.#recentUseBytes, reserveBytes / 2);
  }
}

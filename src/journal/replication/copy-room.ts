import type { Message, NodeId } from '../../raft/messages.js';
import { segmentOf } from './operation.js';
import type { ReplicaHost } from './ports.js';

/*
  How a copy uses the end of its disk. The marks are multiples of the reserve, `journal.free_space_min`:

    below 2      the Raft log keeps only the entries that are still needed
    below 1      the node counts as full. Leaders refuse records if most voters are full (majority-room.ts)
    below 1/2    the copy takes no entries if the lane can do without it, until 3/4 are free again
    below 1/8    even a copy that the lane needs takes no large appends. The rest is for votes, checkpoints and removals
*/
const LOW_SHARE = 2;
const PAUSE_SHARE = 1 / 2;
const RESUME_SHARE = 3 / 4;
const LAST_SHARE = 1 / 8;
/** Appends up to this size fit into the write-ahead log, whose space is allocated already. */
const SMALL_BYTES_MAX = 16 * 1024;
/** Such appends still reach the lane's store. With a tiny reserve, a few of them would use up its last part, so they must be smaller. */
const SMALL_APPEND_SHARE = 1 / 256;
/** An entry may be written twice: to the Raft log, and to the lane's store. */
const WRITES_PER_ENTRY = 2;
/** After a refusal the copy counts as out of room for this time, in which the leader tries again. */
const REFUSAL_MS = 5000;

type RoomHost = Pick<ReplicaHost, 'self' | 'disks' | 'network' | 'clock' | 'log'>;

/** Decides whether the disk has room for what the leader sends to this copy. */
export class CopyRoom {
  readonly #host: RoomHost;
  readonly #voters: () => readonly NodeId[];
  #isPaused = false;
  #refusedMs = Number.NEGATIVE_INFINITY;

  constructor(host: RoomHost, voters: () => readonly NodeId[]) {
    this.#host = host;
    this.#voters = voters;
  }

  get isOutOfRoom(): boolean {
    return this.#isPaused || this.#host.clock.monotonicMs() - this.#refusedMs < REFUSAL_MS;
  }

  get isDiskLow(): boolean {
    const { disks } = this.#host;
    return disks.ownFreeBytes(0) < disks.reserveBytes() * LOW_SHARE;
  }

  /** @returns false if the append must be dropped, as if the network had lost it. */
  admits({ entries }: Message): boolean {
    if (this.#isPaused) return false;
    if (entries.length === 0) return true;
    const { disks } = this.#host;
    let bytes = 0;
    for (const { data } of entries) bytes += data.length;
    const leftBytes = disks.ownFreeBytes(WRITES_PER_ENTRY * bytes) - WRITES_PER_ENTRY * bytes;
    const reserveBytes = disks.reserveBytes();
    if (leftBytes >= reserveBytes * PAUSE_SHARE) return this.#admit();
    // If two copies reach the threshold together, only the fuller one pauses.
    if (this.#isDispensable((node) => this.#hasMoreRoom(node))) {
      this.#refuse();
      this.#isPaused = true;
      return false;
    }
    let appendBytes = 0;
    for (const { data } of entries) if (segmentOf('append', data) !== null) appendBytes += data.length;
    const isLargeAppend = appendBytes > SMALL_BYTES_MAX || (reserveBytes > 0 && appendBytes > reserveBytes * SMALL_APPEND_SHARE);
    const fits = isLargeAppend ? leftBytes >= reserveBytes * LAST_SHARE : bytes <= SMALL_BYTES_MAX || leftBytes >= 0;
    return fits ? this.#admit() : this.#refuse();
  }

  /** Whether a fill may write this much more. */
  admitsFill(bytes: number): boolean {
    const { disks } = this.#host;
    const share = this.#isDispensable(() => true) ? PAUSE_SHARE : LAST_SHARE;
    return disks.ownFreeBytes(0) - bytes >= disks.reserveBytes() * share ? this.#admit() : this.#refuse();
  }

  onTick(): void {
    if (!this.#isPaused) return;
    const { disks } = this.#host;
    if (disks.ownFreeBytes(0) < disks.reserveBytes() * RESUME_SHARE && this.#isDispensable(() => true)) return;
    this.#isPaused = false;
    this.#admit();
  }

  #admit(): true {
    this.#refusedMs = Number.NEGATIVE_INFINITY;
    return true;
  }

  #refuse(): false {
    const { clock, log } = this.#host;
    if (!this.isOutOfRoom)
      log.warn('lane.no-room', "this node's copy of a lane falls behind, because the disk has no room for it", { code: 'RMQ-1019' });
    this.#refusedMs = clock.monotonicMs();
    return false;
  }

  /** Whether the other voters that take entries, and pass the test, are a majority. */
  #isDispensable(counts: (node: NodeId) => boolean): boolean {
    const { self, network, disks } = this.#host;
    const voters = this.#voters();
    const takesEntries = (node: NodeId): boolean => network.isReachable(node) && !disks.isOutOfRoom(node) && disks.mayBeInSync(node);
    // A copy that was never filled knows no voters, and cannot be needed for a commit.
    return voters.length === 0 || 2 * voters.filter((node) => node !== self && takesEntries(node) && counts(node)).length > voters.length;
  }

  #hasMoreRoom(node: NodeId): boolean {
    const { self, disks } = this.#host;
    const own = Math.min(disks.announcedFreeBytes(self), disks.reserveBytes());
    const other = disks.announcedFreeBytes(node);
    return other > own || (other === own && node < self);
  }
}

import { decodeMark } from '../../raft/driver/snapshot-mark.js';
import type { NodeId } from '../../raft/messages.js';
import { type SegmentId, StoreError } from '../../storage/ports.js';
import type { CopyGuard } from './copy-guard.js';
import type { LaneCopy } from './lane-copy.js';
import type { FillAnswer, Manifest, ReplicaHost } from './ports.js';
import type { ReplicaLog } from './replica-log.js';
import { readSplit, splitOperation } from './split-row.js';

const ASK_MS = 1000;
/** With less free space, a record of the Raft log may not fit until something has been removed. */
const RECORD_ROOM_BYTES = 256 * 1024;

export interface PrunerParts {
  readonly host: Pick<ReplicaHost, 'network' | 'disks' | 'clock' | 'random' | 'log'>;
  readonly copy: LaneCopy;
  readonly log: ReplicaLog;
  readonly guard: CopyGuard;
  /** Neither the applier nor a fill is writing to the copy, and it is not damaged. */
  isQuiet(): boolean;
  /** The store is ahead of the Raft log now. */
  onRemoved(): void;
  onFault(error: StoreError): void;
}

/**
 * Frees the space of removed segments on a copy that is out of room. Their removals are in the leader's Raft log, but behind entries that
 * this copy cannot take. So it asks for the leader's list of segments, as a fill does, and removes the others ahead of its log.
 */
export class Pruner {
  readonly #parts: PrunerParts;
  #ticket: number | null = null;
  #askedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: PrunerParts) {
    this.#parts = parts;
  }

  /** Call it at each tick while the copy is out of room. */
  maybeAsk(leader: NodeId): void {
    const { network, clock, random } = this.#parts.host;
    if (clock.monotonicMs() - this.#askedMs < ASK_MS) return;
    this.#askedMs = clock.monotonicMs();
    this.#ticket = random.nextU32();
    const request = { kind: 'manifest', isForPruning: true } as const;
    network.tell(leader, { kind: 'fill', ticket: this.#ticket, request, copiedBytes: 0, totalBytes: 0 });
  }

  onAnswer(ticket: number, answer: FillAnswer): void {
    try {
      this.#prune(ticket, answer);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      this.#parts.onFault(error);
    }
  }

  #prune(ticket: number, answer: FillAnswer): void {
    const { copy, log, guard, host, isQuiet } = this.#parts;
    if (ticket !== this.#ticket || answer.kind !== 'manifest' || !isQuiet()) return;
    this.#ticket = null;
    const { applied } = log;
    const { index } = decodeMark(answer.mark);
    // A new leader may not have applied the creation of a segment yet.
    if (index < applied.index) return;
    const listed = new Set(answer.segments.map(([id]) => id));
    const going = copy.list().flatMap(({ id }) => (listed.has(id) ? [] : [id]));
    if (going.length === 0) return;
    guard.goAhead(index);
    if (!this.#knowsSplit(answer)) return;
    // Without the record, a crash makes the copy look damaged, and it is filled again.
    if (host.disks.ownFreeBytes(0) < RECORD_ROOM_BYTES) this.#remove(going);
    else
      guard.prepareFill(going, () => {
        if (log.applied === applied && isQuiet()) this.#remove(going);
      });
  }

  /**
   * The new lanes of a split need segments that this lane has removed since. So a copy that has missed the split first notes it, as a fill
   * does. It then never makes those lanes, and they are filled instead.
   */
  #knowsSplit({ lanes = 0, share }: FillAnswer & Manifest): boolean {
    const { copy, log, guard } = this.#parts;
    const own = readSplit(copy.store.table).to;
    // Until the split is complete, its new lanes may need this copy. After a failure, the next answer tries again.
    if (lanes > own && share?.[1] === lanes) {
      copy.apply(splitOperation({ from: 0, to: lanes }), () => {});
      guard.takeInventory();
      log.append([], () => {});
    }
    return lanes === own;
  }

  #remove(segments: readonly SegmentId[]): void {
    const { copy, log, guard, host, onRemoved, onFault } = this.#parts;
    const faults: StoreError[] = [];
    onRemoved();
    for (const segment of segments) copy.apply({ kind: 'remove', segment }, (error) => error !== null && faults.push(error));
    if (faults.length > 0) {
      onFault(faults[0]);
      return;
    }
    guard.takeInventory();
    log.append([], () => {});
    host.log.info('lane.pruned', 'a copy that is out of room has deleted the segments that its lane has removed', {
      segments: segments.length,
    });
  }
}

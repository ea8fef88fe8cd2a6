import type { LogIndex } from '../../raft/messages.js';
import { type SegmentId, StoreError } from '../../storage/ports.js';
import { checkCopy } from './copy-check.js';
import type { Damage } from './damage.js';
import { type Inventory, withoutSegment } from './inventory.js';
import type { LaneCopy } from './lane-copy.js';
import { NO_MARK } from './log-record.js';
import type { ReplicaLog } from './replica-log.js';
import { isTableBehind, TableBehind } from './table-check.js';

/** Checks a copy against the inventory in its Raft log when it opens, and keeps that inventory true through fills and repairs. */
export class CopyGuard {
  readonly #copy: LaneCopy;
  readonly #log: ReplicaLog;
  readonly #damage: Damage;
  /**
   * The store was changed outside the Raft log, and is whole again when the log is applied up to here. A removal that went ahead may have
   * taken records that a rewrite has moved. It is infinite until a leader has named its commit index.
   */
  #aheadUntil: LogIndex;

  /** @throws StoreError if the table or the Raft log has lost writes. */
  constructor(copy: LaneCopy, log: ReplicaLog, damage: Damage, isOnlyCopy: boolean) {
    this.#copy = copy;
    this.#log = log;
    this.#damage = damage;
    this.#aheadUntil = log.inventory?.isFilling === true && !isOnlyCopy ? Number.POSITIVE_INFINITY : 0;
    if (isTableBehind(copy.store, log)) throw new TableBehind();
    const { lost, isLogBehind } = checkCopy(copy, log);
    if (isLogBehind) throw new StoreError('corrupt', 'the Raft log has lost entries that were already applied');
    // An empty log does not vote, and the only copy of a lane has nothing to be repaired from.
    if (log.hasLostRecords && !log.isEmpty && !isOnlyCopy) throw new StoreError('corrupt', 'the Raft log is older than its version file');
    for (const segment of lost) damage.noteLost(segment);
    this.takeInventory();
  }

  /** The next record of the Raft log stores the result. */
  takeInventory(): Inventory {
    const { segments, lost, writtenOff } = this.#damage;
    const isLost = (id: SegmentId): boolean => lost.has(id) || !(this.#copy.has(id) || writtenOff.has(id));
    const inventory = this.#copy.inventory([...segments].filter(isLost));
    this.#log.inventory = this.#log.applied.index < this.#aheadUntil ? { ...inventory, isFilling: true } : inventory;
    return this.#log.inventory;
  }

  /** The store is about to get the state that the Raft log has only at this index. */
  goAhead(until: LogIndex): void {
    this.#aheadUntil = Math.max(this.#aheadUntil, until);
  }

  /** A leader, which may be this node, has committed every removal that went ahead by this index. Nothing is writing to the store. */
  onLeader(commit: LogIndex): void {
    if (this.#aheadUntil !== Number.POSITIVE_INFINITY) return;
    this.#aheadUntil = commit;
    this.takeInventory();
  }

  /** A fill has made the store whole. */
  onFilled(): void {
    this.#aheadUntil = 0;
    this.takeInventory();
  }

  /** Calls back when the stored inventory allows a fill to add to the store, and to remove the given segments. */
  prepareFill(going: readonly SegmentId[], done: () => void): void {
    this.#log.inventory = going.reduce(withoutSegment, { ...this.takeInventory(), isFilling: true });
    this.#log.append([], done);
  }

  /** Voids the Raft log, and sets the damaged segments aside. */
  prepareRepair(done: () => void): void {
    const log = this.#log;
    const { segments } = this.#damage;
    // The inventory names the damaged segments until they are set aside, so that a crash in between does not hide them.
    log.inventory = { isFilling: true, sealed: [], unsealed: new Map(), lost: [...segments], tableVersion: 0 };
    log.reset(NO_MARK, () => {
      try {
        for (const segment of segments) this.#copy.setAside(segment, 'damaged');
        log.inventory = null;
      } catch (error) {
        if (!(error instanceof StoreError)) throw error; // The damage is found again.
      }
      log.append([], done);
    });
  }
}

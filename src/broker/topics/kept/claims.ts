import type { Claim, GroupClaims } from '../../../journal/index-readers.js';
import type { GroupId, GroupLog, Sequence, SequenceIndex } from '../../../journal/ports.js';

const NEVER = Number.POSITIVE_INFINITY;

/** What waits for one reader in one index. */
export interface Stake {
  readonly log: GroupLog;
  readonly index: SequenceIndex;
  readonly from: Sequence;
  readonly count: number;
}

/** @returns null if nothing waits, and the reader has no losses to learn of either. */
export function stakeIn(log: GroupLog, index: SequenceIndex, from: Sequence): Stake | null {
  if (index.last < from) return null;
  const count = index.countFrom(from);
  return count > 0 || index.countLost(from, NEVER) > 0 ? { log, index, from, count } : null;
}

/** Adds the stakes of all readers up to one claim for each index. */
export class Claims {
  readonly #groups = new Map<GroupId, { readonly end: Sequence; readonly byIndex: Map<string, Claim> }>();

  /** A reader that begins later starts behind the present ends of the groups, or was not yet told that it has begun. */
  constructor(logs: Iterable<GroupLog>) {
    for (const { id, nextSequence } of logs) this.#groups.set(id, { end: nextSequence, byIndex: new Map() });
  }

  addSmall(stake: Stake): void {
    const claim = this.#open(stake);
    claim.smallFrom = Math.min(claim.smallFrom, stake.from);
  }

  /** @param share the part of the waiting records that is wanted, from 0 to 1. */
  addLarge(stake: Stake, share: number, wantsNewest: boolean): void {
    const claim = this.#open(stake);
    const wanted = Math.ceil(stake.count * share);
    if (wanted === 0) return;
    const isWhole = wanted >= stake.count;
    const from = isWhole || !wantsNewest ? stake.from : startOfLast(stake, wanted);
    const to = isWhole || wantsNewest ? NEVER : startOfLast(stake, stake.count - wanted) + 1;
    claim.largeFrom = Math.min(claim.largeFrom, from);
    claim.largeTo = Math.max(claim.largeTo, to);
    claim.largeNewest = Math.max(claim.largeNewest, isWhole || !wantsNewest ? NEVER : wanted);
  }

  /** @param isComplete all readers were added. */
  take(isComplete: boolean): ReadonlyMap<GroupId, GroupClaims> {
    return isComplete ? this.#groups : new Map([...this.#groups].map(([id, { end }]) => [id, { end, byIndex: null }]));
  }

  #open({ log, index, from }: Stake): Claim {
    const claims = this.#groups.get(log.id)?.byIndex;
    const claim = claims?.get(index.key) ?? { floor: from, smallFrom: NEVER, largeFrom: NEVER, largeTo: 0, largeNewest: 0 };
    claim.floor = Math.min(claim.floor, from);
    claims?.set(index.key, claim);
    return claim;
  }
}

/** The last sequence from which the index still has `count` entries. */
function startOfLast({ index, from }: Stake, count: number): Sequence {
  let low = from;
  let high = index.last;
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (index.countFrom(middle) >= count) low = middle;
    else high = middle - 1;
  }
  return low;
}

import { EMPTY_CONFIGURATION, type LogIndex, type NodeId, type Term } from '../../raft/messages.js';
import { firstTermOf, generationChange, generationOfTerm, storedGeneration } from '../log/generation.js';
import type { Damage } from './damage.js';
import type { LaneCopy } from './lane-copy.js';
import type { Operation } from './operation.js';
import type { ReplicaLog } from './replica-log.js';
import { readSplit } from './split-row.js';
import { Splitter, type SplitterParts } from './splitter.js';

/** The facts by which the surviving copies of a lane are compared. They cross between nodes. */
export interface CopyFacts {
  /** The last entry of the Raft log; both are 0 if the copy has never been filled, or has lost its log. */
  readonly lastTerm: Term;
  readonly lastIndex: LogIndex;
  /** The highest generation that the Raft log or the store has seen. */
  readonly generation: number;
  /** The number of lanes after the last split that the copy has applied; 0 if there was none. */
  readonly lanes: number;
  readonly voters: readonly NodeId[];
  /** No damage is known, and the copy has caught up since it was last filled or has removed segments ahead of its log. */
  readonly isIntact: boolean;
}

/** @throws StoreError. */
export function factsOf(copy: LaneCopy, log: ReplicaLog, damage: Damage): CopyFacts {
  const { lastIndex } = log;
  return {
    lastTerm: log.termAt(lastIndex) ?? 0,
    lastIndex,
    generation: Math.max(generationOfTerm(log.hardState.term), storedGeneration(copy.store.table)),
    lanes: readSplit(copy.store.table).to,
    voters: log.configuration.voters,
    isIntact: !log.isEmpty && !damage.isFound && log.inventory?.isFilling !== true && lastIndex >= log.votesFrom,
  };
}

/** Whether the copy may have entries that the given generation of its lane does not have. */
export function isOutdated(copy: LaneCopy, log: ReplicaLog, generation: number): boolean {
  if (!log.isEmpty) return generationOfTerm(log.applied.term) < generation;
  // A fill stores its leader's term before its first write.
  return !copy.isEmpty && generationOfTerm(log.hardState.term) < generation;
}

/**
 * Makes a copy the only voter of a new generation. Entries that are not known to be committed count too, because they may have been
 * acknowledged. The last write completes the recovery, and all before it can be repeated after a crash. Nothing else may be writing.
 * @throws StoreError.
 */
export async function recoverCopy(site: Omit<SplitterParts, 'isWhole'>, log: ReplicaLog, self: NodeId, generation: number): Promise<void> {
  const configuration = { ...EMPTY_CONFIGURATION, voters: [self] };
  const splitter = new Splitter({ ...site, isWhole: () => true });
  const apply = (operation: Operation): Promise<void> =>
    new Promise((resolve, reject) => splitter.apply(operation, configuration, (error) => (error === null ? resolve() : reject(error))));
  // The generation comes first, so that the lanes of a split in the log inherit it.
  await apply({ kind: 'table', changes: [generationChange(generation)] });
  for (const operation of log.unappliedOperations()) await apply(operation);
  const mark = { index: log.lastIndex + 1, term: firstTermOf(generation), configuration };
  log.hardState = { term: mark.term, vote: self, commit: mark.index };
  log.votesFrom = 0;
  log.inventory = site.copy.inventory(log.inventory?.lost ?? []);
  await new Promise<void>((resolve, reject) => {
    log.onFault = reject;
    log.reset(mark, resolve);
  });
}

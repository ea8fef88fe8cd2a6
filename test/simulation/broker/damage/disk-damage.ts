import { REPLICA_LIMITS } from '../../../../src/journal/replication/limits.js';
import { ReplicaLog } from '../../../../src/journal/replication/replica-log.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { openMemoryStore } from '../../../../src/storage/memory-store.js';
import { StoreError } from '../../../../src/storage/ports.js';
import type { ClusterNode } from '../cluster/node.js';
import type { History } from '../history.js';
import type { Step } from '../plan.js';
import type { Scheduler } from '../scheduler.js';
import { cloneFiles, damageFiles, entriesOf, type LaneFiles } from './files.js';

/** Damages the files of a node while its process is down. */
export class DiskDamage {
  readonly #scheduler: Scheduler;
  readonly #history: History;
  readonly #lanes: readonly number[];
  /** The files of each lane at the last snapshot. */
  #earlier: readonly LaneFiles[] = [];
  /** The lanes whose Raft log has lost its end. Later damage to their store could remove the evidence of that. */
  readonly #rolledBack = new Set<number>();

  constructor(scheduler: Scheduler, history: History, lanes: number) {
    this.#scheduler = scheduler;
    this.#history = history;
    this.#lanes = Array.from({ length: lanes }, (_, lane) => lane);
  }

  snapshot(node: ClusterNode): void {
    this.#earlier = this.#lanes.map((lane) => cloneFiles(filesOf(node, lane)));
  }

  damage(node: ClusterNode, others: readonly ClusterNode[], { file, how, forMs }: Extract<Step, { kind: 'damage' }>): void {
    const random = this.#scheduler.randomFor('damage');
    node.kill(true, forMs);
    node.disk.isDamaged = true;
    for (const lane of this.#lanes.filter((each) => node.lanes.has(`lane-${each}`))) {
      const files = filesOf(node, lane);
      const damaged = damageFiles(files, this.#earlier[lane] ?? files, file, how, random);
      const peers = others.flatMap(({ lanes }) => lanes.get(`raft-${lane}`) ?? []);
      if (lastRecordOf(damaged.log) !== lastRecordOf(files.log)) this.#rolledBack.add(lane);
      if (this.#rolledBack.has(lane) && !isSurvivable(damaged, peers)) {
        this.#scheduler.trace?.(`lane ${lane} is spared, because no node could notice this loss`);
        this.#history.damage.spared += 1;
        continue;
      }
      this.#history.damage.done += 1;
      node.lanes.set(`lane-${lane}`, damaged.store).set(`raft-${lane}`, damaged.log);
    }
  }
}

function filesOf({ lanes }: ClusterNode, lane: number): LaneFiles {
  return { store: lanes.get(`lane-${lane}`) ?? new MemoryDisk(), log: lanes.get(`raft-${lane}`) ?? new MemoryDisk() };
}

function lastRecordOf({ segments }: MemoryDisk): number {
  return Math.max(0, ...[...segments.values()].map(({ groups }) => groups.get(0)?.indexes.at(-1) ?? 0));
}

/**
 * A Raft log that has cleanly lost its end looks like that of a node which was away, unless the lane's store has later entries.
 * Without that evidence, Raft is safe only if the other voters agree on the term and on the end of the log.
 */
function isSurvivable({ store, log: logDisk }: LaneFiles, peers: readonly MemoryDisk[]): boolean {
  const ends = peers.map(openLog).map((log) => `${log.hardState.term} ${log.hardState.vote} ${log.lastIndex} ${log.termAt(log.lastIndex)}`);
  if (new Set(ends).size === 1) return true;
  try {
    const log = openLog(logDisk);
    return log.isEmpty || hasUnloggedEntry(store, log);
  } catch (error) {
    if (error instanceof StoreError) return true;
    throw error;
  }
}

function hasUnloggedEntry(store: MemoryDisk, log: ReplicaLog): boolean {
  const { inventory } = log;
  // The writes of a fill are never in the log.
  if (inventory === null || inventory.isFilling === true) return false;
  const logged = [...log.unappliedOperations()].flatMap((operation) => (operation.kind === 'append' ? operation.entries : []));
  const firstUnsealed = Math.min(...inventory.unsealed.keys());
  return [...store.segments.values()]
    .filter(({ id, isUnreadable }) => id >= firstUnsealed && !isUnreadable)
    .filter(({ id }) => !inventory.sealed.some(([first, last]) => first <= id && id <= last))
    .some((segment) =>
      entriesOf(segment)
        .filter(({ group, index }) => index > (inventory.unsealed.get(segment.id)?.get(group)?.last ?? 0))
        .some(({ group, index }) => !logged.some((entry) => entry.group === group && entry.index === index)),
    );
}

function openLog(disk: MemoryDisk): ReplicaLog {
  return new ReplicaLog(openMemoryStore(disk), REPLICA_LIMITS);
}

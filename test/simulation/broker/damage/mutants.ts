import type { BrokerMutant } from '../mutants.js';

/* Planted bugs that lose data only when a node has damaged files or an old catalogue. */

const REPLICATION = 'src/journal/replication';
const OPENING_CHECK = 'const { lost, isLogBehind } =';

export const DAMAGE_MUTANTS: readonly BrokerMutant[] = [
  {
    name: 'entries of a segment are not counted',
    rule: 2,
    breaks: 'a copy whose write-ahead log has lost a frame counts as whole',
    file: `${REPLICATION}/copy-check.js`,
    find: 'found.count - (found.last > last ? countAfter(copy.reader(id), group, last) : 0) >= count',
    replace: 'found.last >= last',
    faults: ['damage', 'move-leads'],
    damage: 'write-ahead-log:flip',
    seed: 1,
  },
  {
    name: 'directory is the only list of sealed segments',
    rule: 2,
    breaks: 'a copy without a sealed segment leads, and its readers skip records',
    file: `${REPLICATION}/copy-check.js`,
    find: 'expect(id, () => copy.isSealed(id))',
    replace: 'expect(id, () => !copy.has(id) || copy.isSealed(id))',
    faults: ['damage', 'move-leads'],
    damage: 'sealed-segment:remove',
    seed: 1,
  },
  {
    name: 'appends to a missing active segment are dropped',
    rule: 2,
    breaks: 'a follower confirms records and discards them',
    file: `${REPLICATION}/copy-guard.js`,
    find: OPENING_CHECK,
    // Both the check on opening and the one on appending have to miss it.
    replace: `const missing = [...(log.inventory?.unsealed.keys() ?? [])].filter((id) => !copy.has(id));
      const noteLost = damage.noteLost.bind(damage);
      damage.noteLost = (id) => missing.includes(id) || noteLost(id);
      ${OPENING_CHECK}`,
    faults: ['damage', 'move-leads'],
    damage: 'active-segment:remove',
    seed: 5,
  },
  {
    name: 'copy with an emptied Raft write-ahead log votes',
    rule: 2,
    breaks: 'a node that has forgotten entries elects one that never had them',
    file: `${REPLICATION}/copy-guard.js`,
    find: OPENING_CHECK,
    // Both the store and the version file show the loss.
    replace: 'log.hasLostRecords = false; const isLogBehind = false; const { lost } =',
    faults: ['damage', 'kill-node'],
    damage: 'raft-write-ahead-log:empty',
    seed: 3,
  },
  {
    name: 'version file of the Raft log is ignored',
    rule: 2,
    breaks: 'a copy whose directory was rolled back elects one that is behind',
    file: `${REPLICATION}/replica-log.js`,
    find: 'this.hasLostRecords = this.#recordLast < expected',
    replace: 'this.hasLostRecords = false',
    faults: ['damage', 'kill-node'],
    damage: 'lane-directory:roll-back',
    seed: 3,
  },
  {
    name: 'restarted copy votes at once',
    rule: 2,
    breaks: 'a node whose disk was rolled back elects one that is behind',
    file: `${REPLICATION}/vote-guard.js`,
    find: 'this.#hasWaited ||',
    replace: 'true ||',
    faults: ['damage', 'kill-node'],
    damage: 'journal-directory:roll-back',
    seed: 2,
  },
  {
    name: 'retention follows an unconfirmed catalogue',
    rule: 2,
    breaks: 'a limit that was lifted deletes records after a restart',
    file: 'src/runtime/serving/shard/journal-parts.js',
    find: '() => catalogue.isConfirmed',
    replace: '() => true',
    faults: ['stale-catalogue'],
    seed: 2,
  },
  {
    name: 'old table is trusted',
    rule: 2,
    breaks: 'a copy lacks checkpoints that the others have',
    file: `${REPLICATION}/copy-guard.js`,
    find: 'if (isTableBehind(copy.store, log))',
    replace: 'if (false)',
    faults: ['damage', 'move-leads'],
    damage: 'table:empty',
    seed: 131,
  },
];

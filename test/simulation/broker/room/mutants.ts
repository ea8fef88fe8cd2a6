import type { BrokerMutant } from '../mutants.js';

const REPLICATION = 'src/journal/replication';

/** Planted bugs in the use of disks and of the copy rate. They need no fault, only small disks. */
export const ROOM_MUTANTS: readonly BrokerMutant[] = [
  {
    name: 'leader knows only its own disk',
    rule: 5,
    breaks: 'a leader with more room writes the other nodes full',
    file: `${REPLICATION}/lead.js`,
    find: 'majorityFreeBytes: () => this.room.freeBytes',
    replace: 'majorityFreeBytes: () => Infinity',
    faults: ['break-link'],
    seed: 1,
  },
  {
    name: 'follower keeps no reserve',
    rule: 5,
    breaks: 'the copy on the smallest disk uses its last byte',
    file: `${REPLICATION}/lane-replica.js`,
    find: '!this.room.admits(message)',
    replace: 'false',
    faults: ['break-link'],
    seed: 10,
  },
  {
    name: 'split asks for one free byte',
    rule: 5,
    breaks: 'a split without room leaves lanes without a leader',
    file: 'src/runtime/cluster/formation/lane-splits.js',
    find: 'bytes > (view.health.roomOf(node) ?? bytes)',
    replace: 'view.health.roomOf(node) === 0',
    faults: ['break-link'],
    seed: 3,
  },
  {
    name: 'fill sends the entries of other lanes',
    rule: 5,
    breaks: 'a copy needs several times the disk of its original after a split',
    file: `${REPLICATION}/fill.js`,
    find: 'this.#share = manifest.share',
    replace: 'this.#share = undefined',
    faults: ['break-link'],
    seed: 4,
  },
  {
    name: 'copy rate is divided among idle threads',
    rule: 5,
    breaks: 'the copy of a busy lane never catches up',
    file: 'src/runtime/cluster/member/fill-rates.js',
    find: 'shareOfFill(lane, [...this.running, ...otherFills()])',
    replace: '(1 / 2)',
    faults: ['break-link'],
    seed: 4,
  },
];

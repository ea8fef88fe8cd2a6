import type { BrokerMutant } from '../mutants.js';

/* Planted bugs of AMQP's topology. They are hunted with `--topology`. */

const TOPOLOGY = 'src/protocols/amqp/topology';

export const TOPOLOGY_MUTANTS: readonly BrokerMutant[] = [
  {
    name: 'fronts get a change too early',
    rule: 2,
    breaks: 'a front sees a queue that does not exist yet, or a change that is not committed',
    file: `${TOPOLOGY}/releases.js`,
    find: 'batch.waits > 0 ||',
    replace: '',
    faults: ['kill-process', 'kill-shard', 'end-lead'],
    seed: 1,
  },
  {
    name: 'a copy ignores a gap between updates',
    rule: 4,
    breaks: 'a copy differs from the home',
    file: `${TOPOLOGY}/copy.js`,
    find: 'this.#isCurrent && from === this.#revision',
    replace: 'this.#isCurrent',
    faults: ['end-lead'],
    seed: 1,
  },
  {
    name: 'exclusive queues outlive their front',
    rule: 4,
    breaks: 'an exclusive queue stays locked for good',
    file: `${TOPOLOGY}/home.js`,
    find: 'this.#owners.check(front);',
    replace: ';',
    faults: ['kill-shard'],
    seed: 3,
  },
];

import type { BrokerMutant } from '../mutants.js';

/* Planted bugs of AMQP's topology. They are hunted with `--topology`. */

const TOPOLOGY = 'src/protocols/amqp/topology';

export const TOPOLOGY_MUTANTS: readonly BrokerMutant[] = [
  {
    name: 'fronts get a change before its commit',
    rule: 2,
    breaks: 'a copy has a change that the home has lost',
    file: `${TOPOLOGY}/releases.js`,
    find: 'batch.waits > 0 ||',
    replace: '',
    faults: ['kill-process', 'kill-shard', 'end-lead'],
    seed: 1,
  },
  {
    name: 'a new lead does not wait for earlier orders',
    rule: 3,
    breaks: 'a front publishes to a queue that does not exist yet',
    file: `${TOPOLOGY}/home.js`,
    find: 'edits.releases.awaitEarlierOrders();',
    replace: ';',
    faults: ['kill-shard', 'end-lead', 'pause-shard'],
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
    seed: 1,
  },
];

import type { BrokerMutant } from '../mutants.js';

/* Planted bugs that lose a message or miscount a drop. They are hunted with `--ledger`. */

export const LEDGER_MUTANTS: readonly BrokerMutant[] = [
  {
    name: 'overflow of an AMQP queue has the wrong reason',
    rule: 4,
    breaks: 'a queue at its maximum length drops messages that its counter does not show',
    file: 'src/broker/queues/group-queues.js',
    find: 'AMQP_DROP.queueLimit',
    replace: 'AMQP_DROP.rejected',
    faults: ['kill-shard'],
    seed: 1,
  },
  {
    name: 'overflow of a shared queue is not counted',
    rule: 4,
    breaks: 'a shared subscription at its queue limit drops messages silently',
    file: 'src/broker/topics/shared/queue-host.js',
    find: '.queueFull] += count',
    replace: '.queueFull] += 0',
    faults: ['kill-shard'],
    seed: 17,
  },
];

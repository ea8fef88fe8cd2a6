import type { BrokerMutant } from '../mutants.js';

/* Planted bugs of the homes of connectors, of holds on retention and of diverted messages. They are hunted with `--connectors`. */

const file = 'src/broker/queues/connectors/connector-homes.js';

export const CONNECTOR_MUTANTS: readonly BrokerMutant[] = [
  {
    name: 'save of a connector is answered before its commit',
    rule: 2,
    breaks: 'a source acknowledges a message that is then lost',
    file,
    find: "answerWhenCommitted(parts.context.leadership, call, 'saved');",
    replace: "call.answer('saved');",
    faults: ['kill-process', 'end-lead'],
    seed: 7,
  },
  {
    name: 'earlier run of a connector is not fenced',
    rule: 1,
    breaks: 'two nodes store the same messages',
    file,
    find: 'epoch !== row.epoch',
    replace: 'false',
    faults: ['kill-shard'],
    seed: 3,
  },
  {
    name: 'repeated save of a connector is applied again',
    rule: 4,
    breaks: 'a republished message is doubled',
    file,
    find: 'serial > row.serial',
    replace: 'true',
    faults: ['kill-shard'],
    seed: 27,
  },
  {
    name: 'retention ignores the holds of its group',
    rule: 5,
    breaks: 'a sink that is behind misses records',
    file: 'src/journal/log/retention.js',
    find: 'table.size === 0',
    replace: 'true',
    faults: ['kill-shard'],
    seed: 1,
  },
  {
    name: 'diverted message leaves no packet identifier',
    rule: 2,
    breaks: 'a repeated QoS 2 message is diverted twice',
    file: 'src/broker/topics/publish/group-appends.js',
    find: 'this.#divert(run, fault, id);',
    replace: 'this.#divert(run, fault, null);',
    faults: ['kill-shard', 'kill-process'],
    seed: 1,
  },
];

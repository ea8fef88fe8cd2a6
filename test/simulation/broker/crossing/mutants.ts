import type { BrokerMutant } from '../mutants.js';

/* Planted bugs of the relays. They are hunted with `--crossing`. */

const RELAYS = 'src/broker/queues/relays';

export const CROSSING_MUTANTS: readonly BrokerMutant[] = [
  {
    name: 'delayed message is confirmed before its commit',
    rule: 2,
    breaks: 'a confirmed message is lost',
    file: `${RELAYS}/shard-relays.js`,
    find: 'write.finish();',
    replace: 'write.finishCommitted();',
    faults: ['kill-process', 'end-lead'],
    seed: 2,
  },
  {
    name: 'parcel is written after its cause',
    rule: 3,
    breaks: 'an acknowledged MQTT message never reaches its queue',
    file: `${RELAYS}/group-relay.js`,
    find: 'this.#parts.unflushed.add(this);',
    replace: 'this.#parts.context.leadership.whenCommitted(this.#log, () => this.#parts.unflushed.add(this), () => {});',
    faults: ['kill-process', 'end-lead'],
    seed: 1,
  },
  {
    name: 'group forgets that it is armed',
    rule: 5,
    breaks: 'messages are lost while a new leader has no copy of the bindings',
    file: `${RELAYS}/shard-relays.js`,
    find: 'some(({ lines }) => lines.isArmed)',
    replace: 'some(() => false)',
    faults: ['kill-shard', 'pause-shard'],
    seed: 1,
  },
  {
    name: 'message that finds no room leaves its line',
    rule: 3,
    breaks: 'an acknowledged MQTT message never reaches a full queue',
    file: `${RELAYS}/waiting-for-room.js`,
    find: 'line.head -= 1;',
    replace: 'line.head -= 0;',
    faults: ['kill-process', 'end-lead'],
    seed: 3,
  },
];

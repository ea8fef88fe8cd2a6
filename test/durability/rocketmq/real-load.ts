import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../../src/base/random.js';
import type { Dial } from '../../protocols/rocketmq/remoting-client.js';
import { dialPort } from '../../protocols/rocketmq/remoting-client.js';
import { RocketMqLoad } from './load.js';

/** @param ports those of the brokers that run now. A port of a dead one may be another program's, and is never dialed. */
export function realLoad(ports: () => readonly number[], random: Random): RocketMqLoad {
  const dial: Dial = (events) => {
    const open = ports();
    if (open.length > 0) return dialPort(open[random.below(open.length)])(events);
    setImmediate(events.onClose);
    return { send() {}, close() {} };
  };
  return new RocketMqLoad({ dial, random, paceMs: 4, sleep, nowMs: Date.now });
}

import { RocketMqLoad } from '../../../durability/rocketmq/load.js';
import type { Stage } from '../clients/stage.js';
import { Actor } from '../scheduler.js';

const LATENCY_MS = 0.5;
const PACE_MS = 40;

/** The clients of the kill tests, on the simulated network. They speak the remoting protocol. */
export function simulatedLoad({ scheduler, machine }: Stage): RocketMqLoad {
  const client = new Actor(scheduler, 'rocketmq');
  return new RocketMqLoad({
    dial: (events) => machine.dial('rocketmq', { client, latencyMs: LATENCY_MS, ...events }),
    random: client.random,
    paceMs: PACE_MS,
    sleep: (delayMs) => client.sleep(delayMs),
    nowMs: () => scheduler.nowMs(),
  });
}

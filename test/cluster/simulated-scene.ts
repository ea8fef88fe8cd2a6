import assert from 'node:assert/strict';
import { frontNumber } from '../../src/base/shard-numbers.js';
import { OutageScene } from '../simulation/broker/cluster/outage-scene.js';

export type SimulatedFront = OutageScene['front'];

/** Five simulated nodes, of which a test can address each front. */
export class SimulatedScene extends OutageScene {
  readonly #byNumber = new Map<number, SimulatedFront>();

  constructor() {
    super();
    const { protocolsOf } = this.scheduler;
    this.scheduler.protocolsOf = (thread) =>
      protocolsOf(thread).map((open) => (...parts) => {
        const engine = open(...parts);
        this.#byNumber.set(this.front.broker.context.peers.self, this.front);
        return engine;
      });
  }

  frontOn(node: number): SimulatedFront {
    return this.#byNumber.get(frontNumber(node, 0)) ?? assert.fail(`node ${node} has a front`);
  }
}

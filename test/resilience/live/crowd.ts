import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import mqtt, { type MqttClient } from 'mqtt';
import type { BrokerProcess } from '../../harness/broker-process.js';
import { eventually } from '../deadline.js';

const PAIRS = 12;
/** Of each publisher. */
const PAUSE_MS = 20;

/** Clients that are connected the whole time, and publish to each other: over TCP and WebSocket, as MQTT 3.1.1 and 5, with each QoS. */
export class Crowd {
  readonly #clients: MqttClient[] = [];
  #received = 0;
  #ended: string[] = [];

  async enter(context: TestContext, broker: BrokerProcess): Promise<void> {
    for (let pair = 0; pair < PAIRS; pair += 1) {
      const url = broker.urlOf(pair % 3 === 0 ? 'mqtt.ws' : 'mqtt.tcp');
      const protocolVersion = pair % 2 === 0 ? 5 : 4;
      const qos = (pair % 3) as 0 | 1 | 2;
      const [publisher, subscriber] = await Promise.all(
        ['out', 'in'].map((role) =>
          this.#open(url, { clientId: `crowd-${pair}-${role}`, protocolVersion, username: 'ann', password: 'secret' }),
        ),
      );
      subscriber.on('message', () => {
        this.#received += 1;
      });
      await subscriber.subscribeAsync(`crowd/${pair}`, { qos });
      const timer = setInterval(() => publisher.publish(`crowd/${pair}`, 'on the way', { qos }, () => {}), PAUSE_MS);
      context.after(() => {
        clearInterval(timer);
        publisher.removeAllListeners('close').end(true);
        subscriber.removeAllListeners('close').end(true);
      });
    }
  }

  /** Nobody went, and what they say to each other still arrives. */
  async assertWhole(after: string): Promise<void> {
    assert.deepEqual(this.#ended.splice(0), [], `connections that ended with ${after}`);
    const before = this.#received;
    await eventually(`messages go on after ${after}`, () => this.#received >= before + PAIRS);
  }

  async #open(url: string, options: mqtt.IClientOptions): Promise<MqttClient> {
    const client = await mqtt.connectAsync(url, { reconnectPeriod: 0, ...options });
    this.#clients.push(client);
    let why = 'closed';
    client.on('disconnect', ({ reasonCode }) => {
      why = `disconnected with ${reasonCode}`;
    });
    client.on('error', () => {});
    client.on('close', () => this.#ended.push(`${options.clientId} ${why}`));
    return client;
  }
}

import { MqttLink } from '../clients/mqtt-link.js';
import type { Stage } from '../clients/stage.js';
import type { ReplayedMessage } from '../history.js';
import { Actor } from '../scheduler.js';

/** MQTT does not say when a replay has caught up. */
const QUIET_MS = 3000;
const VISIT_MS = 300;

/** A connection with one replay, or one `$latest/` subscription. */
class Viewer {
  readonly messages: ReplayedMessage[] = [];
  isOpen = true;
  readonly #client: Actor;
  readonly #link: MqttLink;

  constructor(stage: Stage, client: Actor, prefix: string) {
    this.#client = client;
    this.#link = new MqttLink(stage, {
      client,
      version: 5,
      latencyMs: 0.5,
      onClose: () => {
        this.isOpen = false;
      },
      onPacket: (packet) => {
        if (packet.cmd === 'connack' && !packet.reasonCode)
          this.#link.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: `${prefix}/t/#`, qos: 0 }] });
        if (packet.cmd === 'suback' && packet.granted[0] !== 0) this.close();
        if (packet.cmd !== 'publish') return;
        const { 'replay-partition': partition, 'replay-offset': offset, 'replay-time': time } = packet.properties?.userProperties ?? {};
        const place = { partition: String(partition), offset: Number(offset), timeMs: Date.parse(String(time)) };
        this.messages.push({ topic: packet.topic, name: packet.payload.toString(), ...place });
      },
    });
    this.#link.send({ cmd: 'connect', protocolVersion: 5, clientId: '', clean: true, keepalive: 0 });
  }

  /** @returns null if the connection has ended early. */
  async finish(): Promise<readonly ReplayedMessage[] | null> {
    for (let count = -1; count < this.messages.length;) {
      count = this.messages.length;
      await this.#client.sleep(QUIET_MS);
    }
    const { isOpen } = this;
    this.close();
    return isOpen ? this.messages : null;
  }

  close(): void {
    this.isOpen = false;
    this.#link.close();
  }
}

/** Two viewers follow the whole history and the latest values through the faults, and others keep asking for the last values. */
export class Viewers {
  readonly #stage: Stage;
  readonly #client: Actor;
  #follower: Viewer;
  #latest: Viewer;
  #isEnding = false;

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#client = new Actor(stage.scheduler, 'viewer');
    this.#follower = new Viewer(stage, this.#client, '$replay/earliest');
    this.#latest = new Viewer(stage, this.#client, '$latest');
    void this.#visit();
  }

  /** Call it when the broker is healthy and idle. */
  async audit(): Promise<void> {
    this.#isEnding = true;
    const read = (from: 'earliest' | 'last') => new Viewer(this.#stage, this.#client, `$replay/${from}`).finish();
    const [before, last, all] = [await read('earliest'), await read('last'), await read('earliest')];
    const followed = await this.#follower.finish();
    const latest = await this.#latest.finish();
    // Retention may have removed messages between the reads.
    if (last !== null && all !== null && before?.length === all.length) this.#stage.history.replays = { all, last, followed, latest };
  }

  async #visit(): Promise<void> {
    while (!this.#isEnding) {
      if (!this.#follower.isOpen) this.#follower = new Viewer(this.#stage, this.#client, '$replay/earliest');
      if (!this.#latest.isOpen) this.#latest = new Viewer(this.#stage, this.#client, '$latest');
      const visitor = new Viewer(this.#stage, this.#client, '$replay/last');
      await this.#client.sleep(VISIT_MS);
      visitor.close();
    }
  }
}

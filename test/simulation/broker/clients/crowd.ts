import type { Plan, Step } from '../plan.js';
import type { Actor } from '../scheduler.js';
import { KafkaConsumer } from './kafka-consumer.js';
import { KafkaProducer } from './kafka-producer.js';
import { KafkaTransactor } from './kafka-transactor.js';
import { MqttClient } from './mqtt-client.js';
import { readRetained } from './retained-reader.js';
import type { Client, Stage } from './stage.js';

/** After the last step the broker has so long to finish everything. */
const SETTLE_MS_MAX = 40_000;
/** It has finished when it is healthy, no client waits, and nothing was delivered for so long. That covers delayed messages and retries. */
const QUIET_MS = 3000;
const LOOK_MS = 100;

/** All clients of a plan. They work with a simulated broker as with a real one. */
export class Crowd {
  readonly #stage: Stage;
  readonly #profiles: Plan['profiles'];
  readonly #director: Actor;
  readonly #mqttClients = new Map<string, MqttClient>();
  readonly #producers = new Map<string, KafkaProducer>();
  readonly #transactors = new Map<string, KafkaTransactor>();

  constructor(stage: Stage, profiles: Plan['profiles'], director: Actor) {
    this.#stage = stage;
    this.#profiles = profiles;
    this.#director = director;
  }

  /** Does nothing for a step that is not a client's. */
  take(step: Step): void {
    const stage = this.#stage;
    switch (step.kind) {
      case 'connect':
        this.#mqtt(step.client);
        return;
      case 'subscribe':
        this.#mqtt(step.client).subscribe(step.filter, step.qos);
        return;
      case 'unsubscribe':
        this.#mqtt(step.client).unsubscribe();
        return;
      case 'publish':
        this.#mqtt(step.client).publish(step);
        return;
      case 'repeat':
        this.#mqtt(step.client).repeat();
        return;
      case 'read-retained':
        void readRetained(stage, false);
        return;
      case 'hop':
        this.#producers.get(step.client)?.hop();
        this.#mqttClients.get(step.client)?.hop(step.how, step.awayMs);
        return;
      case 'vanish':
        this.#mqttClients.get(step.client)?.vanish(step.awayMs);
        return;
      case 'produce':
        clientIn(this.#producers, step.client, () => new KafkaProducer(stage, step.client)).produce(step);
        return;
      case 'transact':
        clientIn(this.#transactors, step.client, () => new KafkaTransactor(stage, step.client)).transact(step);
        return;
      case 'read-offsets':
        new KafkaConsumer(stage, `offset reader at ${step.atMs}`).resume('consumer');
        return;
      case 'consume':
        new KafkaConsumer(stage, step.client).follow();
    }
  }

  isWaiting(name: string): boolean {
    const client = this.#mqttClients.get(name) ?? this.#producers.get(name) ?? this.#transactors.get(name);
    return (client?.pending ?? null) !== null;
  }

  /** Waits a while for every client to be connected and to have its answers. One that is stuck shows in `settle`. */
  async catchUp(): Promise<void> {
    const untilMs = this.#director.nowMs + QUIET_MS;
    while (this.#unfinished().length > 0 && this.#director.nowMs < untilMs) await this.#director.sleep(LOOK_MS / 10);
  }

  /** Waits until the broker has nothing left to do, or notes what it has not done. */
  async settle(): Promise<void> {
    const { history } = this.#stage;
    const director = this.#director;
    const untilMs = director.nowMs + SETTLE_MS_MAX;
    for (let busyMs = director.nowMs; director.nowMs < Math.max(busyMs, history.lastDeliveryMs) + QUIET_MS;) {
      const unfinished = this.#unfinished();
      if (unfinished.length > 0) busyMs = director.nowMs;
      if (director.nowMs >= untilMs) {
        history.unfinished.push(...(unfinished.length > 0 ? unfinished : ['deliveries do not end']));
        return;
      }
      await director.sleep(LOOK_MS);
    }
  }

  /** New clients read what the broker has kept. */
  async inspect(): Promise<void> {
    const { history } = this.#stage;
    if (history.unfinished.length > 0) return;
    await readRetained(this.#stage, true);
    const late = this.#director.sleep(QUIET_MS).then(() => null);
    history.finalLog = await Promise.race([new KafkaConsumer(this.#stage, 'auditor').readToEnd(), late]);
    if (history.finalLog === null) history.unfinished.push('auditor cannot read the log to its end');
  }

  #mqtt(name: string): MqttClient {
    return clientIn(this.#mqttClients, name, () => new MqttClient(this.#stage, name, this.#profiles[name]));
  }

  #unfinished(): string[] {
    if (!this.#stage.machine.isHealthy) return ['broker does not serve'];
    const clients: [string, Client][] = [...this.#mqttClients, ...this.#producers, ...this.#transactors];
    return clients.flatMap(([name, { pending }]) => (pending === null ? [] : [`${name} waits for ${pending}`]));
  }
}

function clientIn<Kind>(clients: Map<string, Kind>, name: string, make: () => Kind): Kind {
  const client = clients.get(name) ?? make();
  clients.set(name, client);
  return client;
}

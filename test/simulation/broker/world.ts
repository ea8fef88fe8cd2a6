import type { StreamCatalogue } from '../../../src/runtime/operators/stream-catalogue.js';
import { STREAM_SCHEMA } from '../../../src/settings/journal-schema.js';
import { KafkaConsumer } from './clients/kafka-consumer.js';
import { KafkaProducer } from './clients/kafka-producer.js';
import { KafkaTransactor } from './clients/kafka-transactor.js';
import { MqttClient } from './clients/mqtt-client.js';
import { readRetained } from './clients/retained-reader.js';
import type { Client, Stage } from './clients/stage.js';
import { History } from './history.js';
import { Machine } from './machine/machine.js';
import { ORDERS } from './machine/settings.js';
import { describeStep, isFault, type Plan, type Step } from './plan.js';
import { Actor, type Scheduler } from './scheduler.js';

/** After the last step the broker has so long to finish everything. */
const SETTLE_MS_MAX = 40_000;
/** It has finished when it is healthy, no client waits, and nothing was delivered for so long. That covers delayed messages and retries. */
const QUIET_MS = 3000;
const LOOK_MS = 100;

/** A machine and its clients, which play one plan. */
export class World implements Stage {
  readonly scheduler: Scheduler;
  readonly history: History = new History();
  readonly machine: Machine;
  readonly #plan: Plan;
  readonly #director: Actor;
  readonly #mqttClients = new Map<string, MqttClient>();
  readonly #producers = new Map<string, KafkaProducer>();
  readonly #transactors = new Map<string, KafkaTransactor>();

  constructor(plan: Plan, scheduler: Scheduler) {
    this.scheduler = scheduler;
    this.machine = new Machine(scheduler, plan.setup, this.history);
    this.#plan = plan;
    this.#director = new Actor(scheduler, 'director');
  }

  /** Resolves when the history is complete. The scheduler has to run meanwhile. */
  async play(): Promise<void> {
    const director = this.#director;
    while (!this.machine.isHealthy) await director.sleep(10);
    await this.machine.changeStreams((streams) => streams.create(STREAM_SCHEMA.parse(ORDERS)));
    for (const step of this.#plan.steps) {
      await director.sleep(Math.max(0, step.atMs - director.nowMs));
      this.scheduler.trace?.(`STEP ${describeStep(step)}`);
      const { kind } = step;
      if (isFault(kind))
        this.history.faults.push({ kind, fromMs: director.nowMs, toMs: director.nowMs + ('forMs' in step ? step.forMs : 0) });
      this.#take(step);
    }
    await this.#settle();
    await this.#inspect();
  }

  #take(step: Step): void {
    const { machine } = this;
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
      case 'read-retained':
        void readRetained(this, false);
        return;
      case 'hop':
        this.#producers.get(step.client)?.hop();
        this.#mqttClients.get(step.client)?.hop(step.how, step.awayMs);
        return;
      case 'vanish':
        this.#mqttClients.get(step.client)?.vanish(step.awayMs);
        return;
      case 'produce':
        clientIn(this.#producers, step.client, () => new KafkaProducer(this, step.client)).produce(step);
        return;
      case 'transact':
        clientIn(this.#transactors, step.client, () => new KafkaTransactor(this, step.client)).transact(step);
        return;
      case 'consume':
        new KafkaConsumer(this, step.client).follow();
        return;
      case 'pause-shard':
        machine.pauseShard(step.shard, step.forMs);
        return;
      case 'full-link':
        machine.fillLinks(step.shard, step.forMs);
        return;
      case 'kill-shard':
        machine.killShard(step.shard);
        return;
      case 'kill-process':
        machine.killProcess(null);
        return;
      case 'restart':
        machine.restart(null);
        return;
      case 'reshard':
        if (step.how === 'kill') machine.killProcess(step.shards);
        else machine.restart(step.shards);
        return;
      case 'full-disk':
        machine.fillDisk(step.space, step.forMs);
        return;
      case 'end-lead':
        for (const group of step.groups) machine.endLead(group);
        return;
      case 'change-stream':
        void machine.changeStreams((streams) => changeStream(streams, step));
        return;
    }
  }

  #mqtt(name: string): MqttClient {
    return clientIn(this.#mqttClients, name, () => new MqttClient(this, name, this.#plan.profiles[name]));
  }

  async #settle(): Promise<void> {
    const director = this.#director;
    const untilMs = director.nowMs + SETTLE_MS_MAX;
    for (let busyMs = director.nowMs; director.nowMs < Math.max(busyMs, this.history.lastDeliveryMs) + QUIET_MS; ) {
      const unfinished = this.#unfinished();
      if (unfinished.length > 0) busyMs = director.nowMs;
      if (director.nowMs >= untilMs) {
        this.history.unfinished.push(...(unfinished.length > 0 ? unfinished : ['deliveries do not end']));
        return;
      }
      await director.sleep(LOOK_MS);
    }
  }

  #unfinished(): string[] {
    if (!this.machine.isHealthy) return ['broker does not serve'];
    const clients: [string, Client][] = [...this.#mqttClients, ...this.#producers, ...this.#transactors];
    return clients.flatMap(([name, { pending }]) => (pending === null ? [] : [`${name} waits for ${pending}`]));
  }

  /** New clients read what the broker has kept. */
  async #inspect(): Promise<void> {
    const { history } = this;
    if (history.unfinished.length > 0) return;
    await readRetained(this, true);
    history.finalLog = await Promise.race([
      new KafkaConsumer(this, 'auditor').readToEnd(),
      this.#director.sleep(QUIET_MS).then(() => null),
    ]);
    if (history.finalLog === null) history.unfinished.push('auditor cannot read the log to its end');
  }
}

function clientIn<Kind>(clients: Map<string, Kind>, name: string, make: () => Kind): Kind {
  const client = clients.get(name) ?? make();
  clients.set(name, client);
  return client;
}

function changeStream(streams: StreamCatalogue, step: Extract<Step, { kind: 'change-stream' }>): Promise<unknown> {
  const { stream: name, filters, addedPartitions } = step;
  const known = streams.find(name);
  if (known === undefined) return streams.create(STREAM_SCHEMA.parse({ name, filters, partitions: 1 + addedPartitions }));
  return streams.alter(name, { filters: filters ?? undefined, partitions: known.partitions + addedPartitions });
}

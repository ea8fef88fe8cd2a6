import assert from 'node:assert/strict';
import {
  type Consumer,
  type ConsumerOptions,
  type Delivery,
  type PublishOutcome,
  QUEUE_DEFAULTS,
  type QueueMessage,
  type QueueOptions,
  type QueueState,
  type Queues,
  type Settlement,
} from '../../../src/broker/queues/ports.js';
import { QUEUE_STREAM } from '../../../src/broker/queues/queue-rows.js';
import { partitionKeyOf } from '../../../src/journal/partition-key.js';
import { History } from '../../simulation/broker/history.js';
import { Machine } from '../../simulation/broker/machine/machine.js';
import { GROUPS } from '../../simulation/broker/modes/modes.js';
import { Actor, Scheduler } from '../../simulation/broker/scheduler.js';
import { messageOf, QueueEngine, SHARED, textOf } from './queue-engine.js';

const SHARDS = 3;
const SETUP = { shards: SHARDS, lanes: SHARDS, flushMs: 1, segmentBytes: 64 * 1024, cacheBytes: 64 * 1024 };
/** Messages cross shards and commit within this time. */
const QUIET_MS = 60;
const SCENE_MS_MAX = 120_000;

export const ACCEPT: Settlement = { kind: 'accept' };
export const REJECT: Settlement = { kind: 'reject' };
export const RELEASE: Settlement = { kind: 'release', isFailure: false, delayMs: 0 };
export const FAIL: Settlement = { ...RELEASE, isFailure: true };

/** Uses the queues of a broker in the simulator, whose clock is virtual. */
export abstract class QueueScene {
  readonly history: History = new History();
  abstract readonly machine: { readonly isHealthy: boolean };
  protected readonly scheduler: Scheduler = new Scheduler(1, null);
  readonly #director: Actor;
  readonly #engines: QueueEngine[] = [];

  /** @param indexOf gives the number by which the test names a shard, or -1 if it does not use the shard. */
  constructor(indexOf: (shard: number) => number) {
    const { scheduler } = this;
    scheduler.protocolsOf = () => [
      (broker, _take, queues) => {
        const engine = new QueueEngine(broker, queues);
        const index = indexOf(broker.context.peers.self);
        if (index >= 0) this.#engines[index] = engine;
        return engine;
      },
    ];
    this.#director = new Actor(scheduler, 'test');
  }

  protected async run(script: (scene: this) => Promise<void>): Promise<void> {
    const { scheduler } = this;
    let isOver = false;
    const played = this.healthy()
      .then(() => script(this))
      .finally(() => {
        isOver = true;
      });
    played.catch(() => {}); // It is awaited below.
    await scheduler.runUntil(() => isOver || scheduler.monotonicMs() > SCENE_MS_MAX);
    if (scheduler.crash !== null) throw scheduler.crash.error;
    assert.ok(isOver, 'every request is answered');
    await played;
  }

  newActor(name: string): Actor {
    return new Actor(this.scheduler, name);
  }

  sleep(ms: number = QUIET_MS): Promise<void> {
    return this.#director.sleep(ms);
  }

  async healthy(): Promise<void> {
    do await this.sleep(200);
    while (!this.machine.isHealthy);
  }

  engineOf(shard: number): QueueEngine {
    return this.#engines[shard];
  }

  /** Uses the port of a shard within a turn. */
  ask<Answer>(use: (queues: Queues, done: (answer: Answer) => void) => void, shard = 0): Promise<Answer> {
    const { context, queues } = this.#engines[shard];
    return new Promise((resolve) => context.later(() => use(queues, resolve)));
  }

  /** The bytes of the journal that the partitions of queues still use. */
  storedBytes(): number {
    let bytes = 0;
    for (const { context } of this.#engines)
      context.leadership.addLasting((log) => {
        for (let partition = 0; partition < 4 * GROUPS; partition += 1)
          bytes += log.find(partitionKeyOf(QUEUE_STREAM, partition))?.bytes ?? 0;
      });
    return bytes;
  }

  declare(queue: string, options: Partial<QueueOptions> = {}): Promise<QueueState | 'no-room'> {
    return this.ask((queues, done) => queues.declare(queue, { ...QUEUE_DEFAULTS, ...options }, done));
  }

  /** Ready messages, their bytes, and held messages. */
  async counts(queue: string): Promise<readonly number[] | 'no-queue'> {
    const state = await this.ask<QueueState | 'no-queue' | 'unavailable'>((queues, done) => queues.describe(queue, done));
    assert.ok(state !== 'unavailable');
    return state === 'no-queue' ? state : [state.ready, state.readyBytes, state.held];
  }

  async publish(queue: string, ...messages: readonly (string | QueueMessage)[]): Promise<readonly PublishOutcome[]> {
    const batch = messages.map((message) => (typeof message === 'string' ? messageOf(message) : message));
    const outcomes = await this.ask<readonly PublishOutcome[]>((queues, done) => queues.publish(queue, batch, done));
    await this.sleep();
    return outcomes;
  }

  async consume(queue: string, credit: number, options: Partial<ConsumerOptions> = {}, shard = 1): Promise<Reader> {
    const reader = await this.ask<Reader>((queues, done) => done(new Reader(this, shard, queues, queue, { ...SHARED, ...options })), shard);
    await reader.use((consumer) => consumer.grant(credit));
    return reader;
  }

  /** Removes the ready messages. @returns each as its key and its text. */
  async takeAll(queue: string): Promise<string[]> {
    const reader = await this.consume(queue, 10_000, { acceptsAtOnce: true }, 0);
    await reader.drain();
    await reader.use((consumer) => consumer.close(false));
    return reader.deliveries.map((delivery) => `${Buffer.from(delivery.key)} ${textOf(delivery)}`.trim());
  }
}

/** A broker with three shards. */
export class Scene extends QueueScene {
  override readonly machine: Machine = new Machine(this.scheduler, SETUP, this.history);

  static play(script: (scene: Scene) => Promise<void>): Promise<void> {
    return new Scene((shard) => shard).run(script);
  }

  async killProcess(shards: number | null = null): Promise<void> {
    this.machine.killProcess(shards);
    await this.healthy();
  }

  async endAllLeads(): Promise<void> {
    for (let group = 0; group < GROUPS; group += 1) this.machine.endLead(group);
    await this.sleep(200);
  }
}

/** A consumer that keeps what it gets. */
export class Reader {
  readonly deliveries: Delivery[] = [];
  readonly events: string[] = [];
  readonly #scene: QueueScene;
  readonly #shard: number;
  readonly #consumer: Consumer;

  constructor(scene: QueueScene, shard: number, queues: Queues, queue: string, options: ConsumerOptions) {
    this.#scene = scene;
    this.#shard = shard;
    this.#consumer = queues.consume(queue, options, {
      onStarted: () => this.events.push(`started with ${this.deliveries.length}`),
      onDeliveries: (deliveries) => {
        for (const { key, headers, value, note, ...rest } of deliveries)
          this.deliveries.push({
            ...rest,
            key: Buffer.from(key),
            headers: headers && Buffer.from(headers),
            value: Buffer.from(value),
            note: note && Buffer.from(note),
          });
      },
      onEnded: (why) => this.events.push(why),
    });
  }

  /** A star marks a redelivery. */
  get texts(): string {
    return this.deliveries.map((delivery) => textOf(delivery) + (delivery.isRedelivered ? '*' : '')).join(' ');
  }

  async use(act: (consumer: Consumer) => void): Promise<void> {
    await this.#scene.ask<void>((_queues, done) => done(act(this.#consumer)), this.#shard);
    await this.#scene.sleep();
  }

  drain(): Promise<void> {
    return this.#scene.ask((_queues, done) => this.#consumer.drain(done), this.#shard);
  }

  /** @param places of the deliveries, in the order of their arrival. */
  async settle(settlement: Settlement, ...places: readonly number[]): Promise<boolean> {
    const deliveries = places.map((place) => this.deliveries[place]);
    const isDurable = await this.#scene.ask<boolean>((_queues, done) => this.#consumer.settle(deliveries, settlement, done), this.#shard);
    await this.#scene.sleep();
    return isDurable;
  }
}

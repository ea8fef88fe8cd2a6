import assert from 'node:assert/strict';
import { type Consumer, type Delivery, QUEUE_DEFAULTS, type QueueOptions, type Settlement } from '../../../../src/broker/queues/ports.js';
import type { OpenProtocol } from '../../../../src/runtime/serving/shard/parts.js';
import { messageOf, QueueEngine, SHARED, textOf } from '../../../broker/queues/queue-engine.js';
import { mayLaneBeDown } from '../checkers/refusals.js';
import { type History, NEVER } from '../history.js';
import type { Actor } from '../scheduler.js';
import { DEAD, type Enqueued, type QueueDelivery } from './queue-history.js';

const TO_DEAD: QueueOptions = { ...QUEUE_DEFAULTS, deadLetters: { route: DEAD, isGuaranteed: true } };
/** The queue of dead letters is declared first, because a dead letter for a queue that does not exist is dropped. */
const QUEUES: Readonly<Record<string, QueueOptions>> = {
  [DEAD]: QUEUE_DEFAULTS,
  work: { ...TO_DEAD, failuresMax: 2, redelivery: 'release' },
  ranked: { ...TO_DEAD, priorityMax: 2, messageTtlMs: 400 },
  short: { ...TO_DEAD, lengthMax: 3, hasSingleActiveConsumer: true },
  bounded: { ...TO_DEAD, bytesMax: 200, overflow: 'reject-publish' },
};
const NAMES = Object.keys(QUEUES);
const ACTIONS_PER_TICK = 3;
/** About one action in this number also moves messages, as an operator does. */
const MOVE_EVERY = 16;
const TICK_MS = 100;
/** A shard without connections rests for 2 s (resting-ticks.ts). The audit asks the shard that has served last within this time. */
const TICK_PAUSE_MS_MAX = 2500;
const AUDIT_MS = 2000;
/** The messages of a node that never returns come back after 10 s. */
const AUDITS_MAX = 7;
/** Some jobs in a cluster take up to this time, so that they outlast an election. */
const LONG_JOB_MS = 4000;

/** Publishers and consumers of queues. They live on the fronts and use the port directly, so they die with their shard as connections do. */
export class QueueCrowd {
  readonly #history: History;
  readonly #isCluster: boolean;
  readonly #clients: QueueClient[] = [];

  constructor(history: History, isCluster: boolean) {
    this.#history = history;
    this.#isCluster = isCluster;
    history.queues.isCluster = isCluster;
  }

  protocolsOf(thread: Actor): OpenProtocol[] {
    return [
      (broker, _take, queues) => {
        const engine = new QueueEngine(broker, queues);
        this.#clients.push(new QueueClient(`client ${this.#clients.length}`, engine, thread, this.#history, this.#isCluster));
        return engine;
      },
    ];
  }

  /** Notes the queues that still have messages. */
  async audit(director: Actor): Promise<void> {
    let leftOver = await this.#findLeftOver(director);
    for (let audits = 1; this.#isCluster && leftOver.length > 0 && audits < AUDITS_MAX; audits += 1)
      leftOver = await this.#findLeftOver(director);
    this.#history.queues.leftOver.push(...leftOver);
  }

  async #findLeftOver(director: Actor): Promise<string[]> {
    const leftOver: string[] = [];
    const servedMs = Math.max(director.nowMs - TICK_PAUSE_MS_MAX, ...this.#clients.map(({ status }) => status.servedMs));
    const engine = this.#clients.find(({ status }) => status.servedMs === servedMs)?.engine;
    const unanswered = new Set(NAMES);
    engine?.context.later(() => {
      for (const name of NAMES)
        engine.admin.inspect(name, (state) => {
          if (state === 'unavailable') return;
          unanswered.delete(name);
          if (state === 'no-queue' || state.ready + state.held + state.waitingLetters + state.bytes > 0)
            leftOver.push(`${name}: ${JSON.stringify(state)}`);
        });
    });
    await director.sleep(AUDIT_MS);
    for (const name of unanswered) leftOver.push(`${name} does not answer`);
    return leftOver;
  }
}

class QueueClient {
  readonly engine: QueueEngine;
  /** When it last had a tick on which it could serve. */
  readonly status = { servedMs: Number.NEGATIVE_INFINITY };
  readonly #name: string;
  readonly #thread: Actor;
  readonly #history: History;
  readonly #isCluster: boolean;
  readonly #consumers = new Map<string, Consumer>();
  readonly #held = new Set<QueueDelivery>();
  /** How many of the queues it has declared. */
  #declared = 0;
  #isDeclaring = false;

  constructor(name: string, engine: QueueEngine, thread: Actor, history: History, isCluster: boolean) {
    this.engine = engine;
    this.#name = name;
    this.#thread = thread;
    this.#history = history;
    this.#isCluster = isCluster;
    engine.afterTick = () => this.#onTick();
  }

  /** Connections exist only on a front that serves. A node that has yet to join a cluster will lose its own messages. */
  get #isServing(): boolean {
    const { context, isDraining } = this.engine;
    return !isDraining && context.unavailable === null && (!this.#isCluster || (context.peers.isClustered && context.led.size === 0));
  }

  #onTick(): void {
    if (!this.#isServing) {
      for (const name of this.#consumers.keys()) this.#close(name);
      return;
    }
    this.status.servedMs = this.#thread.nowMs;
    if (this.#declared < NAMES.length) {
      this.#declare();
      return;
    }
    const { isEnding } = this.#history.queues;
    for (const name of NAMES) if (!this.#consumers.has(name) && (isEnding || this.#oneIn(3))) this.#consume(name);
    if (!isEnding) for (let count = 0; count < ACTIONS_PER_TICK; count += 1) this.#within(TICK_MS, () => this.#act());
  }

  #declare(): void {
    if (this.#isDeclaring) return;
    this.#isDeclaring = true;
    const name = NAMES[this.#declared];
    this.engine.queues.declare(name, QUEUES[name], () => {
      this.#isDeclaring = false;
      this.#declared += 1;
      if (this.#declared < NAMES.length) this.#declare();
    });
  }

  #act(): void {
    const { random } = this.#thread;
    const name = NAMES[1 + random.below(NAMES.length - 1)];
    if (!this.#isServing || this.#history.queues.isEnding) return;
    if (this.#history.queues.messages.size % MOVE_EVERY === 1) this.engine.admin.move({ queue: name, route: DEAD, count: 3 }, () => {});
    if (this.#oneIn(8)) this.#close(name);
    else this.#publish(name, 1 + random.below(5));
  }

  #publish(queue: string, count: number): void {
    const { messages } = this.#history.queues;
    const sent = Array.from({ length: count }, (): Enqueued => {
      const number = messages.size;
      const priority = this.#thread.random.below(QUEUES[queue].priorityMax + 1);
      const sentMs = this.#thread.nowMs;
      const message = { text: `message ${number}`, queue, publisher: this.#name, priority, number, sentMs, outcome: null, deliveries: [] };
      messages.set(message.text, message);
      return message;
    });
    const batch = sent.map(({ text, priority }) => messageOf(text, { priority }));
    this.engine.queues.publish(queue, batch, (outcomes) => {
      for (const [at, outcome] of outcomes.entries()) sent[at].outcome = outcome;
      if (this.engine.context.unavailable !== null || !this.engine.queues.isAvailable(queue)) return;
      for (const { text, outcome } of sent)
        if (outcome === 'unknown' || outcome === 'no-room') this.#history.queues.dropped.push({ text, atMs: this.#thread.nowMs });
    });
  }

  #consume(queue: string): void {
    const consumer = this.engine.queues.consume(queue, SHARED, {
      onStarted: () => {},
      onDeliveries: (deliveries) => {
        for (const delivery of deliveries) this.#onDelivery(queue, consumer, delivery);
      },
      onEnded: (why) => {
        assert.ok(why === 'unavailable' && mayLaneBeDown(this.#history, this.#thread.nowMs), `a consumer of ${queue} was ended: ${why}`);
        if (this.#consumers.get(queue) === consumer) this.#consumers.delete(queue);
      },
    });
    this.#consumers.set(queue, consumer);
    consumer.grant(1 + this.#thread.random.below(8));
  }

  #close(queue: string): void {
    for (const seen of this.#held) if (seen.queue === queue && this.#held.delete(seen)) seen.givenBackMs = this.#thread.nowMs;
    this.#consumers.get(queue)?.close(this.#oneIn(2));
    this.#consumers.delete(queue);
  }

  #onDelivery(queue: string, consumer: Consumer, delivery: Delivery): void {
    const history = this.#history;
    const { attachment, tag, isRedelivered } = delivery;
    const message = history.queues.messages.get(textOf(delivery)) ?? assert.fail(`"${textOf(delivery)}" was never published`);
    const atMs = this.#thread.nowMs;
    const seen: QueueDelivery = {
      queue,
      consumer: `${this.#name} ${attachment}`,
      isRedelivered,
      atMs,
      client: this.status,
      givenBackMs: NEVER,
      accepted: 'no',
    };
    this.#held.add(seen);
    message.deliveries.push(seen);
    history.queues.arrivals.push([message, seen]);
    history.lastDeliveryMs = atMs;
    this.#thread.scheduler.trace?.(`${seen.consumer} gets ${message.text} from ${queue}`);
    const isLong = this.#isCluster && !history.queues.isEnding && this.#oneIn(10);
    this.#within(isLong ? LONG_JOB_MS : 30, () => {
      if (this.#consumers.get(queue) !== consumer) return;
      const settlement = this.#settlementFor(queue);
      if (settlement.kind === 'accept') seen.accepted = 'sent';
      else seen.givenBackMs = this.#thread.nowMs;
      this.#held.delete(seen);
      consumer.settle([{ attachment, tag }], settlement, (isDurable) => {
        if (isDurable && settlement.kind === 'accept') seen.accepted = 'durable';
      });
      consumer.grant(1);
    });
  }

  #settlementFor(queue: string): Settlement {
    if (this.#history.queues.isEnding || !this.#oneIn(4)) return { kind: 'accept' };
    if (queue !== DEAD && this.#oneIn(3)) return { kind: 'reject' };
    return { kind: 'release', isFailure: this.#oneIn(2), delayMs: this.#oneIn(4) ? 150 : 0 };
  }

  #within(msMax: number, run: () => void): void {
    this.#thread.after(this.#thread.random.nextFraction() * msMax, () => this.engine.context.later(run));
  }

  #oneIn(count: number): boolean {
    return this.#thread.random.below(count) === 0;
  }
}

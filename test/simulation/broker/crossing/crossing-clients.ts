import assert from 'node:assert/strict';
import { Refusal } from '../../../../src/protocols/amqp/message/refusal.js';
import type { Channel, Client, Done, Receipts } from '../../../../src/protocols/amqp/model/ports.js';
import { type FieldTable, longField, textField } from '../../../../src/protocols/amqp/wire/fields.js';
import { encodeProperties } from '../../../../src/protocols/amqp/wire/properties.js';
import type { OpenProtocol } from '../../../../src/runtime/serving/shard/parts.js';
import { QueueEngine } from '../../../broker/queues/queue-engine.js';
import { DELAY_SECONDS } from '../clients/mqtt-publisher.js';
import { type History, NEVER, newMessage, type Subscription } from '../history.js';
import type { Actor } from '../scheduler.js';

/*
  A queue and a stream are bound to all of `amq.topic`, and stand in the history as subscriptions with QoS 2. AMQP publishes to topics
  directly, through a delayed exchange and through dead letters. So the checkers of MQTT judge both directions.

  In some seeds the messages reach the queue through `narrow`, which refuses publishes when it is full and passes its messages on as dead
  letters. So relayed messages wait for room, and move on while faults happen.
*/

export const AMQP_CLIENT = 'amqp';
const TICK_MS = 100;
const REST_MS = 4000;
const READ_MS = 3000;
const BOUND: Readonly<Record<string, FieldTable>> = { 'amqp-queue': [], 'amqp-stream': [['x-queue-type', textField('stream')]] };
const DYING: FieldTable = [
  ['x-message-ttl', longField(100)],
  ['x-dead-letter-exchange', textField('amq.topic')],
  ['x-dead-letter-routing-key', textField('t.dead')],
];
const NARROW: FieldTable = [
  ['x-max-length', longField(8)],
  ['x-overflow', textField('reject-publish')],
  ['x-message-ttl', longField(50)],
  ['x-dead-letter-exchange', textField('')],
  ['x-dead-letter-routing-key', textField('amqp-queue')],
];
const WAYS = [
  { source: 'publish', exchange: 'amq.topic', routingKey: 't.amqp', topic: 't/amqp' },
  { source: 'delayed', exchange: 'later', routingKey: 't.later', topic: 't/later' },
  { source: 'record', exchange: '', routingKey: 'dying', topic: 't/dead' },
] as const;
const REPORT = { number: 1, prefetch: 0, globalPrefetch: 0, isConfirming: true, isTransactional: false, unconfirmed: 0, uncommitted: 0 };

export class CrossingCrowd {
  readonly history: History;
  readonly isCluster: boolean;
  readonly hasNarrowQueue: boolean;
  readonly subscriptions: readonly Subscription[];
  readonly #clients: CrossingClient[] = [];

  constructor(history: History, isCluster: boolean, hasNarrowQueue: boolean) {
    this.history = history;
    this.isCluster = isCluster;
    this.hasNarrowQueue = hasNarrowQueue;
    this.subscriptions = Object.keys(BOUND).map((key) => {
      return {
        client: key,
        key,
        filter: 't/#',
        qos: 2,
        receiver: 'queue',
        askedMs: 0,
        fromMs: NEVER,
        isEnded: false,
        received: new Map(),
        publishes: [],
      };
    });
    history.subscriptions.push(...this.subscriptions);
  }

  get isBound(): boolean {
    return this.subscriptions[0].fromMs !== NEVER;
  }

  protocolsOf(thread: Actor): OpenProtocol[] {
    return [
      (broker, _take, amqp) => {
        const { routeDeadLetter } = broker.queues;
        const engine = new QueueEngine(broker, amqp, 'crossing');
        broker.queues.routeDeadLetter = routeDeadLetter;
        this.#clients.push(new CrossingClient(engine, thread, this));
        return engine;
      },
    ];
  }

  /** Reads the queue and the stream when no fault can make them deliver a message again. */
  async audit(director: Actor): Promise<void> {
    await director.sleep(REST_MS);
    const client = this.#clients.find(({ servedMs }) => director.nowMs - servedMs <= 2 * TICK_MS);
    if (client === undefined || !this.isBound) this.history.unfinished.push('AMQP does not serve');
    else client.engine.context.later(() => client.read());
    await director.sleep(READ_MS);
  }
}

class CrossingClient {
  readonly engine: QueueEngine;
  servedMs = Number.NEGATIVE_INFINITY;
  readonly #thread: Actor;
  readonly #crowd: CrossingCrowd;
  #open: { readonly client: Client; readonly channel: Channel } | null = null;
  #isDeclaring = false;
  /** A lane has been down. One destination of a message may then fail long before the last one answers. */
  #hasSeenOutage = false;
  readonly #receipts: Receipts = {
    onOutcome: (number, outcome) => {
      const { messages, queues } = this.#crowd.history;
      const { unavailable, peers } = this.engine.context;
      const atMs = this.#thread.nowMs;
      if (outcome === 'accepted') messages[number].acknowledgedMs = atMs;
      else if (this.#crowd.hasNarrowQueue && messages[number].source === 'publish')
        return; // The full queue may refuse it.
      else if (unavailable === null && !this.#hasSeenOutage && peers.leaders.every((leader) => peers.isAvailable(leader)))
        queues.dropped.push({ text: messages[number].name, atMs });
    },
    onOutcomesEnd: () => {},
  };

  constructor(engine: QueueEngine, thread: Actor, crowd: CrossingCrowd) {
    this.engine = engine;
    this.#thread = thread;
    this.#crowd = crowd;
    engine.context.peers.onDown(() => {
      this.#hasSeenOutage = true;
    });
    engine.afterTick = () => this.#onTick();
  }

  read(): void {
    const { channel } = this.#connect();
    for (const { key: queue, received } of this.#crowd.subscriptions) {
      const table: FieldTable = [['x-stream-offset', textField('first')]];
      const options = { queue, name: queue, prefetch: 1, isExclusive: false, acceptsAtOnce: false, arguments: table };
      const note = (name: string): unknown => received.set(name, [...(received.get(name) ?? []), this.#thread.nowMs]);
      channel.subscribe(
        options,
        {
          onDeliveries: (deliveries) => {
            for (const { message } of deliveries) if (message.body.length > 0) note(Buffer.from(message.body).toString());
          },
          onEnded: (why) => assert.fail(`the consumer of ${queue} was ended: ${why}`),
        },
        (subscription) => {
          if (subscription instanceof Refusal) assert.fail(subscription.text);
          subscription.grant(1_000_000);
          this.engine.amqp.model.flush();
        },
      );
    }
    this.engine.amqp.model.flush();
  }

  /** Connections exist only on a front that serves. A node that has yet to join a cluster will lose its own messages. */
  get #isServing(): boolean {
    const { context, isDraining } = this.engine;
    return !isDraining && context.unavailable === null && (!this.#crowd.isCluster || (context.peers.isClustered && context.led.size === 0));
  }

  #onTick(): void {
    const thread = this.#thread;
    if (!this.#isServing) {
      this.#open?.client.close(true);
      this.#open = null;
      this.#isDeclaring = false;
    } else if (this.engine.amqp.model.isReady) {
      this.servedMs = thread.nowMs;
      if (this.#crowd.isBound) thread.after(thread.random.nextFraction() * TICK_MS, () => this.engine.context.later(() => this.#publish()));
      else this.#declare();
    }
    this.engine.amqp.model.flush();
  }

  #connect(): { readonly client: Client; readonly channel: Channel } {
    if (this.#open !== null) return this.#open;
    const { model, access } = this.engine.amqp;
    const rights = access.operatorAccess(access.vhosts.find('/') ?? assert.fail('the default vhost exists'), '');
    if (rights instanceof Refusal) assert.fail(rights.text);
    const client = model.connect(rights, { onBackPressure: () => {} }, null);
    this.#open = { client, channel: client.openChannel(() => REPORT) };
    return this.#open;
  }

  /** Every front tries, because any of them may die meanwhile. */
  #declare(): void {
    if (this.#isDeclaring) return;
    this.#isDeclaring = true;
    const { client } = this.#connect();
    const durable = { isDurable: true, isAutoDelete: false };
    const delayed: FieldTable = [['x-delayed-type', textField('fanout')]];
    const steps: ((done: Done<unknown>) => void)[] = [
      (done) =>
        client.declareExchange({ ...durable, name: 'later', type: 'x-delayed-message', isInternal: false, arguments: delayed }, done),
      (done) =>
        client.bind({ source: 'later', destinationKind: 'exchange', destination: 'amq.topic', routingKey: '', arguments: [] }, done),
    ];
    const { hasNarrowQueue } = this.#crowd;
    for (const [name, table] of Object.entries({ ...BOUND, dying: DYING, ...(hasNarrowQueue && { narrow: NARROW }) }))
      steps.push((done) => client.declareQueue({ ...durable, name, isExclusive: false, arguments: table }, done));
    for (const destination of [hasNarrowQueue ? 'narrow' : 'amqp-queue', 'amqp-stream'])
      steps.push((done) =>
        client.bind({ source: 'amq.topic', destinationKind: 'queue', destination, routingKey: 't.#', arguments: [] }, done),
      );
    const next = (result: unknown): void => {
      const step = steps.shift();
      if (result instanceof Refusal) this.#isDeclaring = false;
      else if (step !== undefined) step(next);
      else for (const subscription of this.#crowd.subscriptions) subscription.fromMs = Math.min(subscription.fromMs, this.#thread.nowMs);
    };
    next(null);
  }

  #publish(): void {
    const { history } = this.#crowd;
    const { model } = this.engine.amqp;
    if (!this.#isServing || !model.isReady || history.queues.isEnding) return;
    const { channel } = this.#connect();
    // A full queue may drop a dead letter that is not sent at least once.
    const ways = this.#crowd.hasNarrowQueue ? WAYS.filter(({ exchange }) => exchange !== '') : WAYS;
    const { source, exchange, routingKey, topic } = ways[this.#thread.random.below(ways.length)];
    const number = history.messages.length;
    const name = `${AMQP_CLIENT}-${number}`;
    const properties = encodeProperties({ deliveryMode: 2, headers: [['x-delay', longField(DELAY_SECONDS * 1000)]] });
    const prepared = channel.prepare({ exchange, routingKey, properties, body: Buffer.from(name), sections: null });
    if (prepared instanceof Refusal) assert.fail(prepared.text);
    history.messages.push({
      ...newMessage({ name, source, client: AMQP_CLIENT, topic, qos: 1, retains: 'nothing' }),
      sentMs: this.#thread.nowMs,
    });
    channel.publish(prepared, this.#receipts, number);
    model.flush();
  }
}

import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { pack } from 'msgpackr';
import type { Outcome } from '../../../src/protocols/amqp/message/ports.js';
import { Refusal } from '../../../src/protocols/amqp/message/refusal.js';
import type { Channel, Client, Done, Receipts } from '../../../src/protocols/amqp/model/ports.js';
import { encodeProperties } from '../../../src/protocols/amqp/wire/properties.js';
import { ClusterScene } from '../../broker/queues/cluster-scene.js';
import { textOf } from '../../broker/queues/queue-engine.js';
import { type QueueScene, Scene } from '../../broker/queues/scene.js';

const REPORT = { number: 1, prefetch: 0, globalPrefetch: 0, isConfirming: true, isTransactional: false, unconfirmed: 0, uncommitted: 0 };
const PROPERTIES = encodeProperties({});
const QUEUES = Array.from({ length: 12 }, (_, number) => `device-${number}`);
const FRONT = 1;

/** Publishes to a fanout exchange of a simulated broker, and measures what its front sends to the queues' leaders. */
class FanOut implements Receipts {
  readonly outcomes: Outcome[] = [];
  readonly bodies: string[] = [];
  /** The encoded size of each request. */
  readonly requestBytes: number[] = [];
  readonly #storages = new Set<string>();
  readonly #client: Client;
  readonly #channel: Channel;
  readonly #scene: QueueScene;

  static async open(scene: QueueScene): Promise<FanOut> {
    const fanOut = await scene.ask<FanOut>((_queues, done) => done(new FanOut(scene)), FRONT);
    const client = fanOut.#client;
    const durable = { isDurable: true, isAutoDelete: false, arguments: [] };
    await fanOut.#ask((done) => client.declareExchange({ ...durable, name: 'all', type: 'fanout', isInternal: false }, done));
    for (const name of QUEUES) {
      await fanOut.#ask((done) => client.declareQueue({ ...durable, name, isExclusive: false }, done));
      await fanOut.#ask((done) =>
        client.bind({ source: 'all', destinationKind: 'queue', destination: name, routingKey: '', arguments: [] }, done),
      );
    }
    return fanOut;
  }

  private constructor(scene: QueueScene) {
    const { amqp, context, queues } = scene.engineOf(FRONT);
    const rights = amqp.access.operatorAccess(amqp.access.vhosts.find('/') ?? assert.fail('the default vhost exists'), '');
    assert.ok(!(rights instanceof Refusal));
    this.#scene = scene;
    this.#client = amqp.model.connect(rights, { onBackPressure: () => {} }, null);
    this.#channel = this.#client.openChannel(() => REPORT);
    const ask = context.peers.ask.bind(context.peers);
    context.peers.ask = (kind, group, body, ...rest) => {
      if (kind.name === 'queue-writes') this.requestBytes.push(pack(body).length);
      return ask(kind, group, body, ...rest);
    };
    const publishBatch = queues.publishBatch.bind(queues);
    queues.publishBatch = (storage, ...rest) => {
      this.#storages.add(storage);
      publishBatch(storage, ...rest);
    };
  }

  onOutcome(sequence: number, outcome: Outcome): void {
    this.outcomes[sequence] = outcome;
  }

  onOutcomesEnd(): void {}

  /** Publishes a message of each size in one turn. Their memory is overwritten afterwards, as that of a connection is. */
  async send(...sizes: readonly number[]): Promise<void> {
    const buffers: Buffer[] = [];
    await this.#ask<void>((done) => {
      for (const size of sizes) {
        const text = String(this.bodies.length).padEnd(size, '.');
        const body = Buffer.from(text);
        const prepared = this.#channel.prepare({ exchange: 'all', routingKey: '', properties: PROPERTIES, body, sections: null });
        assert.ok(!(prepared instanceof Refusal));
        this.#channel.publish(prepared, this, this.bodies.length);
        this.bodies.push(text);
        buffers.push(body);
      }
      done();
    });
    for (const buffer of buffers) buffer.fill(0);
  }

  async expectAccepted(): Promise<void> {
    while (Object.keys(this.outcomes).length < this.bodies.length) await this.#scene.sleep();
    assert.deepEqual(new Set(this.outcomes), new Set(['accepted']));
  }

  async expectAllOnceAndInOrder(): Promise<void> {
    await this.expectAccepted();
    assert.equal(this.#storages.size, QUEUES.length);
    for (const storage of this.#storages) {
      const reader = await this.#scene.consume(storage, 1000, { acceptsAtOnce: true });
      await reader.drain();
      assert.deepEqual(
        reader.deliveries.map((delivery) => this.bodies.indexOf(textOf(delivery))),
        [...this.bodies.keys()],
      );
    }
  }

  async #ask<Value>(start: (done: Done<Value>) => void): Promise<void> {
    const { model } = this.#scene.engineOf(FRONT).amqp;
    const run = (done: Done<Value>): void =>
      model.whenReady(() => {
        start(done);
        model.flush();
      });
    const result = await this.#scene.ask<Value | Refusal>((_queues, done) => run(done), FRONT);
    if (result instanceof Refusal) assert.fail(result.text);
  }
}

/** How many times each request has the body. The rest of a request is far shorter. */
function copiesIn({ requestBytes }: FanOut, bodyBytes: number): number[] {
  return requestBytes.map((bytes) => Math.floor(bytes / bodyBytes));
}

test('shared bodies: each of three leaders gets a body once, also between short messages', () =>
  Scene.play(async (scene) => {
    const fanOut = await FanOut.open(scene);
    await fanOut.send(10, 100_000, 10, 100_000);
    await fanOut.expectAllOnceAndInOrder();
    assert.deepEqual(copiesIn(fanOut, 100_000), [2, 2, 2]);
  }));

test('shared bodies: a body above the limits of a request and of a flush still travels once to each leader', () =>
  Scene.play(async (scene) => {
    const fanOut = await FanOut.open(scene);
    await fanOut.send(2 ** 24);
    await fanOut.expectAccepted();
    assert.deepEqual(copiesIn(fanOut, 2 ** 24), [1, 1, 1]);
  }));

test('shared bodies: below their feature level, each queue gets its own copy', () =>
  Scene.play(async (scene) => {
    const fanOut = await FanOut.open(scene);
    mock.method(scene.engineOf(FRONT).context.features, 'has', (feature: string) => feature !== 'shared-write-values');
    await fanOut.send(50_000);
    await fanOut.expectAllOnceAndInOrder();
    assert.equal(
      copiesIn(fanOut, 50_000).reduce((sum, copies) => sum + copies),
      QUEUES.length,
    );
  }));

test('shared bodies: all arrive once and in order after a full disk and lost commits', () =>
  Scene.play(async (scene) => {
    const fanOut = await FanOut.open(scene);
    await fanOut.send(9000);
    scene.machine.fillDisk('full', 2000);
    for (let turn = 0; turn < 30; turn += 1) {
      await fanOut.send(9000, 10, 5000);
      await (turn % 10 === 9 ? scene.endAllLeads() : scene.sleep(100));
    }
    await fanOut.expectAllOnceAndInOrder();
  }));

test('shared bodies: all arrive once and in order when their leader is killed, and when the lead moves', () =>
  ClusterScene.play(async (scene) => {
    const fanOut = await FanOut.open(scene);
    const send = async (turns: number, pauseMs: number): Promise<void> => {
      for (let turn = 0; turn < turns; turn += 1) {
        await fanOut.send(9000, 10, 5000);
        await scene.sleep(pauseMs);
      }
    };
    await send(10, 0.5);
    await scene.loseTraffic(() => send(3, 10));
    await Promise.all([send(15, 60), scene.moveLead()]);
    await fanOut.expectAllOnceAndInOrder();
  }));

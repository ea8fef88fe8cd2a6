import assert from 'node:assert/strict';
import { homeOf } from '../../../../src/broker/core/leadership/ports.js';
import type { BrokerEngine } from '../../../../src/broker/engine.js';
import { Refusal } from '../../../../src/protocols/amqp/message/refusal.js';
import type { Client } from '../../../../src/protocols/amqp/model/ports.js';
import { STREAM_SCHEMA } from '../../../../src/settings/journal-schema.js';
import { QueueEngine } from '../../../broker/queues/queue-engine.js';
import { checkProbes } from '../checkers/availability.js';
import type { Stage } from '../clients/stage.js';
import { History } from '../history.js';
import { GROUPS } from '../modes/modes.js';
import { Actor, Scheduler } from '../scheduler.js';
import { Cluster } from './cluster.js';

export const LANES = 5;
/** This stream has a partition for each log group. */
export const WIDE = 'wide';
const ANSWER_MS_MAX = 1000;
const WAIT_MS_MAX = 40_000;

interface Front {
  readonly thread: Actor;
  readonly broker: BrokerEngine;
  readonly engine: QueueEngine;
}

/** Five simulated nodes that a test drives step by step. Two of them can be taken away. */
export class OutageScene implements Stage {
  readonly scheduler: Scheduler = new Scheduler(1, null);
  readonly history: History = new History();
  readonly actor: Actor = new Actor(this.scheduler, 'test');
  readonly machine: Cluster;
  /** The lanes that have lost their majority. */
  down: readonly number[] = [];
  readonly #fronts: Front[] = [];

  constructor() {
    this.scheduler.protocolsOf = (thread) => [
      (broker, _take, amqp) => {
        const engine = new QueueEngine(broker, amqp);
        if (broker.context.led.size === 0) this.#fronts.push({ thread, broker, engine });
        return engine;
      },
    ];
    const setup = { shards: 1, lanes: LANES, flushMs: 1, segmentBytes: 2 ** 27, cacheBytes: 2 ** 20, nodes: 5, hasRocketMq: true };
    this.machine = new Cluster(this.scheduler, setup, this.history);
  }

  /** The running front that started last. */
  get front(): Front {
    return this.#fronts.findLast(({ thread }) => thread.isAlive) ?? assert.fail('a front runs');
  }

  async play(script: () => Promise<void>): Promise<void> {
    let isOver = false;
    const run = async (): Promise<void> => {
      await this.until('the cluster has formed', () => this.machine.isHealthy);
      await this.createStream(WIDE);
      await script();
      isOver = true;
    };
    run().catch((error: unknown) => this.actor.fail(error));
    await this.scheduler.runUntil(() => isOver || this.actor.nowMs > 2 * WAIT_MS_MAX);
    assert.deepEqual(checkProbes(this.history), []);
    assert.ifError(this.scheduler.crash?.error);
    assert.ok(isOver, 'every request is answered');
  }

  async createStream(name: string): Promise<void> {
    await this.machine.changeStreams((streams) => streams.create(STREAM_SCHEMA.parse({ name, partitions: GROUPS })));
    await this.actor.sleep(300);
  }

  async until(what: string, isMet: () => boolean): Promise<void> {
    for (const untilMs = this.actor.nowMs + WAIT_MS_MAX; !isMet(); await this.actor.sleep(20)) assert.ok(this.actor.nowMs < untilMs, what);
  }

  /** Kills the first two nodes whose common lanes are wanted. Clients do not dial them while they are away. */
  killPair(isWanted: (lanes: readonly number[]) => boolean, awayMs: number): void {
    const { nodes } = this.machine;
    const lanes = nodes[0].process.shards.cluster.plan?.lanes ?? [];
    for (const pair of nodes.flatMap((one, at) => nodes.slice(0, at).map((other) => [one, other]))) {
      this.down = lanes.flatMap(({ replicas }, lane) => (pair.every(({ id }) => replicas.includes(id)) ? [lane] : []));
      if (this.down.length === 0 || !isWanted(this.down)) continue;
      for (const node of pair) {
        node.kill(true, awayMs);
        node.isGone = true;
        this.actor.after(awayMs - 1, () => {
          node.isGone = false;
        });
      }
      return;
    }
    assert.fail('two nodes have such lanes in common');
  }

  /** Waits until the running fronts take clients, and reach exactly the lanes that have a majority. */
  async settle(): Promise<void> {
    const isSettled = ({ thread, broker: { context } }: Front): boolean => {
      const { peers, unavailable } = context;
      const isKnown = (group: number): boolean =>
        this.isDown(group) ? peers.isDown(group) : peers.isReachable(group) && peers.isAvailable(group);
      return !thread.isAlive || (unavailable === null && peers.leaders.every(isKnown));
    };
    await this.until('the fronts know which lanes are down', () => this.#fronts.every(isSettled));
    await this.actor.sleep(300);
  }

  isDown(group: number): boolean {
    return this.down.includes(group % LANES);
  }

  homeOf(key: string): number {
    return homeOf(this.front.broker.context.journal, key);
  }

  groupOfTopic(topic: string): number {
    return this.front.broker.context.broker.filters.versions.groupsOf(topic)[0];
  }

  /** Notes the outcome of a request for `checkProbes`. */
  async probe<Result>(
    what: string,
    group: number,
    request: Promise<Result>,
    served: readonly Result[],
    unavailable: Result,
  ): Promise<void> {
    const fromMs = this.actor.nowMs;
    const judged = request.then((result) => (result === unavailable ? 'unavailable' : served.includes(result) ? 'served' : String(result)));
    const outcome = await Promise.race([judged, this.actor.sleep(ANSWER_MS_MAX).then(() => 'no answer')]);
    this.history.probes.push({ what, isLaneDown: this.isDown(group), outcome, fromMs, toMs: this.actor.nowMs });
  }

  /** Makes a request of AMQP's model. @returns the reply of a refusal, the outcome of a publish, or `ok`. */
  askAmqp(ask: (client: Client, done: (result: unknown) => void) => void): Promise<string> {
    const { context, amqp } = this.front.engine;
    const rights = amqp.access.operatorAccess(amqp.access.vhosts.find('/') ?? assert.fail('the default vhost exists'), '');
    if (rights instanceof Refusal) assert.fail(rights.text);
    return new Promise((resolve) =>
      context.later(() => {
        const client = amqp.model.connect(rights, { onBackPressure: () => {} }, null);
        ask(client, (result) => resolve(result instanceof Refusal ? result.reply : typeof result === 'string' ? result : 'ok'));
        amqp.model.flush();
      }),
    );
  }
}

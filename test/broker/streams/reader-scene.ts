import assert from 'node:assert/strict';
import { isClusterFront } from '../../../src/base/shard-numbers.js';
import { DEFAULT_TENANT } from '../../../src/base/tenant-names.js';
import type { LogTarget } from '../../../src/broker/core/model.js';
import type { ConnectorPort } from '../../../src/broker/queues/connectors/ports.js';
import type { ShardContext } from '../../../src/broker/topics/context.js';
import type { StreamTopic } from '../../../src/broker/topics/streams/ports.js';
import type { PartitionLog } from '../../../src/journal/ports.js';
import { RocketMqEngine } from '../../../src/protocols/rocketmq/engine.js';
import type { ClusterView } from '../../../src/runtime/cluster/member/ports.js';
import { STREAM_SCHEMA } from '../../../src/settings/journal-schema.js';
import { batchOfValue } from '../../protocols/kafka/batches.js';
import { Cluster, FAIL_OVER_MS } from '../../simulation/broker/cluster/cluster.js';
import { History } from '../../simulation/broker/history.js';
import { Actor, Scheduler } from '../../simulation/broker/scheduler.js';
import { QueueEngine } from '../queues/queue-engine.js';

// One shard on each node, and one lane: the tests need a single leader, and requests cross between its lane and the fronts anyway.
const SETUP = { nodes: 3, shards: 1, lanes: 1, flushMs: 1, segmentBytes: 2 ** 20, cacheBytes: 2 ** 20 };
const SCENE_MS_MAX = 60_000;
export const STREAM = 'events';

export interface ShardPorts extends Pick<RocketMqEngine['model']['parts'], 'streams' | 'partitions'> {
  readonly node: number;
  readonly context: ShardContext;
  readonly connectors: ConnectorPort;
}

/** The node from which a consumer reads. */
export interface ReadingNode extends ShardPorts {
  readonly view: ClusterView;
  readonly topic: StreamTopic;
  readonly target: LogTarget;
}

/** A simulated cluster with a virtual clock, and one stream of one partition. */
export class ReaderScene {
  readonly #cluster: Cluster;
  readonly #director: Actor;
  readonly #fronts = new Map<number, ShardPorts>();
  /** The shards that have led the lane, the latest first. */
  readonly #leaders: ShardPorts[] = [];

  static async play(run: (scene: ReaderScene) => Promise<void>, streamSettings: object = {}): Promise<void> {
    const scheduler = new Scheduler(1, null, Date.now());
    const scene = new ReaderScene(scheduler);
    let isOver = false;
    const played = scene.#start(streamSettings).then(() => run(scene));
    const end = (): void => {
      isOver = true;
    };
    played.then(end, end);
    await scheduler.runUntil(() => isOver || scheduler.monotonicMs() > SCENE_MS_MAX);
    if (scheduler.crash !== null) throw scheduler.crash.error;
    assert.ok(isOver, 'every request is answered');
    await played;
  }

  private constructor(scheduler: Scheduler) {
    scheduler.protocolsOf = (thread) => [
      (broker, _take, amqp, connectors, engines) => {
        assert.ok(engines.rocketmq instanceof RocketMqEngine);
        const { streams, partitions } = engines.rocketmq.model.parts;
        const shard = { node: Number(/^n(\d+)/.exec(thread.name)?.[1]), context: broker.context, connectors, streams, partitions };
        if (isClusterFront(broker.context.peers.self)) this.#fronts.set(shard.node, shard);
        else this.#leaders.unshift(shard);
        return new QueueEngine(broker, amqp);
      },
    ];
    this.#director = new Actor(scheduler, 'test');
    this.#cluster = new Cluster(scheduler, SETUP, new History());
  }

  async #start(streamSettings: object): Promise<void> {
    await this.until(() => this.#cluster.isHealthy);
    await this.#cluster.changeStreams((streams) => streams.create(STREAM_SCHEMA.parse({ name: STREAM, partitions: 1, ...streamSettings })));
    await this.until(() => [...this.#fronts.values()].every(({ streams }) => streams.find(DEFAULT_TENANT, STREAM) !== null));
  }

  get leader(): ShardPorts {
    return this.#leaders[0];
  }

  /** The front on the leader's node, which still reaches the leader when that node is cut off. */
  get front(): ReadingNode {
    const front = this.#fronts.get(this.leader.node);
    const topic = front?.streams.find(DEFAULT_TENANT, STREAM);
    const target = front?.streams.logOf(DEFAULT_TENANT, { name: STREAM }, 0);
    assert.ok(front && topic && target);
    return { ...front, topic, target, view: this.#cluster.nodes[front.node - 1].process.shards.cluster };
  }

  get log(): PartitionLog {
    const { group, stream, settings } = this.front.target;
    const log = this.leader.context.leadership.addLasting((led) => led).get(group);
    assert.ok(log);
    return log.partition(stream, 0, settings);
  }

  sleep(ms: number): Promise<void> {
    return this.#director.sleep(ms);
  }

  async until(isReached: () => boolean): Promise<void> {
    while (!isReached()) await this.sleep(10);
  }

  /** Changes the leader's log within a turn, and waits for the commit. */
  async write(change: (log: PartitionLog) => void): Promise<void> {
    const { log } = this;
    await inTurn<void>(this.leader, (done) => done(change(log)));
    await this.until(() => log.highWatermark === log.nextOffset);
  }

  /** Appends batches of one record. */
  append(count: number, valueBytes = 8): Promise<void> {
    const batch = batchOfValue(Buffer.alloc(valueBytes, 'x'));
    return this.write((log) => {
      for (let left = count; left > 0; left -= 1) log.appendBatch(batch, 0, batch.length, 1);
    });
  }

  /** Cuts the leader's node off at once. It resolves when another node leads; the cut heals later. */
  depose(): Promise<void> {
    const { node } = this.leader;
    for (const { id } of this.#cluster.nodes) if (id !== node) this.#cluster.network.cut(node, id, FAIL_OVER_MS, 'cut');
    return this.until(() => this.leader.node !== node);
  }
}

export function inTurn<Answer>({ context }: ShardPorts, ask: (done: (answer: Answer) => void) => void): Promise<Answer> {
  return new Promise((resolve) => context.later(() => ask(resolve)));
}

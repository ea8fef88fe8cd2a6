import assert from 'node:assert/strict';
import { frontNumber } from '../../../../src/base/shard-numbers.js';
import { homeOf } from '../../../../src/broker/core/leadership/ports.js';
import { BrokerEngine } from '../../../../src/broker/engine.js';
import type { ShardContext } from '../../../../src/broker/topics/context.js';
import { RUN_WORDS } from '../../../../src/broker/topics/messages/run-rows.js';
import type { PeerMessage } from '../../../../src/broker/topics/peer-messages.js';
import { ClusterLinks } from '../../../../src/runtime/cluster/member/cluster-links.js';
import type { Stage } from '../clients/stage.js';
import { Cluster } from '../cluster/cluster.js';
import { History } from '../history.js';
import type { Setup } from '../plan.js';
import { Actor, Scheduler } from '../scheduler.js';
import { Device } from './device.js';

/** Nodes 1 to 3 have the lanes of a default scene, and these two have only the broker role. */
export const PUBLISHER = 4;
export const SUBSCRIBER = 5;
export const JOURNALS: readonly number[] = [1, 2, 3];

const SETUP: Setup = { nodes: 5, journalNodes: 3, shards: 1, lanes: 3, flushMs: 1, segmentBytes: 2 ** 27, cacheBytes: 2 ** 20 };
const SCENE_MS_MAX = 60_000;

/** A simulated cluster whose clients and delays a test chooses, in order to bring about one race. */
export class Scene {
  readonly cluster: Cluster;
  readonly actor: Actor;
  /** The latest context of each shard. */
  readonly shards: Map<number, ShardContext> = new Map();
  /** The messages between shards so far, by the name of their request or else by their kind. A forwarded run is named `run`. */
  readonly sent: { readonly to: number; readonly name: string }[] = [];
  readonly #history = new History();
  #devices = 0;

  constructor(scheduler: Scheduler, setup: Setup) {
    this.actor = new Actor(scheduler, 'scene');
    this.cluster = new Cluster(scheduler, setup, this.#history);
  }

  stageAt(node: number): Stage {
    const dial: Stage['machine']['dial'] = (protocol, endpoint) =>
      this.cluster.nodes[node - 1].process.dial(protocol, 0, endpoint) ?? assert.fail(`node ${node} takes no connection`);
    return { scheduler: this.actor.scheduler, history: this.#history, machine: { dial, isHealthy: true } };
  }

  async connect(node: number, isPersistent = false): Promise<Device> {
    const { peers, journal } = this.frontOf(node);
    do this.#devices += 1;
    while (peers.isDown(homeOf(journal, `device-${this.#devices}`)));
    const device = new Device(this.stageAt(node), `device-${this.#devices}`);
    await device.connect(isPersistent);
    return device;
  }

  frontOf(node: number): ShardContext {
    return this.shards.get(frontNumber(node, 0)) ?? assert.fail(`node ${node} has not started`);
  }

  /** Holds back all that passes between a node and some others. Their links outlast 1.4 seconds of that. */
  delay(node: number, others: readonly number[], forMs: number): void {
    for (const other of others) this.cluster.network.cut(node, other, forMs);
  }

  /** Resolves when each of the three lanes has a new leader. */
  async moveLeads(): Promise<void> {
    const before = new Map(this.shards);
    this.cluster.take({ kind: 'move-leads', atMs: 0 });
    await this.until(() => [0, 1, 2].every((lane) => this.shards.get(lane) !== before.get(lane)));
  }

  async until(isMet: () => boolean): Promise<void> {
    while (!isMet()) await this.actor.sleep(10);
  }

  /** Returns the messages between shards during some work and a while after it. */
  async record(work: () => unknown, afterMs = 50): Promise<Scene['sent']> {
    const from = this.sent.length;
    await work();
    await this.actor.sleep(afterMs);
    return this.sent.slice(from);
  }
}

/** Starts a cluster, and runs a script when it is healthy. */
export async function playScene(script: (scene: Scene) => Promise<void>, setup: Partial<Setup> = {}): Promise<void> {
  const scheduler = new Scheduler(1, null);
  const scene = new Scene(scheduler, { ...SETUP, ...setup });
  const stopWatching = watch(scene);
  let isOver = false;
  const play = async (): Promise<void> => {
    await scene.until(() => scene.cluster.isHealthy);
    await scene.actor.sleep(300);
    await script(scene);
    isOver = true;
  };
  play().catch((error: unknown) => scene.actor.fail(error));
  await scheduler.runUntil(() => isOver || scene.actor.nowMs > SCENE_MS_MAX);
  stopWatching();
  if (scheduler.crash !== null) throw scheduler.crash.error;
  assert.ok(isOver, 'the scene did not end');
}

function watch({ shards, sent }: Scene): () => void {
  const { start } = BrokerEngine.prototype;
  const { send, forward } = ClusterLinks.prototype;
  BrokerEngine.prototype.start = function (this: BrokerEngine): void {
    shards.set(this.context.peers.self, this.context);
    start.call(this);
  };
  ClusterLinks.prototype.send = function (this: ClusterLinks, to: number, message: PeerMessage): void {
    sent.push({ to, name: 'name' in message ? message.name : message.kind });
    send.call(this, to, message);
  };
  ClusterLinks.prototype.forward = function (this: ClusterLinks, to, rows, first, end): boolean {
    for (let at = first; at < end; at += RUN_WORDS) sent.push({ to, name: 'run' });
    return forward.call(this, to, rows, first, end);
  };
  return () => {
    Object.assign(BrokerEngine.prototype, { start });
    Object.assign(ClusterLinks.prototype, { send, forward });
  };
}

export function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `${prefix}/${at}`);
}

import assert from 'node:assert/strict';
import { homeOf } from '../../../../src/broker/core/leadership/ports.js';
import type { QueueOptions } from '../../../../src/broker/queues/ports.js';
import type { Vhost } from '../../../../src/protocols/amqp/access/ports.js';
import { Refusal } from '../../../../src/protocols/amqp/message/refusal.js';
import type { Change, QueueEntry, Topology, VhostView } from '../../../../src/protocols/amqp/topology/ports.js';
import { HOME_KEY } from '../../../../src/protocols/amqp/topology/shard-topology.js';
import { Scene } from '../../../broker/queues/scene.js';
import { linesOf, VHOST } from './changes.js';
import { Stored } from './stored.js';

export const SHARDS: readonly number[] = [0, 1, 2];

/** The topology of a simulated broker with three shards. */
export class TopologyScene {
  readonly scene: Scene;
  vhost: Vhost = VHOST;

  static play(run: (scene: TopologyScene) => Promise<void>): Promise<void> {
    return Scene.play((scene) => run(new TopologyScene(scene)));
  }

  private constructor(scene: Scene) {
    this.scene = scene;
  }

  get homeGroup(): number {
    return homeOf(this.scene.engineOf(0).context.journal, HOME_KEY);
  }

  /** The shard that leads the home, and one that does not. */
  get homeShard(): number {
    return SHARDS.findIndex((shard) => this.scene.engineOf(shard).context.peers.isLedHere(this.homeGroup));
  }

  get otherShard(): number {
    return (this.homeShard + 1) % SHARDS.length;
  }

  get stored(): Stored {
    return new Stored(SHARDS.map((shard) => this.scene.engineOf(shard).context));
  }

  topologyOf(shard: number = this.otherShard): Topology {
    return this.scene.engineOf(shard).amqp.topology;
  }

  view(shard?: number): VhostView {
    assert.ok(this.topologyOf(shard).isReady, 'the copy is ready');
    return this.topologyOf(shard).view(this.vhost.id);
  }

  entry(name: string): QueueEntry {
    return this.view().queue(name) ?? assert.fail(`there is no queue ${name}`);
  }

  options(name: string): QueueOptions {
    return this.stored.queues.get(this.entry(name).storage) ?? assert.fail(`the broker has no queue for ${name}`);
  }

  /** The names of the queues, and of the exchanges that are not predeclared after `x:`. */
  names(): string[] {
    const exchanges = Array.from(this.view().exchanges(), ({ name }) => `x:${name}`).filter((name) => !/^x:(?:$|amq\.)/.test(name));
    return [...Array.from(this.view().queues(), ({ name }) => name), ...exchanges].sort();
  }

  /** A refusal is returned as its code and its text. */
  change(change: Change, shard: number = this.otherShard): Promise<string> {
    const { vhost } = this;
    const show = (result: string | Refusal): string => (result instanceof Refusal ? `${result.reply} - ${result.text}` : result);
    return this.scene.ask((_queues, done) => this.topologyOf(shard).change(vhost, change, (result) => done(show(result))), shard);
  }

  /** Makes the changes one after the other. Each of them must be needed. */
  async make(...changes: readonly Change[]): Promise<void> {
    for (const change of changes) assert.equal(await this.change(change), 'changed');
  }

  /** Sends all changes without waiting for their answers. */
  async makeAtOnce(changes: readonly Change[]): Promise<void> {
    const answers = await Promise.all(changes.map((change) => this.change(change)));
    assert.deepEqual([...new Set(answers)], ['changed']);
  }

  /** Every copy agrees with the table, every entry has its queue, and every queue has its entry. */
  assertConsistent(): void {
    const { stored } = this;
    for (const shard of SHARDS) assert.deepEqual(linesOf(this.view(shard)), linesOf(stored.view(this.vhost.id)), `shard ${shard}`);
    const entries = [...stored.state.byStorage.values()].filter(({ entry }) => entry.type !== 'stream');
    assert.deepEqual([...stored.queues.keys()].sort(), entries.map(({ entry }) => entry.storage).sort());
  }
}

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { storedGeneration } from '../../../../src/journal/log/generation.js';
import type { ClusterPlan } from '../../../../src/runtime/cluster/formation/ports.js';
import { nextGeneration, obstacleToRecovery, surveyCopies } from '../../../../src/runtime/cluster/formation/surviving-copies.js';
import { openMemoryStore } from '../../../../src/storage/memory-store.js';
import { TEST_SEED } from '../../../seed.js';
import { checkComplaints } from '../checkers/complaints.js';
import { checkDelivery } from '../checkers/delivery.js';
import { Crowd } from '../clients/crowd.js';
import { History, NEVER } from '../history.js';
import type { MqttProfile } from '../plan.js';
import { Actor, Scheduler } from '../scheduler.js';
import { Cluster } from './cluster.js';
import type { ClusterNode } from './node.js';

const SEEDS = Number(process.env.SIMULATED_RECOVERY_SEEDS ?? 1);
const SETUP = { shards: 1, lanes: 3, flushMs: 1, segmentBytes: 2 ** 14, cacheBytes: 2 ** 20, nodes: 5 };
const PERSISTENT: MqttProfile = { version: 5, isPersistent: true, latencyMs: 0.2, receiveMax: 1000, will: null };
const LATE_READERS = ['late-0', 'late-1', 'late-2', 'late-3'];
const TOPICS = Array.from({ length: 16 }, (_, at) => `t/topic-${at}`);
const LOST_MS = 12_000;
const ISOLATED_MS = 5000;

class Scene {
  readonly history = new History();
  readonly scheduler: Scheduler;
  readonly machine: Cluster;
  readonly director: Actor;
  readonly #crowd: Crowd;

  constructor(seed: number) {
    this.scheduler = new Scheduler(seed, null);
    this.machine = new Cluster(this.scheduler, SETUP, this.history);
    this.director = new Actor(this.scheduler, 'director');
    const profiles = Object.fromEntries(['session', 'member', 'writer', ...LATE_READERS].map((name) => [name, PERSISTENT]));
    this.#crowd = new Crowd(this, profiles, this.director);
  }

  /** A copy of lane 0 falls behind, the nodes with its other two copies are lost, and they return after the lane has been recovered. */
  async loseMajority(): Promise<void> {
    const { machine, history, director } = this;
    await this.#until('the cluster is healthy', () => machine.isHealthy);
    const [survivor, ...lost] = machine.nodes.filter((node) => planOf(node).lanes[0].replicas.includes(node.id));
    this.#crowd.take({ kind: 'subscribe', client: 'session', filter: 't/#', qos: 1, atMs: 0 });
    this.#crowd.take({ kind: 'subscribe', client: 'member', filter: '$share/workers/t/#', qos: 1, atMs: 0 });
    await this.#publish(1);
    assert.match(obstacleToRecovery(planOf(survivor), await surveyOf(survivor), 0) ?? '', /a majority of its copies is reachable/);

    survivor.kill(true, 6000);
    const behindMs = director.nowMs;
    for (const client of LATE_READERS) this.#crowd.take({ kind: 'subscribe', client, filter: 't/+', qos: 1, atMs: 0 });
    await this.#publish(5);
    assert.ok(director.nowMs < behindMs + 5900, 'the survivor has missed these messages');
    await director.sleep(behindMs + 5900 - director.nowMs);
    const returnMs = director.nowMs + LOST_MS;
    for (const node of lost) {
      machine.freezeCatalogue(node);
      node.kill(true, LOST_MS);
      for (const other of machine.nodes) if (!lost.includes(other)) machine.network.cut(node.id, other.id, LOST_MS + ISOLATED_MS);
    }
    await director.sleep(4000);
    await this.#recover(survivor);
    const recoveredMs = director.nowMs;
    await this.#publish(1);

    await this.#until('the lost nodes have been back for a while', () => {
      for (const { process } of lost.filter(() => director.nowMs > returnMs + 500))
        assert.ok(!process.shards.cluster.isServing(0), 'the lost nodes elect no leader among themselves');
      return director.nowMs > returnMs + ISOLATED_MS - 100;
    });
    // They still have their old plan, so only the other nodes can tell them of the recovery.
    await this.#until('their copies are set aside', () => this.#logged('lane.outdated') >= lost.length);
    for (const node of lost) {
      node.staleMode = null;
      node.staleCatalogue = null;
    }
    for (const node of lost) node.restart(0);
    await this.#publish(1);
    await this.#crowd.settle();
    await machine.checkRecovery();
    assert.deepEqual([history.unfinished, history.unequalCopies, checkComplaints(history)], [[], [], []]);
    // A session that began in the lost commits of its own home is gone.
    const gone = history.lostSessions.map(({ client }) => client);
    assert.ok(gone.length > 0 && gone.every((client) => LATE_READERS.includes(client)), `lost sessions: ${gone}`);
    const subscriptions = history.subscriptions.filter(({ client }) => !gone.includes(client));
    const messages = history.messages.filter(({ sentMs }) => sentMs < behindMs || sentMs >= recoveredMs);
    assert.deepEqual(checkDelivery({ ...history, subscriptions, messages }), []);
    assert.equal(this.#logged('delivery.behind'), 0, 'the fronts pass over the skipped sequences');
  }

  /** Only the nodes that are then lost apply the split, and they return with their own copies of the new lane. */
  async loseMajorityInSplit(): Promise<void> {
    const { machine, history, director } = this;
    await this.#until('the cluster is healthy', () => machine.isHealthy);
    const [survivor, ...lost] = machine.nodes.filter((node) => planOf(node).lanes[0].replicas.includes(node.id));
    this.#crowd.take({ kind: 'subscribe', client: 'session', filter: 't/#', qos: 1, atMs: 0 });
    await this.#publish(1);
    machine.take({ kind: 'split-lanes', factor: 2, kills: 0, atMs: 0 });
    await this.#until('the split is planned', () => history.splits > 0, 1);
    survivor.kill(true, 4000);
    await this.#until('the new lane is made', () => lost.some(({ lanes }) => lanes.has(`lane-${SETUP.lanes}`)), 1);
    for (const node of lost) node.kill(true, LOST_MS);
    await director.sleep(6000);
    await this.#recover(survivor);
    await this.#publish(1);
    await this.#crowd.settle();
    await machine.checkRecovery();
    assert.deepEqual([history.unfinished, history.unequalCopies, checkComplaints(history), checkDelivery(history)], [[], [], [], []]);
  }

  /** Kills the survivor after the first write of its recovery, and again before it is elected. */
  async #recover(survivor: ClusterNode): Promise<void> {
    const plan = planOf(survivor);
    const survey = await surveyOf(survivor);
    const generation = nextGeneration(survey.copies);
    for (const lane of plan.lanes.keys()) {
      const best = survey.copies.find((copy) => copy.lane === lane);
      if (best === undefined || survivor.process.shards.cluster.isServing(lane)) continue;
      assert.equal(obstacleToRecovery(plan, survey, lane), null);
      this.machine.recover({ lane, generation, node: best.node });
    }
    const { table } = openMemoryStore(survivor.lanes.get('lane-0') ?? assert.fail('the survivor has a copy'), this.director);
    await this.#until('the generation is stored', () => storedGeneration(table) === generation, 0.1);
    survivor.kill(true, 0);
    const logged = this.#logged('lane.recovered');
    const isDone = (): boolean => survivor.isServing && survivor.process.shards.cluster.hasAllLanes;
    await this.#until('the recovery is complete', () => this.#logged('lane.recovered') > logged || isDone(), 1);
    survivor.kill(true, 0);
    await this.#until('all lanes serve', isDone);
    await this.director.sleep(1000);
  }

  async #publish(count: number): Promise<void> {
    const { messages } = this.history;
    await this.#crowd.catchUp();
    const total = messages.length + count * TOPICS.length;
    for (const topic of TOPICS) this.#crowd.take({ kind: 'publish', client: 'writer', topic, qos: 1, count, manner: 'retain', atMs: 0 });
    await this.#until('all is acknowledged', () => messages.filter(({ acknowledgedMs }) => acknowledgedMs !== NEVER).length === total);
    await this.director.sleep(500);
  }

  #logged(wanted: string): number {
    return this.history.complaints.filter(({ event }) => event === wanted).length;
  }

  async #until(what: string, isTrue: () => boolean, stepMs = 20): Promise<void> {
    for (const untilMs = this.director.nowMs + 30_000; !isTrue(); await this.director.sleep(stepMs))
      assert.ok(this.director.nowMs < untilMs, `timed out: ${what}`);
  }
}

function planOf({ process }: ClusterNode): ClusterPlan {
  return process.shards.cluster.plan ?? assert.fail('the node is a member');
}

function surveyOf(node: ClusterNode): ReturnType<typeof surveyCopies> {
  return surveyCopies(node.process.shards.cluster, planOf(node));
}

async function run(seed: number, play: (scene: Scene) => Promise<void>): Promise<void> {
  const scene = new Scene(seed);
  let isOver = false;
  play(scene).then(
    () => {
      isOver = true;
    },
    (error: unknown) => scene.director.fail(error),
  );
  await scene.scheduler.runUntil(() => isOver);
  assert.ifError(scene.scheduler.crash?.error);
  assert.ok(isOver);
}

for (let seed = TEST_SEED; seed < TEST_SEED + SEEDS; seed += 1) {
  test(`simulated recovery: a lane continues from a copy that was behind, through kills and returning nodes (seed ${seed})`, () =>
    run(seed, (scene) => scene.loseMajority()));

  test(`simulated recovery: a lane that lost its majority in a split completes it, and loses nothing (seed ${seed})`, () =>
    run(seed, (scene) => scene.loseMajorityInSplit()));
}

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Random } from '../../../src/base/random.js';
import type { Cluster } from '../../harness/cluster.js';
import { eventually, pass } from '../../resilience/deadline.js';
import { CHECKERS } from '../../simulation/broker/checkers/all.js';
import { checkDelays } from '../../simulation/broker/checkers/delays.js';
import type { Finding } from '../../simulation/broker/checkers/finding.js';
import { Crowd } from '../../simulation/broker/clients/crowd.js';
import { drawPlan } from '../../simulation/broker/draw-plan.js';
import { History, type Message, NEVER } from '../../simulation/broker/history.js';
import { ORDERS } from '../../simulation/broker/machine/settings.js';
import type { Plan, Step } from '../../simulation/broker/plan.js';
import { Actor, Scheduler } from '../../simulation/broker/scheduler.js';
import { checkLogOrder, checkMinority, checkSessionOrder, type Isolation } from './cluster-checks.js';
import { ClusterMachine } from './cluster-machine.js';
import { HAS_KCAT, KCAT_TOPIC, KcatLoad } from './kcat-load.js';
import { Pace } from './pace.js';

/** The clients' clock follows the real one, but advances by at most so much at once, when this process has had to wait. */
const STRIDE_MS_MAX = 20;
/** Every so often one MQTT client drops its connection, and comes back at a random node. */
const HOP_MS = 400;
/** A busy machine gets so many further quiet periods to deliver what seems lost. */
const PATIENCE = 3;
/** How fast the clients' clock runs while the last readers listen for what the broker has kept. */
const INSPECTION_SPEED = 0.25;
/** Real threads wait for a core, and the nodes of these tests share one machine. */
const NETWORK_MS_MAX = 1000;
const PROGRESS_MS_MAX = 60_000;
/** The steps that are repeated for as long as the load lasts. */
const WORK: readonly Step['kind'][] = ['publish', 'produce', 'transact', 'read-retained'];
/** Each of these must be acknowledged for the load to count as making progress. */
const SOURCES: readonly Message['source'][] = ['publish', 'record', 'transaction'];
/** A QoS 2 delivery waits for two commits. With a smaller window, a subscriber cannot keep up with the load on a busy machine. */
const RECEIVE_MAX_LEAST = 20;
/** Every node that joins logs this about the journal that it had as a broker by itself. */
const JOINED_EVENT = 'cluster.journal-set-aside';

/** The MQTT and Kafka clients of the simulator, and kcat, at work on a real cluster. The simulator's checkers judge what they saw. */
export class Load {
  readonly cluster: Cluster;
  readonly machine: ClusterMachine;
  readonly random: Random;
  /** A fault that isolates a node notes it here. */
  readonly isolations: Isolation[] = [];
  readonly #plan: Plan;
  readonly #history = new History();
  readonly #director: Actor;
  readonly #crowd: Crowd;
  #isWorking = true;
  #speed = 1;

  /** Runs the scenario under load, and then checks every promise that the broker made to the clients. */
  static async run(
    context: TestContext,
    cluster: Cluster,
    seed: number,
    scenario: (load: Load) => Promise<void>,
    tier: 'off' | 'direct' = 'off',
  ): Promise<void> {
    for (const wish of [ORDERS, KCAT_TOPIC])
      await cluster.members[0].ask({ verb: 'ask', question: 'stream-create', ask: { ...wish, tier } });
    const load = new Load(cluster, seed);
    const kcat = HAS_KCAT ? new KcatLoad(cluster.members) : null;
    const play = async (): Promise<void> => {
      await load.progress();
      await scenario(load);
      await load.progress();
      kcat?.endProduction();
      const findings = await load.#finish();
      const { faults, messages, transactions } = load.#history;
      const times = faults.map(({ fromMs, toMs }) => `${fromMs.toFixed(0)} to ${toMs.toFixed(0)}`).join(', ');
      const lines = findings.slice(0, 15).map(({ kind, text }) => `${kind}: ${text}`);
      assert.ok(findings.length === 0, [`${findings.length} findings, with faults from ${times} ms`, ...lines].join('\n'));
      const records = kcat === null ? 'kcat is not installed' : `${await kcat.finish()} records of kcat`;
      context.diagnostic(`${messages.length} messages, ${transactions.length} transactions, ${records}`);
    };
    try {
      await load.#runClockDuring(play());
    } finally {
      kcat?.close();
      load.machine.close();
    }
  }

  private constructor(cluster: Cluster, seed: number) {
    this.cluster = cluster;
    this.#history.networkMsMax = NETWORK_MS_MAX;
    this.machine = new ClusterMachine(cluster);
    this.#plan = planWithTransactions(seed);
    const scheduler = new Scheduler(seed, cluster.trace, Date.now());
    this.#director = new Actor(scheduler, 'director');
    this.random = scheduler.randomFor('faults');
    this.#crowd = new Crowd({ scheduler, machine: this.machine, history: this.#history }, this.#plan.profiles, this.#director);
    this.#work().catch((error: unknown) => this.#director.fail(error));
    this.#director.every(HOP_MS, () => this.#hop());
  }

  /** The time on the clients' clock. */
  get nowMs(): number {
    return this.#director.nowMs;
  }

  /** Disturbs the cluster, and waits until it is healthy again and the clients make progress. A publish may be refused meanwhile. */
  async disturb(fault: () => Promise<void>): Promise<void> {
    const fromMs = this.nowMs;
    await fault();
    await this.cluster.healthy();
    this.#history.faults.push({ kind: 'kill-shard', fromMs, toMs: this.nowMs });
    await this.progress();
  }

  /** Waits until a publish, a Kafka record and a transaction are acknowledged that were sent from now on. */
  async progress(sources: readonly Message['source'][] = SOURCES): Promise<void> {
    const { messages } = this.#history;
    const from = messages.length;
    for (const wanted of sources)
      await eventually(
        `a ${wanted} that was sent after ${this.nowMs.toFixed(0)} ms is acknowledged`,
        () => messages.slice(from).some(({ source, acknowledgedMs }) => source === wanted && acknowledgedMs !== NEVER),
        PROGRESS_MS_MAX,
      );
  }

  async #work(): Promise<void> {
    const director = this.#director;
    const pace = new Pace(this.#crowd, this.#history);
    const work = this.#plan.steps.filter(({ kind }) => WORK.includes(kind));
    for (let steps = this.#plan.steps; ; steps = work) {
      const offsetMs = director.nowMs - steps[0].atMs;
      for (const step of steps) {
        await director.sleep(Math.max(0, step.atMs + offsetMs - director.nowMs));
        if (!this.#isWorking) return;
        if (!WORK.includes(step.kind) || pace.allows(step, director.nowMs)) this.#crowd.take(step);
      }
    }
  }

  #hop(): void {
    if (!this.#isWorking) return;
    const { random, nowMs: atMs } = this.#director;
    const clients = Object.keys(this.#plan.profiles);
    const how = random.below(3) === 0 ? 'silent' : 'close';
    this.#crowd.take({ kind: 'hop', client: clients[random.below(clients.length)], how, awayMs: [0, 20, 500][random.below(3)], atMs });
  }

  async #finish(): Promise<Finding[]> {
    const history = this.#history;
    // The clients' clock is slower than the broker's, so a delayed message would seem to be early.
    const checkers = [...CHECKERS.filter((check) => check !== checkDelays), checkSessionOrder, checkLogOrder];
    const judge = (): Finding[] => checkers.flatMap((check) => check(history));
    this.#isWorking = false;
    await this.#crowd.settle();
    for (let more = PATIENCE; more > 0 && history.unfinished.length === 0 && judge().length > 0; more -= 1) await this.#crowd.settle();
    this.#speed = INSPECTION_SPEED;
    await this.#crowd.inspect();
    for (const { name, warnings } of this.cluster.nodes)
      for (const { event, msg } of warnings)
        if (event !== JOINED_EVENT) history.complaints.push({ event, text: `${name}: ${msg}`, atMs: this.nowMs });
    return [...judge(), ...checkMinority(history, this.isolations, this.machine.visits)];
  }

  async #runClockDuring(play: Promise<void>): Promise<void> {
    const { scheduler } = this.#director;
    let isOver = false;
    const end = (): void => {
      isOver = true;
    };
    play.then(end, end);
    for (let lastMs = performance.now(); !isOver;) {
      await pass(1);
      const passedMs = Math.min(performance.now() - lastMs, STRIDE_MS_MAX);
      lastMs = performance.now();
      let isReached = false;
      scheduler.queue.after(passedMs * this.#speed, () => {
        isReached = true;
      });
      await scheduler.runUntil(() => isReached);
      const { crash } = scheduler;
      if (crash !== null) throw new Error(`${crash.actor} failed at ${this.nowMs.toFixed(0)} ms: ${crash.error}`, { cause: crash.error });
    }
    await play;
  }
}

function planWithTransactions(seed: number): Plan {
  const plan = drawPlan(seed, { faults: [], shards: null });
  const commits = plan.steps.filter((step) => step.kind === 'transact' && step.end === 'commit');
  if (commits.length < 10) return planWithTransactions(seed + 1);
  const widened = Object.entries(plan.profiles).map(([name, profile]) => [
    name,
    { ...profile, receiveMax: Math.max(profile.receiveMax, RECEIVE_MAX_LEAST) },
  ]);
  return { ...plan, profiles: Object.fromEntries(widened) };
}

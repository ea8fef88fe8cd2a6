import { SeededRandom } from '../../../src/base/random.js';
import type { StreamOptions } from '../../durability/deliveries/operator.js';
import { drawDamagePlan } from './damage/draw-damage.js';
import { ORDERS } from './machine/settings.js';
import { drawModes, GROUPS, groupsOf, type Modes } from './modes/modes.js';
import {
  type Action,
  type BrokerFault,
  FAULTS,
  type Fault,
  isBrokerFault,
  type Manner,
  type MqttProfile,
  type Plan,
  priorityOfDrawn,
  type Qos,
  type Setup,
  type Step,
  type Tier,
} from './plan.js';
import { withTiers } from './store/draw-tiers.js';

/** The broker has started by then, and clients begin. */
export const BEGIN_MS = 500;
/** Most clients have subscribed by then, and faults begin. */
const FAULTS_FROM_MS = 900;
const END_MS = 6000;

const PLAIN_TOPICS = ['t/0', 't/1', 't/2', 't/3'];
const ORDER_TOPICS = ['t/orders/0', 't/orders/1'];
const TOPICS = [...PLAIN_TOPICS, ...ORDER_TOPICS];
const WILDCARDS = ['t/#', 't/+', 't/orders/+', '#'];

const HARMLESS_TO_MEMORY: readonly BrokerFault[] = ['hop', 'vanish', 'change-stream', 'full-link'];
/** It is larger than the number of drawn streams, so their priorities always differ. */
const PRIORITY_STEP = 10;

/** What the runner may fix; the seed decides the rest. */
export interface Choices {
  /** Each seed takes some of these, so that one kind of fault does not hide the effects of another. */
  readonly faults: readonly Fault[];
  /** At the first start. */
  readonly shards: number | null;
  /** The nodes of a cluster at the start; absent for a broker by itself. */
  readonly nodes?: number;
  /** Each stream gets one of these tiers; absent for a broker without a remote store. */
  readonly tiers?: readonly Tier[];
  readonly hasDamage?: boolean;
  readonly hasQueues?: boolean;
  readonly hasTopology?: boolean;
  readonly hasCrossing?: boolean;
  readonly hasRocketMq?: boolean;
  readonly hasShares?: boolean;
  readonly hasConnectors?: boolean;
}

export const ANY: Choices = { faults: FAULTS, shards: null };

export function drawPlan(seed: number, choices: Choices = ANY): Plan {
  const drawn =
    choices.hasDamage === true
      ? drawDamagePlan(seed, choices.faults, choices.nodes ?? 3, choices.shards ?? 1)
      : new Planner(seed, choices).plan();
  const { hasQueues = false, hasTopology = false, hasCrossing = false, hasRocketMq = false, hasConnectors = false } = choices;
  const { hasShares = false } = choices;
  const plan =
    hasQueues || hasTopology || hasCrossing || hasRocketMq || hasConnectors || hasShares
      ? { ...drawn, setup: { ...drawn.setup, hasQueues, hasTopology, hasCrossing, hasRocketMq, hasConnectors, hasShares } }
      : drawn;
  return choices.tiers === undefined ? plan : withTiers(plan, choices.tiers, choices.faults);
}

/** Races last milliseconds, so steps come in episodes: a burst of work, with a few faults in the middle of it. */
class Planner {
  readonly #random: SeededRandom;
  readonly #choices: Choices;
  readonly #profiles: Record<string, MqttProfile> = {};
  readonly #steps: Step[] = [];
  readonly #writers: string[] = [];
  readonly #readers: string[] = [];
  readonly #hasKafka: boolean;
  readonly #modes: Modes;
  /** Draws the options of streams, so that they do not change the steps of a seed. */
  readonly #streamRandom: SeededRandom;
  /** The faults that the seed has taken. */
  #faults: readonly BrokerFault[] = [];

  constructor(seed: number, choices: Choices) {
    this.#random = new SeededRandom(seed);
    this.#choices = choices;
    this.#hasKafka = this.#chance(0.6);
    this.#modes = drawModes(seed);
    this.#streamRandom = new SeededRandom(seed ^ 0x57e4);
  }

  plan(): Plan {
    const drawnShards = this.#pick([1, 2, 3, 3, 3, 4]);
    const shards = this.#choices.shards ?? drawnShards;
    const alone = {
      shards,
      lanes: Math.max(shards, this.#pick([1, 1, 5, GROUPS])),
      flushMs: this.#pick([1, 2, 5, 12]),
      segmentBytes: this.#pick([2 ** 14, 2 ** 16, 2 ** 27]),
      cacheBytes: this.#pick([2 ** 14, 2 ** 20]),
      modes: this.#modes,
    };
    const allowed = this.#choices.faults.filter(isBrokerFault);
    const setup: Setup = this.#choices.nodes === undefined ? alone : this.#clusterSetup(alone, this.#choices.nodes);
    // An election takes a good part of a second, so a cluster gets more time between its episodes.
    const stretch = setup.nodes === undefined ? 1 : 2;
    const some = allowed.filter(() => this.#chance(0.4));
    const faults = some.length === 0 || allowed.length <= 2 || this.#chance(0.1) ? allowed : some;
    this.#faults = faults;
    // Some seeds have few faults, since a later kill would mend what an earlier fault has left stuck.
    const faultyShare = this.#pick([0.2, 0.5, 1]);
    this.#addClients();
    for (let atMs = FAULTS_FROM_MS; atMs < stretch * END_MS; atMs += stretch * this.#between(30, 600)) {
      const spanMs = setup.flushMs * this.#between(2, 8);
      for (let count = this.#between(4, 16); count > 0; count -= 1) this.#add(atMs, spanMs, this.#work());
      if (this.#chance(0.2)) this.#addReader(atMs);
      if (faults.length === 0 || !this.#chance(faultyShare)) continue;
      for (let count = this.#pick([1, 1, 1, 2, 3]); count > 0; count -= 1)
        for (const action of this.#fault(this.#pick(faults))) {
          const faultMs = this.#add(atMs, spanMs * 1.5, action);
          if (action.kind === 'cut' && this.#hasKafka) this.#raceWithCut(faultMs);
          if (action.kind === 'kill-process' && this.#hasKafka && setup.nodes !== undefined) this.#raceWithKill(faultMs, setup.flushMs);
          if (action.kind === 'change-stream') this.#raceWithChange(faultMs, allowed.includes('pause-shard'));
        }
    }
    return { seed: this.#random.seed, setup, profiles: this.#profiles, steps: this.#steps.sort((a, b) => a.atMs - b.atMs) };
  }

  #clusterSetup(alone: Setup, nodes: number): Setup {
    const shards = this.#choices.shards ?? this.#pick([1, 1, 2]);
    const beginsAlone = this.#choices.faults.includes('resize') && this.#chance(0.15);
    if (beginsAlone)
      for (let joined = 1; joined < nodes; joined += 1)
        this.#add(FAULTS_FROM_MS, 3000, { kind: 'resize', node: 0, how: 'join', cuts: false });
    return { ...alone, shards, lanes: Math.max(shards, this.#pick([1, 2, 3, 3, 4])), nodes, beginsAlone, hasMixedRoles: this.#chance(0.3) };
  }

  /** A change of streams takes a few milliseconds. Topics that may move get messages then, often while one shard is late to hear of it. */
  #raceWithChange(atMs: number, mayPause: boolean): void {
    if (mayPause && this.#chance(0.5)) this.#add(atMs, 1, { kind: 'pause-shard', shard: this.#random.below(12), forMs: 40 });
    for (const topic of TOPICS)
      this.#add(atMs, 30, { kind: 'publish', client: this.#pick(this.#writers), topic, qos: 2, count: 1, manner: 'plain' });
  }

  /** For a second or so two nodes may take themselves for the leader. The new one commits offsets, and the old one is asked for them. */
  #raceWithCut(atMs: number): void {
    for (let partition = 0; partition < ORDERS.partitions; partition += 1)
      this.#add(atMs + 300, 200, { kind: 'produce', client: 'producer-0', partition, topic: ORDER_TOPICS[0], qos: 1 });
    for (let count = 0; count < 4; count += 1) this.#add(atMs + 700, 700, { kind: 'read-offsets' });
  }

  /** Transactions follow each other in the same partitions, so the next coordinator repeats the marker of one while another is open. */
  #raceWithKill(atMs: number, flushMs: number): void {
    for (const client of ['transactor-0', 'transactor-1']) {
      const fromMs = atMs - this.#between(12, 30) * (flushMs + 1);
      for (const [at, end] of (['abort', 'commit', 'abort', 'commit'] as const).entries())
        this.#add(fromMs + at, 0, { kind: 'transact', client, partitions: [0, 1], topic: ORDER_TOPICS[0], qos: 1, end });
    }
  }

  #addClients(): void {
    const early = (action: Action): number => this.#add(BEGIN_MS, 100, action);
    for (let count = 0; count < 2; count += 1) this.#addReader(BEGIN_MS);
    early({ kind: 'subscribe', client: this.#client('witness', true), filter: 't/#', qos: 2 });
    for (let count = 0; count < 2; count += 1) early({ kind: 'subscribe', client: this.#client('watcher', false), filter: 't/#', qos: 2 });
    // Only the group of its topic indexes an exact filter, so these have to follow every change of streams.
    for (const filter of TOPICS) early({ kind: 'subscribe', client: this.#client('follower', true), filter, qos: 2 });
    for (const group of ['a', 'b']) {
      const filter = `$share/${group}/${this.#filter()}`;
      for (let count = this.#between(0, 3); count > 0; count -= 1)
        early({ kind: 'subscribe', client: this.#client(`member-${group}`, true), filter, qos: 2 });
    }
    for (const isPersistent of [true, true, false]) this.#writers.push(this.#client('writer', isPersistent));
    for (const isPersistent of [true, false, true, false]) {
      const will = { topic: this.#pick(PLAIN_TOPICS), qos: this.#pick<Qos>([1, 2, 2]), isRetained: this.#chance(0.3) };
      early({ kind: 'connect', client: this.#client('device', isPersistent, will) });
    }
    if (this.#hasKafka) early({ kind: 'consume', client: 'consumer' });
  }

  #addReader(atMs: number): void {
    const client = this.#client('reader', this.#chance(0.75));
    this.#readers.push(client);
    this.#add(atMs, 20, { kind: 'subscribe', client, filter: this.#filter(), qos: this.#pick<Qos>([1, 2, 2]) });
  }

  #work(): Action {
    const qos = this.#pick<Qos>([1, 2]);
    if (this.#chance(0.03)) return { kind: 'read-retained' };
    if (this.#chance(0.01)) return { kind: 'unsubscribe', client: this.#pick(this.#readers) };
    if (!this.#hasKafka || this.#chance(0.6)) {
      const manner = this.#pick<Manner>(['plain', 'plain', 'plain', 'plain', 'plain', 'retain', 'retain', 'delay', 'delay', 'clear']);
      const count = manner === 'clear' ? 1 : this.#pick([1, 1, 2, 4]);
      const step = { kind: 'publish', client: this.#pick(this.#writers), topic: this.#pick(TOPICS), qos, count, manner } as const;
      if (count < 4) return step;
      return { ...step, otherTopics: [1, 3, 0].map((ahead) => TOPICS[(TOPICS.indexOf(step.topic) + ahead) % TOPICS.length]) };
    }
    const topic = this.#pick(ORDER_TOPICS);
    const partition = this.#random.below(ORDERS.partitions);
    if (this.#chance(0.7)) return { kind: 'produce', client: this.#pick(['producer-0', 'producer-1']), partition, topic, qos };
    const partitions = [partition, (partition + this.#between(1, ORDERS.partitions - 1)) % ORDERS.partitions];
    const end = this.#pick(['commit', 'commit', 'commit', 'abort', 'abandon'] as const);
    return { kind: 'transact', client: this.#pick(['transactor-0', 'transactor-1']), partitions, topic, qos, end };
  }

  #fault(kind: BrokerFault): Action[] {
    const awayMs = (): number => this.#pick([0, 2, 20, 200, 1500]);
    const some = (draw: () => Action): Action[] => Array.from({ length: this.#between(1, 5) }, draw);
    const mqttClient = (): string => this.#pick(Object.keys(this.#profiles));
    const shard = this.#random.below(12);
    switch (kind) {
      case 'hop':
        return some(() => ({
          kind,
          client: this.#hasKafka && this.#chance(0.1) ? 'producer-0' : mqttClient(),
          how: this.#pick(['close', 'close', 'silent', 'orderly'] as const),
          awayMs: awayMs(),
        }));
      case 'vanish':
        return some(() => ({ kind, client: mqttClient(), awayMs: awayMs() }));
      case 'pause-shard': {
        if (this.#chance(0.85)) return [{ kind, shard, forMs: this.#pick([5, 20, 80, 300]) }];
        // After ten seconds a home gives a session to the next connection without hearing from its holder, which wakes up deposed.
        const impatient = Object.keys(this.#profiles).filter((name) => name.startsWith('device') || this.#chance(0.3));
        return [
          { kind, shard, forMs: 11_000 },
          ...impatient.map((client): Action => ({ kind: 'hop', client, how: 'silent', awayMs: 100 })),
        ];
      }
      case 'full-link':
        return [{ kind, shard, forMs: this.#pick([5, 20, 80, 300]) }];
      case 'kill-shard':
        return [{ kind, shard }];
      case 'kill-process':
      case 'restart':
        return [{ kind }];
      case 'reshard':
        return [{ kind, shards: this.#between(1, 4), how: this.#pick(['kill', 'kill', 'orderly'] as const) }];
      case 'full-disk':
        return [{ kind, space: this.#pick(['full', 'full', 'quota', 'low'] as const), forMs: this.#pick([3, 20, 150, 600]) }];
      case 'end-lead':
        return some(() => ({
          kind,
          groups: Array.from({ length: this.#pick([1, 3, 6]) }, () => this.#random.below(groupsOf({ modes: this.#modes }))),
        }));
      case 'kill-node': {
        const shards = this.#chance(0.2) ? this.#between(1, 2) : null;
        return [
          { kind, node: shard, how: this.#pick(['process', 'process', 'power'] as const), shards, forMs: this.#pick([0, 100, 700, 3000]) },
        ];
      }
      case 'restart-node':
        return [{ kind, node: shard, forMs: this.#pick([0, 300, 2000]) }];
      case 'pause-node':
        return [{ kind, node: shard, forMs: this.#pick([30, 600, 1700, 2500, 4000]) }];
      case 'cut': {
        const how = this.#pick(['cut', 'cut', 'reset', 'reset', 'slow'] as const);
        return [
          { kind, node: shard, from: this.#pick(['all', 'all', 'one'] as const), how, forMs: this.#pick([50, 800, 1700, 2500, 4000]) },
        ];
      }
      case 'break-link':
        return [{ kind, node: shard, other: this.#random.below(12) }];
      case 'move-leads':
        return [{ kind }];
      case 'resize':
        return [{ kind, node: shard, how: this.#pick(['join', 'leave'] as const), cuts: this.#chance(0.25) }];
      case 'lose-copy':
        return [{ kind, node: shard, how: this.#pick(['machine', 'journal', 'bit'] as const) }];
      case 'change-stream': {
        const stream = this.#pick(['mqtt', ORDERS.name, 's0', 's1', 's2']);
        const filters = stream.startsWith('s') ? this.#pick([[], [this.#pick(PLAIN_TOPICS)], [this.#pick(PLAIN_TOPICS)], ['t/+']]) : null;
        const addedPartitions = this.#between(filters === null ? 1 : 0, 3);
        return [{ kind, stream, filters, addedPartitions, ...(filters !== null && { options: this.#streamOptions(stream) }) }];
      }
    }
  }

  #streamOptions(stream: string): StreamOptions {
    const below = (count: number): number => this.#streamRandom.below(count);
    // The checkers excuse no loss, so a stream is in memory only if no fault of the seed ends a shard or its sessions.
    const mayBeInMemory = this.#choices.tiers === undefined && this.#faults.every((fault) => HARMLESS_TO_MEMORY.includes(fault));
    return {
      priority: priorityOfDrawn(stream) + PRIORITY_STEP * below(3),
      key: ['{topic}', '{topic}', '{level:1}'][below(3)],
      store_origin: below(4) === 0,
      ...(mayBeInMemory && below(2) === 0 && { storage: 'memory', flush: 'none' }),
    };
  }

  #client(role: string, isPersistent: boolean, will: MqttProfile['will'] = null): string {
    const name = `${role}-${Object.keys(this.#profiles).length}`;
    const version = this.#pick([4, 5, 5] as const);
    this.#profiles[name] = { version, isPersistent, latencyMs: this.#pick([0.2, 0.5, 3]), receiveMax: this.#pick([2, 20, 1000]), will };
    return name;
  }

  #filter(): string {
    return this.#pick(this.#chance(0.5) ? TOPICS : WILDCARDS);
  }

  /** @returns the time of the step. */
  #add(fromMs: number, spanMs: number, action: Action): number {
    const atMs = fromMs + Math.floor(this.#random.nextFraction() * spanMs * 10) / 10;
    this.#steps.push({ ...action, atMs });
    return atMs;
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)];
  }

  #between(least: number, most: number): number {
    return least + this.#random.below(most - least + 1);
  }

  #chance(share: number): boolean {
    return this.#random.nextFraction() < share;
  }
}

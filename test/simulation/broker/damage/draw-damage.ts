import { SeededRandom } from '../../../../src/base/random.js';
import { REPLICA_LIMITS } from '../../../../src/journal/replication/limits.js';
import { ORDERS } from '../machine/settings.js';
import { drawModes } from '../modes/modes.js';
import {
  type Action,
  DAMAGES,
  type DamageKind,
  type Fault,
  type MqttProfile,
  type Plan,
  type Setup,
  STORED_FILES,
  type Step,
  type StoredFile,
} from '../plan.js';

const PROFILE: MqttProfile = { version: 5, isPersistent: true, latencyMs: 0.5, receiveMax: 20, will: null };
const BURST_MS = 400;
/** A node that returns after so long finds that the others have elected a leader, if they could. */
const LATE_MS = 1800;
/** This is longer than a damaged leader waits for a successor. */
const VERY_LATE_MS = 13_000;
/** A node with an old catalogue needs this time to catch up, take the lead and run a round of retention. */
const STALE_MS = 4000;
/** A node needs this time to start and to reach the others. */
const START_MS = 500;

export interface FileDamage {
  readonly file: StoredFile;
  readonly how: DamageKind;
}

/** Draws a short plan with few clients, in which the files of one node are damaged. */
export function drawDamagePlan(seed: number, faults: readonly Fault[], nodes: number, shards: number): Plan {
  return new DamagePlanner(seed, faults, nodes).plan(shards);
}

/** Makes all damage of a plan the same. */
export function withOnlyDamage(plan: Plan, damage: FileDamage): Plan {
  return { ...plan, steps: plan.steps.map((step) => (step.kind === 'damage' ? { ...step, ...damage } : step)) };
}

class DamagePlanner {
  readonly #random: SeededRandom;
  readonly #faults: readonly Fault[];
  readonly #nodes: number;
  /** Damage may stay unnoticed, so all damage of a run is on this node. */
  readonly #victim: number;
  readonly #steps: Step[] = [];
  #atMs = 0;

  constructor(seed: number, faults: readonly Fault[], nodes: number) {
    this.#random = new SeededRandom(seed);
    this.#faults = faults;
    this.#nodes = nodes;
    this.#victim = this.#random.below(nodes);
  }

  plan(shards: number): Plan {
    const setup: Setup = {
      shards,
      lanes: Math.max(shards, this.#pick([1, 1, 1, 2])),
      flushMs: this.#pick([1, 2, 5]),
      segmentBytes: this.#pick([2 ** 11, 2 ** 12, 2 ** 27]),
      cacheBytes: 2 ** 14,
      modes: drawModes(this.#random.seed),
      nodes: this.#nodes,
      logSegmentBytes: this.#pick([2 ** 13, 2 ** 15]),
      voteWaitMs: REPLICA_LIMITS.voteWaitMs,
    };
    this.#add({ kind: 'subscribe', client: 'witness', filter: 't/+', qos: 2 });
    if (this.#random.below(4) === 0) this.#add({ kind: 'consume', client: 'consumer' });
    if (this.#draws('stale-catalogue', 8)) {
      this.#add({ kind: 'stale-catalogue', node: this.#pick([0, this.#victim]), awayMs: 1000, forMs: STALE_MS });
      this.#atMs += 500;
      this.#addBurst();
      this.#addBurst();
      this.#atMs += STALE_MS;
    }
    for (let count = this.#pick([1, 2, 2, 3]); count > 0; count -= 1) {
      if (this.#faults.includes('damage') && this.#draws('kill-node', 5)) this.#addNarrowElection();
      else this.#addEpisode();
    }
    this.#addBurst();
    const steps = this.#steps
      .sort((left, right) => left.atMs - right.atMs)
      .map((step) => (step.kind === 'damage' ? { ...step, isVoterLate: this.#isVoterLate(step.atMs) } : step));
    return { seed: this.#random.seed, setup, profiles: { witness: PROFILE, writer: PROFILE }, steps };
  }

  #isVoterLate(damagedMs: number): boolean {
    const deadlineMs = damagedMs + REPLICA_LIMITS.voteWaitMs;
    return this.#steps.some(
      (step) =>
        step.kind === 'kill-node' && step.node !== this.#victim && step.atMs < deadlineMs && step.atMs + step.forMs + START_MS > deadlineMs,
    );
  }

  /** Clients write, often while a node is away. Then files are damaged, and the nodes return in any order. */
  #addEpisode(): void {
    const random = this.#random;
    const node = this.#victim;
    const anyNode = (): number => random.below(this.#nodes);
    if (this.#draws('skew-clock', 2))
      this.#add({ kind: 'skew-clock', node: anyNode(), byMs: this.#pick([-25_000, -700, 700, 25_000]) }, 2 * BURST_MS);
    this.#add({ kind: 'snapshot-files', node }, 2 * BURST_MS);
    this.#addBurst();
    if (this.#draws('kill-node', 2)) {
      this.#add({ kind: 'kill-node', node: anyNode(), how: 'process', shards: null, forMs: this.#pick([600, 900, 900]) });
      this.#atMs += 300;
    } else if (this.#draws('restart-node', 4)) this.#add({ kind: 'restart-node', node, forMs: 600 });
    this.#addBurst();
    this.#atMs += random.below(300) - 100;
    if (this.#faults.includes('damage'))
      for (let count = this.#pick([1, 1, 1, 2]); count > 0; count -= 1)
        this.#add({ kind: 'damage', node, file: this.#pick(STORED_FILES), how: this.#pick(DAMAGES), forMs: this.#pick([0, 0, 400]) });
    for (let other = 0; other < this.#nodes; other += 1) {
      if (other === node || !this.#draws('kill-node', 2)) continue;
      const forMs = random.below(20) === 0 ? VERY_LATE_MS : this.#pick([0, 400, LATE_MS, LATE_MS]);
      this.#add({ kind: 'kill-node', node: other, how: this.#pick(['process', 'process', 'power'] as const), shards: null, forMs });
    }
    if (this.#draws('move-leads', 2)) this.#add({ kind: 'move-leads' }, LATE_MS);
    this.#add({ kind: 'read-offsets' }, LATE_MS);
    this.#atMs += this.#pick([0, 800, LATE_MS]);
  }

  /** Only the damaged node and one that is behind are there to elect a leader. The nodes with intact, complete copies return late. */
  #addNarrowElection(): void {
    const node = this.#victim;
    const behind = (node + 1 + this.#random.below(this.#nodes - 1)) % this.#nodes;
    this.#addBurst();
    this.#add({ kind: 'kill-node', node: behind, how: 'process', shards: null, forMs: 3 * BURST_MS });
    this.#add({ kind: 'snapshot-files', node }, BURST_MS);
    this.#addBurst();
    this.#addBurst();
    const anyDamage = [this.#pick(STORED_FILES), this.#pick(DAMAGES)] as const;
    const [file, how] = this.#pick([anyDamage, ['raft-write-ahead-log', 'roll-back'], ['active-segment', 'flip']] as const);
    this.#add({ kind: 'damage', node, file, how, forMs: 0 });
    const forMs = this.#pick([LATE_MS, LATE_MS, LATE_MS, VERY_LATE_MS]);
    for (let other = 0; other < this.#nodes; other += 1)
      if (other !== node && other !== behind) this.#add({ kind: 'kill-node', node: other, how: 'process', shards: null, forMs });
    this.#atMs += LATE_MS;
  }

  #addBurst(): void {
    for (let count = 0; count < 8; count += 1) {
      const client = this.#pick(['producer-0', 'producer-1']);
      this.#add({ kind: 'produce', client, partition: this.#random.below(ORDERS.partitions), topic: 't/orders/0', qos: 1 }, BURST_MS);
    }
    this.#add({ kind: 'publish', client: 'writer', topic: 't/0', qos: 2, count: 1, manner: 'plain' }, BURST_MS);
    this.#atMs += BURST_MS;
  }

  /** A fault that is the only one allowed is always drawn. */
  #draws(fault: Fault, oneIn: number): boolean {
    return this.#faults.includes(fault) && (this.#faults.length === 1 || this.#random.below(oneIn) === 0);
  }

  #add(action: Action, withinMs = 0): void {
    this.#steps.push({ ...action, atMs: this.#atMs + this.#random.below(withinMs + 1) });
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)];
  }
}

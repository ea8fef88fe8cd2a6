import { BrokerError } from '../../../../src/base/errors.js';
import type { LaneRecovery } from '../../../../src/metadata/lane-recoveries.js';
import { laneHealth } from '../../../../src/runtime/cluster/formation/lane-health.js';
import { takesCopies } from '../../../../src/runtime/cluster/formation/placement.js';
import type { ClusterPlan, NodeMode, PlanNode } from '../../../../src/runtime/cluster/formation/ports.js';
import type { StreamCatalogue } from '../../../../src/runtime/operations/operators/stream-catalogue.js';
import type { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import { DiskDamage } from '../damage/disk-damage.js';
import type { History } from '../history.js';
import type { Protocol } from '../machine/broker-process.js';
import { StoredCatalogue } from '../machine/metadata.js';
import type { Endpoint, Link } from '../machine/network.js';
import { ORDERS } from '../machine/settings.js';
import { groupsOf } from '../modes/modes.js';
import type { Setup, Step } from '../plan.js';
import { Actor, type Scheduler } from '../scheduler.js';
import { damageEntry } from './copies.js';
import { ClusterNetwork } from './network.js';
import { ClusterNode, type NodeSurroundings } from './node.js';
import { SimulatedPlacement } from './placement.js';
import { checkRecovery } from './recovery-watch.js';
import { Splits } from './splits.js';

/** After a fault in a cluster, it may take so long until silence is noticed, a leader is elected and the leads are balanced again. */
export const FAIL_OVER_MS = 3500;
const REFUSAL_MS = 1;
/** A change of the catalogue has reached every node after so long. */
const CATALOGUE_MS = 50;
const REPLICAS = 3;
const ALL_ROLES: PlanNode['roles'] = ['broker', 'journal'];
/** A fault that destroys a copy waits so long for the other copies to be whole. */
const WHOLE_TRIES = 100;
/** A cut that waits for a learner looks for one so many times, and then lasts long enough for an election. */
const LEARNER_TRIES = 50;
const LEARNER_CUT_MS = 2500;

/** Several nodes that are one broker, and the faults that strike them. The catalogue's own Raft group is left out. */
export class Cluster {
  readonly network: ClusterNetwork;
  /** Those that the catalogue has. */
  nodes: ClusterNode[] = [];
  readonly #actor: Actor;
  readonly #setup: Setup;
  readonly #history: History;
  readonly #around: NodeSurroundings;
  readonly #disks: DiskDamage;
  readonly #splits: Splits;
  #planned: PlanNode[];
  readonly #placement: SimulatedPlacement;
  /** Moves the planned lead of every lane to a later one of its copies. */
  #leadShift = 0;
  #busyUntilMs = 0;
  #idLast = 0;
  /** When a copy was last destroyed. Reports tell of it a little later. */
  #lossMs = Number.NEGATIVE_INFINITY;
  #waitingLosses = 0;
  #isDamaged = false;
  #recoveries: readonly LaneRecovery[] = [];

  constructor(scheduler: Scheduler, setup: Setup, history: History, tiered: NodeSurroundings['tiered'] = null) {
    const count = setup.beginsAlone === true ? 1 : (setup.nodes ?? 1);
    this.network = new ClusterNetwork(scheduler, setup.room?.linkBytesPerMs);
    this.#actor = new Actor(scheduler, 'cluster');
    this.#setup = setup;
    this.#placement = new SimulatedPlacement(
      groupsOf(setup),
      REPLICAS,
      () => this.nodes.find(({ isServing }) => isServing)?.process.shards.cluster,
      () => this.#splits.split,
    );
    this.#history = history;
    this.#splits = new Splits(this.#actor, history, setup.lanes, { nodes: () => this.nodes, replan: () => this.#replan() });
    this.#disks = new DiskDamage(scheduler, history, () => this.#splits.lanes);
    this.#around = {
      scheduler,
      setup,
      history,
      tiered,
      network: this.network,
      catalogue: new StoredCatalogue(setup),
      modeOf: (node) => this.#modeOf(node),
      hearsCatalogue: (node) => this.nodes.length < 2 || this.nodes.some(({ id }) => id !== node && !this.network.isCut(node, id)),
    };
    this.#planned = Array.from({ length: count }, (_, at) => this.#planNodeOf(at + 1, this.#rolesOf(at + 1), 'active'));
    for (let at = 0; at < count; at += 1) this.#addNode();
    this.#actor.every(200, () => {
      this.#removeDeparted();
      this.#beginMoves();
    });
    if (setup.room !== undefined) this.#actor.every(1000, () => this.#placement.review(this.#planned, this.#actor.nowMs) && this.#replan());
  }

  get catalogue(): StoredCatalogue {
    return this.#around.catalogue;
  }

  /** The lanes on the disk of each node. */
  get disks(): readonly ReadonlyMap<string, MemoryDisk>[] {
    return this.nodes.map(({ lanes }) => lanes);
  }

  /** Every node serves, and every lane has its planned copies in sync and its planned leader. */
  get isHealthy(): boolean {
    if (this.#splits.waiting > 0) return false;
    if (this.#actor.nowMs < this.#busyUntilMs || this.#waitingLosses > 0 || this.#around.tiered?.bucket.isHealthy === false) return false;
    if (!this.nodes.every(({ isServing, state }) => isServing && state === 'active')) return false;
    if (this.#planned.length === 1) return true;
    return this.nodes.every(({ id, process: { shards } }) => {
      const { cluster } = shards;
      const plan = this.#planOf(id);
      const hasWrongClock = (lane: number): boolean => cluster.health.faultOf(plan.lanes[lane].leader)?.startsWith('clock') === true;
      const health = laneHealth(plan, (lane) => cluster.reportOf(lane));
      return (
        cluster.hasAllLanes &&
        this.nodes.every((other) => cluster.isLinked(other.id)) &&
        health.every(
          ({ verdict, lane, surplus }) => verdict === 'healthy' || (verdict === 'moving' && surplus.length === 0 && hasWrongClock(lane)),
        )
      );
    });
  }

  /** Connects a client to a random shard of a random broker. */
  dial(protocol: Protocol, endpoint: Endpoint): Link {
    const random = this.#actor.scheduler.randomFor(`the shard of ${endpoint.client.name}`);
    const brokers = this.nodes.filter(({ roles, isGone }) => roles.includes('broker') && !isGone);
    const { process } = brokers[random.below(brokers.length)];
    const link = process.dial(protocol, random.below(process.threads.length), endpoint);
    if (link !== null) return link;
    const refusal = endpoint.client.after(REFUSAL_MS, () => endpoint.onClose());
    return { send: () => {}, close: () => refusal.cancel() };
  }

  changeStreams(change: (streams: StreamCatalogue) => Promise<unknown>): Promise<unknown> {
    const able = this.nodes.filter(({ id, isServing }) => isServing && this.#around.hearsCatalogue(id));
    if (able.length === 0) return Promise.resolve();
    return change(able[this.#actor.random.below(able.length)].process.shards.catalogue).catch((error: unknown) => {
      if (!(error instanceof BrokerError)) this.#actor.fail(error);
    });
  }

  /** @returns false for a step that is not a fault of the machines. */
  take(step: Step): boolean {
    const node = this.#nodeAt('node' in step ? step.node : 'shard' in step ? step.shard : this.#actor.random.below(12));
    const { threads, phase } = node.process;
    const others = this.nodes.filter((other) => other !== node);
    if ('forMs' in step) this.#busyUntilMs = Math.max(this.#busyUntilMs, this.#actor.nowMs + step.forMs);
    switch (step.kind) {
      case 'pause-shard':
        threads[step.shard % threads.length].actor.pause(step.forMs);
        break;
      case 'full-link':
        threads[step.shard % threads.length].fillLinks(step.forMs);
        break;
      case 'kill-shard':
        if (phase === 'serving' && node.process.shards.supervisor.areAllServing) threads[step.shard % threads.length].terminate();
        break;
      case 'kill-process':
        for (const each of this.nodes) each.kill(false, 0);
        break;
      case 'full-disk':
        this.#fillDisk(node, step);
        break;
      case 'kill-node':
        node.shards = step.shards ?? node.shards;
        node.kill(step.how === 'process', step.forMs);
        break;
      case 'restart-node':
        node.restart(step.forMs);
        break;
      case 'pause-node':
        node.pause(step.forMs);
        break;
      case 'cut':
        for (const { id } of step.from === 'all' ? others : others.slice(0, 1)) this.#cut(node, id, step);
        break;
      case 'break-link':
        if (others.length > 0) node.breakLink(others[step.other % others.length].id);
        break;
      case 'move-leads':
        this.#leadShift += 1;
        this.#placement.drain(this.#planned, node.id);
        this.#replan();
        break;
      case 'split-lanes':
        void this.#splits.take(step);
        break;
      case 'resize':
        this.#resize(node, step.how);
        if (step.cuts) this.#leaveLeaderWithLearner(LEARNER_TRIES);
        break;
      case 'lose-copy':
        this.#waitingLosses += 1;
        this.#loseCopy(node, step.how, WHOLE_TRIES);
        break;
      case 'snapshot-files':
        this.#disks.snapshot(node);
        break;
      case 'damage':
        this.#disks.damage(node, others, step);
        break;
      case 'skew-clock':
        node.skewMs = step.byMs;
        break;
      case 'stale-catalogue':
        void this.#liftLimitWithout(node, step);
        break;
      default:
        return false;
    }
    return true;
  }

  /** The node's next start has the present catalogue and plan, unconfirmed, and hears of no later ones. */
  freezeCatalogue(node: ClusterNode): void {
    node.staleCatalogue = this.#around.catalogue.encodeFull();
    node.staleMode = this.#modeOf(node.id);
  }

  /** Records a forced recovery, as `cluster recover-lane` does in the catalogue. */
  recover(recovery: LaneRecovery): void {
    this.#recoveries = [...this.#recoveries.filter(({ lane }) => lane !== recovery.lane), recovery];
    this.#replan();
  }

  /** Waits until the cluster has come to rest and the copies of each lane are equal, and notes what does not become so. */
  async checkRecovery(): Promise<void> {
    if (this.#planned.length > 1) await checkRecovery(this, () => this.#planOf(0), this.#actor, this.#history);
  }

  #nodeAt(number: number): ClusterNode {
    const present = this.nodes.filter(({ isGone }) => !isGone);
    return present[number % present.length];
  }

  /** In larger clusters, some nodes have one role only. */
  #rolesOf(id: number): PlanNode['roles'] {
    if (id > (this.#setup.journalNodes ?? id)) return ['broker'];
    if (this.#setup.hasMixedRoles !== true || id < 3) return ALL_ROLES;
    return id % 3 === 0 ? ['journal'] : id % 3 === 1 ? ['broker'] : ALL_ROLES;
  }

  #addNode(roles: PlanNode['roles'] = this.#rolesOf(this.#idLast + 1)): void {
    this.#idLast += 1;
    if (!this.#planned.some(({ id }) => id === this.#idLast)) this.#planned.push(this.#planNodeOf(this.#idLast, roles, 'active'));
    this.nodes.push(new ClusterNode(this.#around, this.#idLast, roles));
  }

  #modeOf(node: number): NodeMode {
    return this.#planned.length === 1 ? { kind: 'alone' } : { kind: 'member', plan: this.#planOf(node) };
  }

  #planOf(self: number): ClusterPlan {
    const lanes = this.#placement
      .lanesOf(this.#planned, this.#splits.lanes, this.#splits.isUnderWay)
      .map(({ replicas, leader, ...waiting }) => ({
        ...waiting,
        replicas,
        leader: replicas.length < REPLICAS ? leader : replicas[(replicas.indexOf(leader) + this.#leadShift) % replicas.length],
      }));
    return {
      clusterId: 'simulated',
      self,
      recoveries: this.#recoveries,
      firstLanes: this.#setup.lanes,
      split: this.#splits.split,
      groups: groupsOf(this.#setup),
      nodes: this.#planned,
      lanes,
      replicas: REPLICAS,
    };
  }

  #planNodeOf(id: number, roles: PlanNode['roles'], state: PlanNode['state']): PlanNode {
    return { id, uuid: String(id), name: `n${id}`, roles, state, zone: `z${id}`, linkAddress: `n${id}:1`, threads: this.#setup.shards };
  }

  #replan(): void {
    this.#planned = this.nodes.map(({ id, roles, state }) => this.#planNodeOf(id, roles, state));
    for (const node of this.nodes) node.onPlanChanged();
    this.#busyUntilMs = Math.max(this.#busyUntilMs, this.#actor.nowMs + 500);
  }

  #beginMoves(): void {
    if (!this.#placement.advance()) return;
    const { nowMs } = this.#actor;
    // Moves before the first fault belong to the start of the cluster, which clients wait for.
    if (this.#history.faults.length > 0) this.#history.faults.push({ kind: 'move-leads', fromMs: nowMs, toMs: nowMs + FAIL_OVER_MS });
    this.#replan();
  }

  #resize(node: ClusterNode, how: 'join' | 'leave'): void {
    const staying = this.nodes.filter((other) => other !== node && other.state === 'active');
    const mayLeave = staying.filter(takesCopies).length >= REPLICAS && staying.some(({ roles }) => roles.includes('broker'));
    if (how === 'leave' && mayLeave) node.state = 'leaving';
    else if (this.nodes.length < (this.#setup.nodes ?? 1) + 2) this.#addNode();
    this.#replan();
  }

  /** Waits until a leader has a learner, and cuts that leader off from all other nodes. */
  #leaveLeaderWithLearner(tries: number): void {
    const { nowMs, scheduler } = this.#actor;
    for (const { id: leader, process } of this.nodes.filter(({ isServing }) => isServing)) {
      const { cluster } = process.shards;
      const reports = (cluster.plan?.lanes ?? []).flatMap((_, lane) => cluster.reportOf(lane) ?? []);
      const learner = reports.flatMap((report) => (report.leader === leader ? report.copies : [])).find(({ isVoter }) => !isVoter)?.node;
      if (learner === undefined) continue;
      scheduler.trace?.(`n${leader} reaches only its learner n${learner}`);
      this.#history.faults.push({ kind: 'cut', fromMs: nowMs, toMs: nowMs + LEARNER_CUT_MS + FAIL_OVER_MS });
      this.#busyUntilMs = Math.max(this.#busyUntilMs, nowMs + LEARNER_CUT_MS);
      for (const { id } of this.nodes) if (id !== leader && id !== learner) this.network.cut(leader, id, LEARNER_CUT_MS, 'cut');
      return;
    }
    if (tries > 0) this.#actor.after(10, () => this.#leaveLeaderWithLearner(tries - 1));
  }

  /** A leaving node is removed when no lane has a copy on it. */
  #removeDeparted(): void {
    const leaving = this.nodes.find(({ state }) => state === 'leaving');
    const view = this.nodes.find(({ state, isServing }) => state === 'active' && isServing)?.process.shards.cluster;
    if (leaving === undefined || view?.plan?.nodes.find(({ id }) => id === leaving.id)?.state !== 'leaving') return;
    if (!view.plan.lanes.every((_, lane) => view.reportOf(lane)?.copies.every(({ node }) => node !== leaving.id) === true)) return;
    this.#actor.scheduler.trace?.(`n${leaving.id} is removed`);
    this.#history.faults.push({ kind: 'resize', fromMs: this.#actor.nowMs, toMs: this.#actor.nowMs + 2000 });
    this.nodes = this.nodes.filter((node) => node !== leaving);
    leaving.isGone = true;
    leaving.kill(true, 0);
    this.#replan();
  }

  #cut(node: ClusterNode, other: number, { how, forMs }: Extract<Step, { kind: 'cut' }>): void {
    this.network.cut(node.id, other, forMs, how === 'slow' ? how : 'cut');
    if (how === 'reset') this.nodes.find(({ id }) => id === other)?.breakLink(node.id);
  }

  /** The stream must still be empty, so that the limit deletes nothing while it is in force. */
  async #liftLimitWithout(node: ClusterNode, { awayMs, forMs }: Extract<Step, { kind: 'stale-catalogue' }>): Promise<void> {
    await this.changeStreams((streams) => streams.alter(ORDERS.name, { retention_records: 1 }));
    node.staleCatalogue = this.#around.catalogue.encodeFull();
    node.kill(true, awayMs);
    await this.#actor.sleep(CATALOGUE_MS);
    await this.changeStreams((streams) => streams.alter(ORDERS.name, { retention_records: 0 }));
    await this.#actor.sleep(forMs);
    node.staleCatalogue = null;
  }

  #fillDisk({ disk }: ClusterNode, { space, forMs }: Extract<Step, { kind: 'full-disk' }>): void {
    if (disk.space !== 'free') return;
    disk.space = space;
    this.#actor.after(forMs, () => {
      disk.space = 'free';
    });
  }

  /** The promises hold while a lane loses one copy at a time, so this waits until every lane has three. */
  #loseCopy(node: ClusterNode, how: Extract<Step, { kind: 'lose-copy' }>['how'], tries: number): void {
    const view = node.process.shards.cluster;
    const isWhole = (lane: number): boolean => {
      const copies = view.reportOf(lane)?.copies ?? [];
      return copies.length === REPLICAS && copies.every(({ isVoter, state }) => isVoter && state === 'in-sync');
    };
    const { nowMs, random } = this.#actor;
    const isSteady = nowMs > this.#lossMs + 4000 && this.nodes.every(({ state }) => state === 'active') && node.isServing;
    if (!isSteady || view.plan?.lanes.every((_, lane) => isWhole(lane)) !== true) {
      if (tries > 0) this.#actor.after(50, () => this.#loseCopy(node, how, tries - 1));
      else this.#waitingLosses -= 1;
      return;
    }
    this.#waitingLosses -= 1;
    if (this.#isDamaged) return;
    this.#lossMs = nowMs;
    this.#actor.scheduler.trace?.(`n${node.id} loses its copies: ${how}`);
    this.#history.faults.push({ kind: 'lose-copy', fromMs: nowMs, toMs: how === 'bit' ? Number.POSITIVE_INFINITY : nowMs + 4000 });
    node.kill(how !== 'machine', 0);
    if (how === 'journal') {
      node.lanes.clear();
      node.logVersions.clear();
    } else if (how === 'bit') {
      // The damage may stay unnoticed, so no other copy is lost after it.
      this.#isDamaged = true;
      node.disk.isDamaged = true;
      for (const content of node.lanes.values()) if (random.below(2) === 0) damageEntry(content, random);
    } else {
      node.isGone = true;
      node.state = 'leaving';
      this.#addNode(node.roles);
      this.#replan();
    }
  }
}

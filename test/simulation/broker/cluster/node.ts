import type { MessagePort } from 'node:worker_threads';
import { type JournalShape, shapeOfPlan } from '../../../../src/journal/placement.js';
import { foundLane } from '../../../../src/journal/replication/founding.js';
import type { Formation, NodeMode, PlanNode } from '../../../../src/runtime/cluster/formation/ports.js';
import { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import type { History } from '../history.js';
import { BrokerProcess } from '../machine/broker-process.js';
import { FiniteDisk } from '../machine/finite-disk.js';
import { type DiskState, LaneStore } from '../machine/lane-store.js';
import type { StoredCatalogue } from '../machine/metadata.js';
import { settingsOf } from '../machine/settings.js';
import type { Surroundings } from '../machine/shard-thread.js';
import { groupsOf } from '../modes/modes.js';
import type { Setup } from '../plan.js';
import { Actor, Channel, type Scheduler } from '../scheduler.js';
import { type ClusterNetwork, SimulatedHub, SimulatedPort } from './network.js';

const RESTART_MS = 30;
const PLAN_MS = 10;
const AMPLE_BYTES = 2 ** 27;

export interface NodeSurroundings extends Pick<Surroundings, 'tiered'> {
  readonly scheduler: Scheduler;
  readonly setup: Setup;
  readonly history: History;
  readonly network: ClusterNetwork;
  readonly catalogue: StoredCatalogue;
  modeOf(node: number): NodeMode;
  /** Whether the node can reach the catalogue's majority. */
  hearsCatalogue(node: number): boolean;
}

/** One machine of a cluster: its disk, and the process that runs on it. */
export class ClusterNode {
  readonly id: number;
  readonly roles: PlanNode['roles'];
  state: PlanNode['state'] = 'active';
  readonly disk: DiskState;
  readonly lanes: Map<string, MemoryDisk> = new Map();
  readonly logVersions: Map<number, number> = new Map();
  process: BrokerProcess;
  /** It has left the cluster, or its machine is lost. */
  isGone = false;
  shards: number;
  /** The distance of the node's wall clock from the true time. */
  skewMs = 0;
  /** While this is set, the node starts with this encoded catalogue and hears of no newer one. */
  staleCatalogue: readonly Uint8Array[] | null = null;
  /** The mode that follows from `staleCatalogue`, if it is not the current one. */
  staleMode: NodeMode | null = null;
  readonly #around: NodeSurroundings;
  readonly #actor: Actor;
  #hub: SimulatedHub;
  #tellMode: () => void = () => {};
  /** The founder has not made its lanes Raft groups yet. */
  #mustFound: boolean;

  constructor(around: NodeSurroundings, id: number, roles: PlanNode['roles']) {
    this.id = id;
    this.roles = roles;
    this.shards = around.setup.shards;
    const { flushMs, room } = around.setup;
    const finite = room && new FiniteDisk(room.diskBytes[id - 1] ?? AMPLE_BYTES, this.lanes);
    this.disk = { space: 'free', flushMs, finite, logVersions: this.logVersions };
    this.#around = around;
    this.#actor = new Actor(around.scheduler, `n${id} machine`);
    this.#mustFound = id === 1;
    this.#hub = new SimulatedHub(around.network, around.scheduler, id);
    this.process = this.#start();
  }

  get isServing(): boolean {
    const { phase, shards } = this.process;
    return phase === 'serving' && shards.supervisor.areAllServing && !this.#hub.actor.isPaused && this.disk.space === 'free';
  }

  /** The catalogue says something else of the cluster. */
  onPlanChanged(): void {
    this.#tellMode();
  }

  kill(closesSockets: boolean, awayMs: number): void {
    if (this.process.phase === 'ended') return;
    this.process.kill();
    this.#end(closesSockets, awayMs);
  }

  restart(awayMs: number): void {
    const { process } = this;
    if (process.phase === 'serving') void process.stop().then(() => this.#end(true, awayMs));
  }

  pause(forMs: number): void {
    for (const actor of [this.#hub.actor, this.process.main, ...this.process.threads.map((thread) => thread.actor)]) actor.pause(forMs);
  }

  breakLink(node: number): void {
    if (node !== this.id) this.#hub.unlink(node);
  }

  #end(closesSockets: boolean, awayMs: number): void {
    this.#hub.end(closesSockets);
    this.#hub.actor.isAlive = false;
    this.#actor.after(awayMs + this.#actor.around(RESTART_MS), () => {
      if (this.isGone) return;
      this.#hub = new SimulatedHub(this.#around.network, this.#around.scheduler, this.id);
      this.process = this.#start();
    });
  }

  #start(): BrokerProcess {
    const { scheduler, setup, history, catalogue, hearsCatalogue, tiered } = this.#around;
    const settings = settingsOf(setup, this.shards);
    const shape = { groups: groupsOf(setup), groupLanes: setup.lanes, lanes: setup.lanes };
    scheduler.trace?.(`n${this.id} starts with ${this.shards} shards`);
    history.shardsMax = Math.max(history.shardsMax, this.shards);
    const process: BrokerProcess = new BrokerProcess({
      name: `n${this.id} `,
      scheduler,
      settings: {
        ...settings,
        roles: [...this.roles],
        journal: { ...settings.journal, free_space_min: setup.room?.reserveBytes ?? settings.journal.free_space_min },
        cluster: { ...settings.cluster, copy_rate: setup.room?.copyRate ?? 2 ** 20, accept_data_loss: setup.acceptedLosses ?? [] },
      },
      shape,
      catalogue,
      clock: { nowMs: () => scheduler.nowMs() + this.skewMs, monotonicMs: () => scheduler.monotonicMs() },
      logSegmentBytes: setup.logSegmentBytes,
      voteWaitMs: setup.voteWaitMs,
      staleCatalogue: this.staleCatalogue,
      hearsCatalogue: () => this.staleCatalogue === null && hearsCatalogue(this.id),
      disk: this.disk,
      lanes: this.lanes,
      tiered,
      membershipOf: (main) => ({
        formation: this.#formationOf(main, shape),
        hub: this.#hub,
        openHubPort: (port: MessagePort) => SimulatedPort.openOn(main, port),
      }),
      onComplaint: (event, text) => {
        scheduler.trace?.(`n${this.id} log ${event}: ${text}`);
        history.complaints.push({ event, text, atMs: this.#actor.nowMs });
      },
      onFatal: (error) => {
        if (history.faults.some(({ kind }) => kind === 'full-disk') && process === this.process) this.kill(true, 100);
        else this.#actor.fail(error);
      },
    });
    history.counters.push(process.shards.counters);
    return process;
  }

  #formationOf(main: Actor, shape: JournalShape): Formation {
    const { modeOf, hearsCatalogue } = this.#around;
    const news = new Channel('the catalogue', main, PLAN_MS);
    const formation = {
      mode: this.staleMode ?? modeOf(this.id),
      onChange: (): void => {},
      prepare: async (mode: NodeMode): Promise<JournalShape> => {
        if (mode.kind === 'member' && this.#mustFound) await this.#found(main, shape);
        for (const name of this.lanes.keys()) if (name.startsWith('staging ')) this.lanes.delete(name);
        return mode.kind === 'member' ? shapeOfPlan(mode.plan) : shape;
      },
      publishLinkAddress: (): void => {},
    };
    const take = (): void => {
      if (this.staleMode !== null || !hearsCatalogue(this.id)) main.after(100, take);
      else {
        formation.mode = modeOf(this.id);
        formation.onChange();
      }
    };
    this.#tellMode = () => news.send(take);
    return formation;
  }

  async #found(main: Actor, { lanes }: JournalShape): Promise<void> {
    for (let lane = 0; lane < lanes; lane += 1) {
      const content = this.lanes.get(`raft-${lane}`) ?? new MemoryDisk();
      this.lanes.set(`raft-${lane}`, content).set(`lane-${lane}`, this.lanes.get(`lane-${lane}`) ?? new MemoryDisk());
      await foundLane(new LaneStore(content, this.disk, main), this.id);
    }
    this.#mustFound = false;
  }
}

import { type StreamCatalogue, streamDefaults } from '../../../src/runtime/operations/operators/stream-catalogue.js';
import { STREAM_SCHEMA, type StreamChanges } from '../../../src/settings/journal-schema.js';
import { Crowd } from './clients/crowd.js';
import type { Stage } from './clients/stage.js';
import { Cluster, FAIL_OVER_MS } from './cluster/cluster.js';
import { ConnectorCrowd } from './connectors/connector-clients.js';
import { CrossingCrowd } from './crossing/crossing-clients.js';
import { History } from './history.js';
import { CRASHES } from './ledger/draw-ledger.js';
import { beginLedger } from './ledger/ledger-clients.js';
import { Machine } from './machine/machine.js';
import { ORDERS } from './machine/settings.js';
import { describeStep, isFault, type Plan, priorityOfDrawn, type Step } from './plan.js';
import { QueueCrowd } from './queues/queue-clients.js';
import { Viewers } from './replays/viewers.js';
import { simulatedLoad } from './rocketmq/rocketmq-clients.js';
import { RoomScene } from './room/room-scenes.js';
import { Actor, type Scheduler } from './scheduler.js';
import { startShareLoad } from './shares/share-clients.js';
import { TieredWorld } from './store/tiered-world.js';
import { TopologyCrowd } from './topology/topology-clients.js';

const NETWORK_MS_MAX = 5;
/** A change of the catalogue has reached the main thread after this time. */
const CATALOGUE_MS = 10;

/** A machine and its clients, which play one plan. */
export class World implements Stage {
  readonly scheduler: Scheduler;
  readonly history: History = new History();
  readonly machine: Machine | Cluster;
  readonly #plan: Plan;
  readonly #director: Actor;
  readonly #crowd: Crowd;
  readonly #tiered: TieredWorld | null;
  readonly #queues: QueueCrowd | null;
  readonly #topology: TopologyCrowd | null;
  readonly #crossing: CrossingCrowd | null;
  readonly #connectors: ConnectorCrowd | null;

  constructor(plan: Plan, scheduler: Scheduler) {
    this.scheduler = scheduler;
    if (plan.setup.nodes !== undefined) this.history.networkMsMax = NETWORK_MS_MAX;
    else this.history.keepsConnectionOrder = plan.setup.tiering === undefined;
    this.#tiered = plan.setup.tiering === undefined ? null : new TieredWorld(this, plan.setup.tiering);
    this.#queues = plan.setup.hasQueues === true ? new QueueCrowd(this.history, plan.setup.nodes !== undefined) : null;
    this.#topology = plan.setup.hasTopology === true ? new TopologyCrowd(this.history, plan.setup.nodes !== undefined) : null;
    this.#crossing =
      plan.setup.hasCrossing === true ? new CrossingCrowd(this.history, plan.setup.nodes !== undefined, plan.seed % 3 === 0) : null;
    this.#connectors = plan.setup.hasConnectors === true ? new ConnectorCrowd(this.history) : null;
    scheduler.protocolsOf = (thread) =>
      [this.#queues, this.#topology, this.#crossing, this.#connectors].flatMap((crowd) => crowd?.protocolsOf(thread) ?? []);
    this.machine = new (plan.setup.nodes === undefined ? Machine : Cluster)(scheduler, plan.setup, this.history, this.#tiered);
    this.#plan = plan;
    this.#director = new Actor(scheduler, 'director');
    this.#crowd = new Crowd(this, plan.profiles, this.#director);
  }

  /** Resolves when the history is complete. The scheduler has to run meanwhile. */
  async play(): Promise<void> {
    const director = this.#director;
    while (!this.machine.isHealthy) await director.sleep(10);
    await this.#createOrders();
    const { machine } = this;
    const connectors = this.#connectors;
    if (connectors !== null) await connectors.start(this, director);
    const tiered = this.#tiered;
    if (tiered !== null) await tiered.tierStreams(machine);
    const rocketMq = this.#plan.setup.hasRocketMq === true ? simulatedLoad(this) : null;
    if (rocketMq !== null) await rocketMq.start();
    const shares = this.#plan.setup.hasShares === true ? await startShareLoad(this, machine, this.#plan) : null;
    const ledger = await beginLedger(this, machine, this.#plan);
    const { setup, steps } = this.#plan;
    const viewers = setup.hasViewers === true ? new Viewers(this) : null;
    const room = setup.room !== undefined && machine instanceof Cluster ? new RoomScene(this, machine, setup.room) : null;
    if (room !== null) await room.prepare();
    const roomPlayed = room?.play(Math.max(0, ...steps.map((step) => step.atMs + ('forMs' in step ? step.forMs : 0) + 1)));
    // A cluster takes a while to form, and connectors and the ledger take a while to start.
    const startMs = machine instanceof Cluster || connectors !== null || ledger !== null ? director.nowMs : 0;
    const aftermathMs = machine instanceof Cluster ? FAIL_OVER_MS : 0;
    for (const step of this.#plan.steps) {
      await director.sleep(Math.max(0, startMs + step.atMs - director.nowMs));
      this.scheduler.trace?.(`STEP ${describeStep(step)}`);
      const { kind } = step;
      const forMs = ('forMs' in step ? step.forMs : 0) + (['hop', 'vanish', 'change-stream'].includes(kind) ? 0 : aftermathMs);
      if (isFault(kind)) this.history.faults.push({ kind, fromMs: director.nowMs, toMs: director.nowMs + forMs });
      if (ledger !== null && isFault(kind)) ledger.hasFaults = true;
      if (ledger !== null && CRASHES.some((crash) => crash === kind)) ledger.hasCrashed = true;
      if (tiered?.take(step, machine) === true) continue;
      if (step.kind === 'change-stream') void machine.changeStreams((streams) => changeStream(streams, step, tiered?.newStream ?? {}));
      else if (machine instanceof Machine) this.#take(machine, step);
      else if (!machine.take(step)) this.#crowd.take(step);
    }
    if (roomPlayed !== undefined) await roomPlayed;
    if (this.history.unrecovered.length > 0) return;
    this.history.queues.isEnding = true;
    rocketMq?.stopProducing();
    shares?.stopProducing();
    if (ledger !== null)
      this.history.ledger = { faults: await ledger.finish(), messages: ledger.accounts.flatMap(({ entries }) => entries).length };
    await this.#crowd.settle();
    if (shares !== null && this.history.unfinished.length === 0)
      this.history.shares = { faults: await shares.finish(), messages: shares.ledger.settledCount };
    if (rocketMq !== null && this.history.unfinished.length === 0)
      this.history.rocketMq = { faults: await rocketMq.finish(), messages: rocketMq.ledger.promises.size };
    if (this.#queues !== null && this.history.unfinished.length === 0) await this.#queues.audit(director);
    if (this.#topology !== null && this.history.unfinished.length === 0) await this.#topology.audit(director);
    if (this.#crossing !== null && this.history.unfinished.length === 0) await this.#crossing.audit(director);
    if (connectors !== null && this.history.unfinished.length === 0) await connectors.audit(director);
    await this.#crowd.inspect();
    if (viewers !== null && this.history.unfinished.length === 0) await viewers.audit();
    if (tiered !== null && this.history.unfinished.length === 0) await tiered.finish();
    if (machine instanceof Cluster && this.history.unfinished.length === 0) await machine.checkRecovery();
  }

  /** On a single node, a topic that a Kafka client creates may keep its partitions in blocks. */
  async #createOrders(): Promise<void> {
    const { machine } = this;
    if (machine instanceof Cluster || this.#plan.setup.modes?.['kafka.partition_blocks'] !== true) {
      await machine.changeStreams((streams) => streams.create(STREAM_SCHEMA.parse(ORDERS)));
      return;
    }
    const stream = { ...streamDefaults(), ...ORDERS, tenant: 'default', origin: 'command' } as const;
    machine.catalogue.commit([{ kind: 'create-stream', stream, hasBlocks: true }], this.scheduler.nowMs());
    await this.#director.sleep(CATALOGUE_MS);
  }

  #take(machine: Machine, step: Step): void {
    switch (step.kind) {
      case 'pause-shard':
        machine.pauseShard(step.shard, step.forMs);
        return;
      case 'full-link':
        machine.fillLinks(step.shard, step.forMs);
        return;
      case 'kill-shard':
        machine.killShard(step.shard);
        return;
      case 'kill-process':
        machine.killProcess(null);
        return;
      case 'restart':
        machine.restart(null);
        return;
      case 'reshard':
        if (step.how === 'kill') machine.killProcess(step.shards);
        else machine.restart(step.shards);
        return;
      case 'full-disk':
        machine.fillDisk(step.space, step.forMs);
        return;
      case 'end-lead':
        for (const group of step.groups) machine.endLead(group);
        return;
      default:
        this.#crowd.take(step);
    }
  }
}

function changeStream(streams: StreamCatalogue, step: Extract<Step, { kind: 'change-stream' }>, tier: StreamChanges): Promise<unknown> {
  const { stream: name, filters, addedPartitions, options } = step;
  const known = streams.find(name);
  const priority = priorityOfDrawn(name);
  if (known === undefined)
    return streams.create(STREAM_SCHEMA.parse({ name, filters, priority, partitions: 1 + addedPartitions, ...options, ...tier }));
  const { storage: _storage, flush: _flush, ...changes } = options ?? {};
  return streams.alter(name, { ...changes, filters: filters ?? undefined, partitions: known.partitions + addedPartitions });
}

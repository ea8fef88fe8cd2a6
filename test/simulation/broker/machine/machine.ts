import { BrokerError } from '../../../../src/base/errors.js';
import type { JournalShape } from '../../../../src/journal/placement.js';
import type { GroupId } from '../../../../src/journal/ports.js';
import type { StreamCatalogue } from '../../../../src/runtime/operations/operators/stream-catalogue.js';
import type { MemoryDisk } from '../../../../src/storage/memory-disk.js';
import type { History } from '../history.js';
import { groupsOf } from '../modes/modes.js';
import type { Setup } from '../plan.js';
import { Actor, type Scheduler } from '../scheduler.js';
import { BrokerProcess, type Protocol } from './broker-process.js';
import type { DiskState } from './lane-store.js';
import { StoredCatalogue } from './metadata.js';
import type { Endpoint, Link } from './network.js';
import { settingsOf } from './settings.js';
import type { Surroundings } from './shard-thread.js';

const RESTART_MS = 30;
const REFUSAL_MS = 1;
/** A lead cannot end while an entry of its group is being written. It is tried again so often, a millisecond apart. */
const END_LEAD_TRIES = 30;

/** The machine of the broker: its disk, the process that runs on it, and the faults that strike them. */
export class Machine {
  readonly catalogue: StoredCatalogue;
  readonly #actor: Actor;
  readonly #setup: Setup;
  readonly #history: History;
  readonly #tiered: Surroundings['tiered'];
  readonly #disk: DiskState;
  readonly #lanes = new Map<string, MemoryDisk>();
  #shape: JournalShape;
  #process: BrokerProcess;
  #shortages = 0;
  #pausedUntilMs = 0;

  constructor(scheduler: Scheduler, setup: Setup, history: History, tiered: Surroundings['tiered'] = null) {
    this.#actor = new Actor(scheduler, 'machine');
    this.#setup = setup;
    this.catalogue = new StoredCatalogue(setup);
    this.#history = history;
    this.#tiered = tiered;
    this.#disk = { space: 'free', flushMs: setup.flushMs };
    this.#shape = { groups: groupsOf(setup), groupLanes: setup.lanes, lanes: setup.lanes };
    this.#process = this.#start(setup.shards);
  }

  /** The lanes on the disk of its one node. */
  get disks(): readonly ReadonlyMap<string, MemoryDisk>[] {
    return [this.#lanes];
  }

  get isHealthy(): boolean {
    if (this.#actor.nowMs < this.#pausedUntilMs || this.#tiered?.bucket.isHealthy === false) return false;
    return this.#process.phase === 'serving' && this.#process.shards.supervisor.areAllServing && this.#disk.space === 'free';
  }

  /** Connects a client to a shard, which is a random one unless it is given. */
  dial(protocol: Protocol, endpoint: Endpoint, shard?: number): Link {
    const wantedShard =
      shard ?? this.#actor.scheduler.randomFor(`the shard of ${endpoint.client.name}`).below(this.#process.threads.length);
    const link = this.#process.dial(protocol, wantedShard, endpoint);
    if (link !== null) return link;
    const refusal = endpoint.client.after(REFUSAL_MS, () => endpoint.onClose());
    return { send: () => {}, close: () => refusal.cancel() };
  }

  killShard(shard: number): void {
    const { phase, threads } = this.#process;
    if (phase === 'serving') threads[shard % threads.length].terminate();
  }

  pauseShard(shard: number, forMs: number): void {
    const { threads } = this.#process;
    threads[shard % threads.length].actor.pause(forMs);
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, this.#actor.nowMs + forMs);
  }

  fillLinks(shard: number, forMs: number): void {
    const { threads } = this.#process;
    threads[shard % threads.length].fillLinks(forMs);
  }

  /** @param shards of the next process; null for as many as before. */
  killProcess(shards: number | null): void {
    if (this.#process.phase === 'ended') return;
    this.#process.kill();
    this.#startSoon(shards);
  }

  /** Stops the process in order. @param shards as for `killProcess`. */
  restart(shards: number | null): void {
    if (this.#process.phase === 'serving') void this.#process.stop().then(() => this.#startSoon(shards));
  }

  fillDisk(space: DiskState['space'], forMs: number): void {
    this.#disk.space = space;
    this.#shortages += 1;
    this.#actor.after(forMs, () => {
      this.#shortages -= 1;
      if (this.#shortages === 0) this.#disk.space = 'free';
    });
  }

  endLead(group: GroupId, tries: number = END_LEAD_TRIES): void {
    if (this.#process.threads.some((thread) => thread.endLead(group)) || tries === 0) return;
    this.#actor.after(1, () => this.endLead(group, tries - 1));
  }

  /** Changes streams as an operator does. The broker may refuse, and the change is left out while no process serves. */
  changeStreams(change: (streams: StreamCatalogue) => Promise<unknown>): Promise<unknown> {
    if (this.#process.phase !== 'serving') return Promise.resolve();
    return change(this.#process.shards.catalogue).catch((error: unknown) => {
      if (error instanceof BrokerError) this.#actor.scheduler.trace?.(`the change of streams is refused: ${error.message}`);
      else this.#actor.fail(error);
    });
  }

  #startSoon(shards: number | null): void {
    const count = shards ?? this.#process.threads.length;
    this.#actor.after(this.#actor.around(RESTART_MS), () => {
      this.#process = this.#start(count);
    });
  }

  #start(shards: number): BrokerProcess {
    const { scheduler } = this.#actor;
    scheduler.trace?.(`the process starts with ${shards} shards`);
    this.#shape = { ...this.#shape, lanes: Math.max(this.#shape.lanes, shards) };
    this.#history.shardsMax = Math.max(this.#history.shardsMax, shards);
    const startedMs = this.#actor.nowMs;
    const process = new BrokerProcess({
      scheduler,
      settings: settingsOf(this.#setup, shards),
      shape: this.#shape,
      catalogue: this.catalogue,
      disk: this.#disk,
      lanes: this.#lanes,
      tiered: this.#tiered,
      onComplaint: (event, text) => {
        scheduler.trace?.(`log ${event}: ${text}`);
        this.#history.complaints.push({ event, text, atMs: this.#actor.nowMs });
      },
      onFatal: (error) => {
        const wasDiskFull = this.#history.faults.some(({ kind, toMs }) => kind === 'full-disk' && toMs >= startedMs);
        if (wasDiskFull) this.killProcess(null);
        else this.#actor.fail(error);
      },
    });
    this.#history.counters.push(process.shards.counters);
    return process;
  }
}

import type { ShardId } from '../../../broker/core/model.js';
import type { LaneServer } from '../../../journal/replication/ports.js';
import type { ShardJournal } from '../../../journal/shard-journal.js';
import { SpareTime } from '../../../storage/wal/spare-time.js';
import { BundledTicks } from '../../cluster/member/bundled-ticks.js';
import type { ClusterLinks } from '../../cluster/member/cluster-links.js';
import type { ShardAddress } from '../../cluster/member/directory.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';
import { followCatalogue } from './catalogue-changes.js';
import { LinkedShard } from './linked-shard.js';
import type { ShardHandOver, ShardNotice } from './orders.js';
import { buildShard, type OpenProtocol, type ShardParts } from './parts.js';
import { setBudgets, takeSettings } from './settings.js';
import { SlicedWork, type StepSite } from './start-steps.js';
import { Turns } from './turns.js';

export interface LaneShardParts {
  readonly handOver: ShardHandOver;
  readonly catalogue: ThreadCatalogue;
  readonly post: (notice: ShardNotice) => void;
  readonly protocols: readonly OpenProtocol[];
  /** The parts of the thread's front. */
  readonly front: ShardParts;
  readonly links: ClusterLinks;
  readonly journal: ShardJournal;
  readonly site: StepSite;
  /** The shard has begun to close, or has ended. */
  readonly onChange: () => void;
}

/**
 * The shard that serves one lane while this node leads it: a whole broker with the lane's log groups and no connections. It is opened from the
 * lane's store and thrown away when the lead ends, so a change of leader is to all other shards what the replacement of a dead shard is.
 */
export class LaneShard implements LaneServer {
  readonly linked: LinkedShard;
  state: 'serving' | 'closing' | 'ended' = 'serving';
  readonly #onChange: () => void;
  readonly #stopFollowing: () => void;
  readonly #ticks = new BundledTicks(() => this.#tick());
  readonly #load: SlicedWork<unknown>;
  /** The latest change of each kind that came while the shard was loading, oldest first. Null after `start`. */
  #missedChanges: Map<string, () => void> | null = new Map();
  /** The shards whose address changed while this shard was loading. */
  readonly #movedPeers = new Map<ShardId, ShardAddress | null>();

  /** @throws StoreError. */
  constructor({ handOver, catalogue, post, protocols, front, links, journal, site: stepSite, onChange }: LaneShardParts) {
    this.#onChange = onChange;
    links.holdFrames();
    const site = { links, directory: front.directory, lane: { front } };
    const parts = buildShard(handOver, catalogue, post, front.platform, protocols, { journal, spareTime: new SpareTime() }, site);
    const turns = new Turns(parts, handOver.shard, () => {});
    this.linked = new LinkedShard(parts, turns, links);
    this.linked.onActivity = () => this.#ticks.wake();
    setBudgets(parts, handOver);
    this.#stopFollowing = followCatalogue(parts, catalogue, turns, (kind, apply) => this.#whenStarted(kind, apply));
    turns.followJournal();
    this.#load = new SlicedWork(stepSite, `sessions and retained messages of lane ${links.self}`, parts.engine.load());
    const { settings } = handOver;
    this.#whenStarted('settings', () => {
      if (handOver.settings !== settings) turns.run(() => takeSettings(parts, handOver, settings));
    });
  }

  get isQuiet(): boolean {
    return this.linked.parts.journal.isDurable;
  }

  get isDrained(): boolean {
    return this.linked.parts.engine.isDrained;
  }

  /** @returns whether the stored sessions and retained messages are all read. @throws StoreError. */
  loadSlice(): boolean {
    let isLoaded = false;
    this.linked.turns.run(() => {
      isLoaded = this.#load.advance().done === true;
    });
    return isLoaded;
  }

  /** A peer has a new address, or none, while the shard is loading. */
  notePeer(shard: ShardId, address: ShardAddress | null): void {
    this.#movedPeers.set(shard, address);
  }

  /** The lane has been announced. The shard starts with what it knew when it was built, and then learns what has changed since. */
  start(): void {
    const { turns, parts, links } = this.linked;
    turns.start();
    turns.run(() => parts.engine.start());
    links.sendHeldFrames(this.#movedPeers.keys());
    for (const [shard, address] of this.#movedPeers) this.linked.setPeer(shard, address);
    const missed = this.#missedChanges?.values() ?? [];
    this.#missedChanges = null;
    for (const apply of missed) if (this.state !== 'ended') apply();
  }

  #whenStarted(kind: string, apply: () => void): void {
    this.#missedChanges?.delete(kind);
    if (this.#missedChanges === null) apply();
    else this.#missedChanges.set(kind, apply);
  }

  /** @param mayRest nothing is being replicated on this thread. */
  onTick(mayRest: boolean): void {
    this.#ticks.onTick(mayRest && this.isQuiet);
  }

  #tick(): void {
    if (this.state === 'ended') return;
    this.linked.turns.onTick();
    this.linked.parts.transport.onTick();
  }

  beginDraining(): void {
    this.linked.parts.engine.beginDraining();
  }

  beginClosing(): void {
    this.state = 'closing';
    this.#onChange();
  }

  end(): void {
    if (this.state === 'ended') return;
    const { links, turns, parts } = this.linked;
    this.state = 'ended';
    links.close();
    turns.close();
    this.#stopFollowing();
    parts.access.close();
    // One of its turns may be running now.
    parts.platform.loop.soon(() => {
      parts.engine.close();
      parts.auth.close();
      parts.transport.close();
    });
    this.#onChange();
  }
}

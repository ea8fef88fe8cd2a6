import type { LaneServer } from '../../journal/replication/ports.js';
import type { ShardJournal } from '../../journal/shard-journal.js';
import { SpareTime } from '../../storage/wal/spare-time.js';
import { BundledTicks } from '../cluster/bundled-ticks.js';
import type { ClusterLinks } from '../cluster/cluster-links.js';
import type { ThreadCatalogue } from '../threads/thread-catalogue.js';
import { followCatalogue } from './catalogue-changes.js';
import { LinkedShard } from './linked-shard.js';
import type { ShardHandOver, ShardNotice } from './orders.js';
import { buildShard, type OpenProtocol, type ShardParts } from './parts.js';
import { setBudgets } from './settings.js';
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

  /** @throws StoreError. */
  constructor({ handOver, catalogue, post, protocols, front, links, journal, onChange }: LaneShardParts) {
    this.#onChange = onChange;
    const site = { links, directory: front.directory, lane: { front } };
    const parts = buildShard(handOver, catalogue, post, front.platform, protocols, { journal, spareTime: new SpareTime() }, site);
    const turns = new Turns(parts, handOver.shard, () => {});
    this.linked = new LinkedShard(parts, turns, links);
    this.linked.onActivity = () => this.#ticks.wake();
    setBudgets(parts, handOver);
    this.#stopFollowing = followCatalogue(parts, catalogue, turns);
    turns.followJournal();
  }

  get isQuiet(): boolean {
    return this.linked.parts.journal.isDurable;
  }

  /** The lane has been announced. */
  start(): void {
    const { turns, parts } = this.linked;
    turns.start();
    turns.run(() => parts.engine.start());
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

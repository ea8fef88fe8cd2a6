import type { GroupId, Sequence } from '../../journal/ports.js';
import type { GroupPositions, ShardId } from '../model.js';

/** The groups that may have messages for a filter: the one of its topic, or one of LOGS. */
export type LogChoice = GroupId;
export const LOGS = { onDisk: -1, all: -2 } as const;

/** The choice for each filter, by the streams as they were when it was made. */
export type Placing = (filter: string) => LogChoice;

/** A shard that has not followed a change by then was replaced, and its successor began with it. */
const CHANGE_MS_MAX = 30_000;

export interface MovingHost {
  readonly shardCount: number;
  nowMs(): number;
  /** By the streams of now. */
  placing(): Placing;
  /** Where those of the groups are that this shard has. */
  positions(logs: LogChoice): GroupPositions;
}

interface Change {
  /** Of the catalogue. */
  readonly revision: number;
  readonly untilMs: number;
  readonly before: Placing;
  readonly positions: ReadonlyMap<GroupId, Sequence>;
}

/*
  A stream that is made, changed or deleted moves topics to other groups, and the shards hear of that one after another. So a shard may append to a topic
  before the sessions of another have followed it there. Until each shard has said that all of its sessions have:

    a topic that has moved here is indexed under its own name, whether anybody has asked for that or not
    who follows a topic reads its new group from where that was at the change
*/
export class MovingTopics {
  /** Indexes that nobody may have asked for. */
  readonly provisional: Set<string> = new Set();
  readonly #host: MovingHost;
  /** By shard: the revision that its sessions have followed. */
  readonly #followed: Float64Array;
  #placing: Placing;
  /** That some shard has not followed yet, the oldest first. */
  #changes: Change[] = [];

  constructor(host: MovingHost) {
    this.#host = host;
    this.#followed = new Float64Array(host.shardCount);
    this.#placing = host.placing();
  }

  /** Every session is where its topics are. */
  get isSettled(): boolean {
    return this.#changes.length === 0;
  }

  logsOf(filter: string): LogChoice {
    return this.#placing(filter);
  }

  hasMoved(filter: string): boolean {
    if (this.isSettled) return false;
    const logs = this.#placing(filter);
    return this.#changes.some(({ before }) => before(filter) !== logs);
  }

  /** Where a session begins that follows its topic to these. */
  positionsSince(logs: LogChoice): GroupPositions {
    const first = this.#changes.at(0);
    return this.#host.positions(logs).map(([group, next]) => [group, first?.positions.get(group) ?? next]);
  }

  /** Before anything is appended by the new streams. */
  onChange(revision: number): void {
    const positions = new Map(this.#host.positions(LOGS.all));
    this.#changes.push({ revision, untilMs: this.#host.nowMs() + CHANGE_MS_MAX, before: this.#placing, positions });
    this.#placing = this.#host.placing();
  }

  onFollowed(shard: ShardId, revision: number): void {
    this.#followed[shard] = revision;
    this.prune();
  }

  /** Forgets the changes that all have followed. */
  prune(): void {
    if (this.isSettled) return;
    const [followed, nowMs] = [Math.min(...this.#followed), this.#host.nowMs()];
    this.#changes = this.#changes.filter(({ revision, untilMs }) => revision > followed && untilMs > nowMs);
  }
}

import type { GroupId, GroupLog } from '../../../journal/ports.js';
import type { ShardFilters } from '../filters/shard-filters.js';
import { IdlePart, lastPartNumber } from './idle-part.js';
import type { MissingPart } from './ports.js';
import type { SharedQueue } from './shared-queue.js';

/** What queues need of the filters of their shard. */
export interface QueueFilters {
  readonly indexed: Pick<ShardFilters['indexed'], 'onWanted' | 'onUnwanted'>;
  readonly interest: Pick<ShardFilters['interest'], 'add' | 'remove'>;
  readonly versions: Pick<ShardFilters['versions'], 'groupsOf' | 'isEverywhere'>;
}

const NONE: readonly SharedQueue[] = [];

/** Which log groups have parts of the queues of this shard, and which should have. A group indexes the filter of each part that it has. */
export class QueuePlacement {
  readonly #filters: QueueFilters;
  readonly #logs = new Map<GroupId, GroupLog>();
  /** The highest number of a part in each log group that has begun one during its lead. */
  readonly #lastNumbers = new Map<GroupId, number>();
  /** The queues that have parts, by their inner filter. */
  readonly #byFilter = new Map<string, readonly SharedQueue[]>();

  constructor(filters: QueueFilters) {
    this.#filters = filters;
  }

  beginLead(log: GroupLog): void {
    this.#logs.set(log.id, log);
    this.#lastNumbers.delete(log.id);
  }

  ofFilter(filter: string): readonly SharedQueue[] {
    return this.#byFilter.get(filter) ?? NONE;
  }

  /** Gives the queue a part in each of the groups; by default in those of this shard that may get messages for it. */
  place(queue: SharedQueue, logs: readonly GroupLog[] = this.logsOf(this.#filters.versions.groupsOf(queue.filter))): void {
    if (logs.length === 0) return;
    const others = this.ofFilter(queue.filter);
    for (const log of logs) if (!queue.parts.has(log.id)) this.#beginPart(queue, log);
    if (!others.includes(queue)) {
      this.#byFilter.set(queue.filter, [...others, queue]);
      this.#filters.interest.add(queue.filter);
    }
    this.#filters.indexed.onWanted(queue.filter);
  }

  #beginPart({ key, filter, parts }: SharedQueue, log: GroupLog): void {
    const number = (this.#lastNumbers.get(log.id) ?? lastPartNumber(log)) + 1;
    this.#lastNumbers.set(log.id, number);
    parts.set(IdlePart.create(log, number, key, filter));
  }

  /** Ends the queue in all groups of this shard. */
  remove(queue: SharedQueue): void {
    const { filter, logs } = queue;
    queue.end();
    const others = this.ofFilter(filter).filter((other) => other !== queue);
    if (others.length === 0) this.#byFilter.delete(filter);
    else this.#byFilter.set(filter, others);
    this.#filters.interest.remove(filter);
    this.#filters.indexed.onUnwanted(logs, filter);
  }

  /** The groups among these that this shard leads. */
  logsOf(groups: Iterable<GroupId>): GroupLog[] {
    return Array.from(groups, (group) => this.#logs.get(group)).filter((log) => log !== undefined);
  }

  missingParts(isMeant: (filter: string) => boolean): MissingPart[] {
    return [...this.#byFilter].flatMap(([filter, queues]) => (isMeant(filter) ? queues.flatMap((queue) => this.missingOf(queue)) : []));
  }

  /** The parts that a queue needs on other shards. One that is in every group needs none, because each shard begins its own. */
  missingOf({ key, filter, parts }: SharedQueue): MissingPart[] {
    const home = parts.logs.at(0)?.id;
    if (home === undefined || this.#filters.versions.isEverywhere(filter)) return [];
    const elsewhere = this.#filters.versions.groupsOf(filter).filter((group) => !this.#logs.has(group));
    return elsewhere.map((group) => [home, key, group]);
  }
}

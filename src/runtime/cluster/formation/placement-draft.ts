import { assert } from '../../../base/assert.js';
import type { NodeId } from '../../../raft/messages.js';
import type { NodeCondition } from './placement-record.js';
import type { PlanNode } from './ports.js';

/* The planner's working copy of a placement. It keeps the sums of each node and thread up to date while copies and leads move. */

/** Each copy of a lane has two write-ahead logs of 2 MiB, and the first pages of its other files. */
export const EMPTY_COPY_BYTES: number = 5 * 2 ** 20;

export class DraftHost {
  readonly id: NodeId;
  /** A node without a zone counts as a zone of its own. */
  readonly zone: string;
  readonly threads: number;
  readonly state: NodeCondition | 'drained' | 'well';
  readonly copies: Set<DraftLane> = new Set();
  readonly leads: Set<DraftLane> = new Set();
  /** The weight of the lanes that the node has a copy of, and of those that it leads. */
  copyLoad = 0;
  leadLoad = 0;
  /** The same for each thread. */
  readonly threadCopyLoads: number[];
  readonly threadLeadLoads: number[];
  /** The room that is left once all planned copies are filled. */
  roomBytes: number;

  constructor({ id, zone, threads = 1 }: PlanNode, state: DraftHost['state'], roomBytes: number) {
    this.id = id;
    this.zone = zone === '' ? `\0${id}` : zone;
    this.threads = threads;
    this.state = state;
    this.roomBytes = roomBytes;
    this.threadCopyLoads = new Array<number>(threads).fill(0);
    this.threadLeadLoads = new Array<number>(threads).fill(0);
  }

  threadOf({ number }: DraftLane): number {
    return number % this.threads;
  }

  /** Whether the node is a good place for a new copy. The lane must be able to double its size there. */
  accepts(lane: DraftLane): boolean {
    const hasRoom = lane.filled.includes(this.id) || this.roomBytes > 2 * lane.bytes + EMPTY_COPY_BYTES;
    return this.state === 'well' && !this.copies.has(lane) && hasRoom;
  }
}

export class DraftLane {
  readonly number: number;
  /** A whole number that stands for the work of the lane. */
  readonly weight: number;
  readonly bytes: number;
  /** The nodes that have the lane's data now. */
  readonly filled: readonly NodeId[];
  hosts: readonly DraftHost[] = [];
  /** One of `hosts`. Null only until the draft is repaired. */
  leader: DraftHost | null = null;
  /** A change of the copies ends the pin. */
  isPinned = false;

  constructor(number: number, weight: number, bytes: number, filled: readonly NodeId[]) {
    this.number = number;
    this.weight = weight;
    this.bytes = bytes;
    this.filled = filled;
  }

  add(host: DraftHost): void {
    assert(!host.copies.has(this), 'a node has at most one copy of a lane');
    this.hosts = [...this.hosts, host];
    host.copies.add(this);
    this.#countCopy(host, 1);
  }

  remove(host: DraftHost): void {
    assert(host.copies.has(this), 'only a copy that is planned can be removed');
    if (this.leader === host) this.setLeader(null);
    this.hosts = this.hosts.filter((other) => other !== host);
    host.copies.delete(this);
    this.#countCopy(host, -1);
  }

  replace(from: DraftHost, to: DraftHost): void {
    this.remove(from);
    this.add(to);
  }

  setLeader(host: DraftHost | null): void {
    if (this.leader !== null) this.#countLead(this.leader, -1);
    this.leader?.leads.delete(this);
    this.leader = host;
    host?.leads.add(this);
    if (host !== null) this.#countLead(host, 1);
  }

  /** The number of copies in the zone of a node, without the copy on `ignored`. */
  copiesInZoneOf({ zone }: DraftHost, ignored: DraftHost | null): number {
    return this.hosts.reduce((count, host) => (host !== ignored && host.zone === zone ? count + 1 : count), 0);
  }

  /** Negative if moving the copy spreads the lane over more zones, and positive if it does the opposite. */
  zoneCost(from: DraftHost, to: DraftHost): number {
    return this.copiesInZoneOf(to, from) - this.copiesInZoneOf(from, from);
  }

  #countCopy(host: DraftHost, sign: 1 | -1): void {
    this.isPinned = false;
    host.copyLoad += sign * this.weight;
    host.threadCopyLoads[host.threadOf(this)] += sign * this.weight;
    if (!this.filled.includes(host.id)) host.roomBytes -= sign * (this.bytes + EMPTY_COPY_BYTES);
  }

  #countLead(host: DraftHost, sign: 1 | -1): void {
    host.leadLoad += sign * this.weight;
    host.threadLeadLoads[host.threadOf(this)] += sign * this.weight;
  }
}

/** Returns the first item with the lowest costs, which are compared in their order; null if there is no item. */
export function cheapest<Item>(items: Iterable<Item>, costsOf: (item: Item) => readonly number[]): Item | null {
  let best: Item | null = null;
  let lowest: readonly number[] = [];
  for (const item of items) {
    const costs = costsOf(item);
    const at = costs.findIndex((cost, index) => cost !== lowest[index]);
    if (best !== null && (at < 0 || costs[at] > lowest[at])) continue;
    best = item;
    lowest = costs;
  }
  return best;
}

import type { GroupId, Sequence } from '../../../journal/ports.js';
import type { GroupRequests } from '../../core/peers/ports.js';
import { ORDER, RANGE_LENGTH_MAX } from './requests.js';

interface Line {
  readonly member: number;
  readonly settled: readonly [];
  readonly settledRanges: number[];
  finished: number;
  readonly released: number[];
  readonly refused: number[];
}

/** What became of messages that were given to members of this shard: told to the owners of their queues together, at the end of the turn. */
export class DoneLines {
  readonly #peers: GroupRequests;
  /** The lines, keyed by the group that stands for a leader, and then by the member's number. */
  #lines: Map<GroupId, Map<number, Line>> = new Map();
  /** A member acknowledges many messages of one log group in a row. */
  #lastLine: Line | null = null;
  #lastGroup: GroupId = -1;

  constructor(peers: GroupRequests) {
    this.#peers = peers;
  }

  get isEmpty(): boolean {
    return this.#lines.size === 0;
  }

  settled(member: number, group: GroupId, sequence: Sequence): void {
    const { settledRanges: ranges } = this.#lineOf(member, group);
    const last = ranges.length - 3;
    if (last >= 0 && ranges[last] === group && ranges[last + 1] + ranges[last + 2] === sequence && ranges[last + 2] < RANGE_LENGTH_MAX)
      ranges[last + 2] += 1;
    else ranges.push(group, sequence, 1);
  }

  /** A message that the member's session had taken. */
  finished(member: number, group: GroupId): void {
    this.#lineOf(member, group).finished += 1;
  }

  released(member: number, group: GroupId, sequence: Sequence): void {
    this.#lineOf(member, group).released.push(group, sequence);
  }

  refused(member: number, group: GroupId, sequence: Sequence): void {
    this.#lineOf(member, group).refused.push(group, sequence);
  }

  flush(): void {
    if (this.#lines.size === 0) return;
    const lines = this.#lines;
    this.#lines = new Map();
    this.#lastLine = null;
    for (const [leader, members] of lines) this.#peers.tell(ORDER, leader, { kind: 'shared-done', members: [...members.values()] });
  }

  #lineOf(member: number, group: GroupId): Line {
    if (this.#lastLine?.member === member && this.#lastGroup === group) return this.#lastLine;
    const leader = this.#peers.leaderOf(group);
    let members = this.#lines.get(leader);
    if (members === undefined) {
      members = new Map();
      this.#lines.set(leader, members);
    }
    let line = members.get(member);
    if (line === undefined) {
      line = { member, settled: [], settledRanges: [], finished: 0, released: [], refused: [] };
      members.set(member, line);
    }
    this.#lastLine = line;
    this.#lastGroup = group;
    return line;
  }
}

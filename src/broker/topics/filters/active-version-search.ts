import { askAll } from '../../../base/ask-all.js';
import type { GroupLog } from '../../../journal/ports.js';
import type { Front, FrontKind, FrontRequests, GroupRequests, RequestKind } from '../../core/peers/ports.js';
import type { ActiveVersion, StreamVersions } from './stream-versions.js';

interface DescribeRequest {
  /** The latest revision that the caller knows. */
  readonly revision: number;
  /** Nodes of 0.11 leave out the version of a blocked change without it. */
  readonly takesFormer: true;
}

const DESCRIBE_ACTIVE: RequestKind<DescribeRequest, ActiveVersion | null> = {
  name: 'describe-active-streams',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};
const DESCRIBE_AT_FRONT: FrontKind<DescribeRequest, ActiveVersion | null> = { name: 'describe-streams-of-front' };

/* Table `streams` of a lane's first home, while a change is blocked: 'blocked' -> the ActiveVersion as JSON. */
export const STREAMS_TABLE = 'streams';
const BLOCKED = 'blocked';
const ROW_BYTES_MAX = 256 * 1024;

export interface SearchParts {
  readonly versions: StreamVersions;
  readonly peers: GroupRequests & FrontRequests;
  /** The homes that this shard leads. */
  readonly homes: readonly GroupLog[];
  /** Runs a step when this shard has started and knows the revision. */
  readonly whenHeard: (revision: number, run: () => void) => void;
  /** A front has told this shard the active version. */
  readonly onAdopted: () => void;
}

/**
 * A shard that starts while a lane is down cannot make its streams active. Without the active version it would not know which topics move,
 * and would refuse them all. It gets that version from its own home, another lane or a front, and offers its own in the same ways.
 */
export class ActiveVersionSearch {
  readonly #parts: SearchParts;
  /** The fronts that owe an answer. They are not asked again, so that a silent one gathers no requests. */
  readonly #asked = new Set<Front>();

  constructor(parts: SearchParts) {
    this.#parts = parts;
    parts.peers.serve(DESCRIBE_ACTIVE, (request, call) => this.#describe(request, (active) => call.answer(active)));
    parts.peers.serveFront(DESCRIBE_AT_FRONT, (request, answer) => this.#describe(request, answer));
  }

  /** Adopts the active version unless this shard has one. Calls `done` when the lanes have answered. */
  askLanes(done: () => void): void {
    const { versions, peers } = this.#parts;
    this.#adoptStored();
    const ask = (leader: number, settle: () => void): number =>
      peers.ask(DESCRIBE_ACTIVE, leader, { revision: versions.revision, takesFormer: true }, (active) => {
        if (active !== null) versions.adopt(active);
        settle();
      });
    askAll(versions.hasActive ? [] : peers.leaders, ask, done);
  }

  /** The lanes may all have new leaders, while a front has run through the whole outage. */
  askFronts(): void {
    const { versions, peers, onAdopted } = this.#parts;
    if (versions.hasActive || !peers.isClustered) return;
    for (const front of peers.fronts) {
      if (front === peers.self || this.#asked.has(front)) continue;
      this.#asked.add(front);
      peers.askFront(DESCRIBE_AT_FRONT, front, { revision: versions.revision, takesFormer: true }, (active) => {
        this.#asked.delete(front);
        if (active === null || versions.hasActive) return;
        versions.adopt(active);
        if (versions.hasActive) onAdopted();
      });
    }
  }

  /** Stores the active version of a blocked change, for the case that all nodes restart. */
  store(): void {
    const { versions, homes, peers } = this.#parts;
    const active = homes.length === 0 || versions.isSettled || !peers.isClustered ? null : versions.describeActive();
    if (active === null) return;
    const row = Buffer.from(JSON.stringify(active));
    if (row.length <= ROW_BYTES_MAX) homes[0].table(STREAMS_TABLE).put(BLOCKED, row);
  }

  /** The change has become active. */
  forgetStored(): void {
    for (const home of this.#parts.homes) {
      const table = home.table(STREAMS_TABLE);
      if (table.get(BLOCKED) !== undefined) table.delete(BLOCKED);
    }
  }

  /** A row from before a further change has another `latest`, so `adopt` declines it. */
  #adoptStored(): void {
    const { versions, homes } = this.#parts;
    for (const home of versions.hasActive ? [] : homes) {
      const row = home.table(STREAMS_TABLE).get(BLOCKED);
      if (row !== undefined) versions.adopt(JSON.parse(Buffer.from(row).toString()));
    }
  }

  #describe({ revision }: DescribeRequest, answer: (active: ActiveVersion | null) => void): void {
    this.#parts.whenHeard(revision, () => {
      this.#adoptStored();
      answer(this.#parts.versions.describeActive());
    });
  }
}

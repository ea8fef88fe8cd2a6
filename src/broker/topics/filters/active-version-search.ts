import { askAll } from '../../../base/ask-all.js';
import type { Features } from '../../../base/features.js';
import type { GroupLog } from '../../../journal/ports.js';
import type { Front, FrontKind, FrontRequests, GroupRequests, RequestKind } from '../../core/peers/ports.js';
import type { ActiveVersion, StreamVersions } from './stream-versions.js';

interface DescribeRequest {
  /** The latest revision that the caller knows. */
  readonly revision: number;
  /** The caller understands `former` and `disputed`. Versions before feature level 12 neither send nor read this field. */
  readonly takesFormer?: true;
}

const DESCRIBE_ACTIVE: RequestKind<DescribeRequest, ActiveVersion | null> = {
  name: 'describe-active-streams',
  feature: 'lane-outages',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};
const DESCRIBE_AT_FRONT: FrontKind<DescribeRequest, ActiveVersion | null> = { name: 'describe-streams-of-front', feature: 'outage-starts' };

/* Table `streams` of a lane's first home, while a change is blocked: 'blocked' -> the ActiveVersion as JSON. Older versions ignore it. */
export const STREAMS_TABLE = 'streams';
const BLOCKED = 'blocked';
const ROW_BYTES_MAX = 256 * 1024;

export interface SearchParts {
  readonly versions: StreamVersions;
  readonly peers: GroupRequests & FrontRequests;
  readonly features: Features;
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
    const { versions, peers, features, onAdopted } = this.#parts;
    if (versions.hasActive || !features.has('outage-starts')) return;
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
    const { versions, homes, features } = this.#parts;
    const active = homes.length === 0 || versions.isSettled || !features.has('outage-starts') ? null : versions.describeActive();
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

  #describe({ revision, takesFormer }: DescribeRequest, answer: (active: ActiveVersion | null) => void): void {
    this.#parts.whenHeard(revision, () => {
      this.#adoptStored();
      const active = this.#parts.versions.describeActive();
      answer(takesFormer === true || active?.former?.length === 0 ? active : null);
    });
  }
}

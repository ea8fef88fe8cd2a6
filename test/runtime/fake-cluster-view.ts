import { frontNumber, isClusterFront, nodeOfFront } from '../../src/base/shard-numbers.js';
import type { NodeFault } from '../../src/journal/replication/node-faults.js';
import type { ClusterPlan } from '../../src/runtime/cluster/formation/ports.js';
import { type Frame, packValue, unpackValue } from '../../src/runtime/cluster/member/frames.js';
import type { ClusterView, CopyReport, LaneReport } from '../../src/runtime/cluster/member/ports.js';
import type { ShardAnswers, ShardQuestion } from '../../src/runtime/serving/shard/questions.js';

export const NODE_IDS: readonly number[] = [1, 2, 3];
export const THREADS = 2;
const LANES = 4;
const GROUPS = 8;

export type Reply = (shard: number, question: ShardQuestion) => ShardAnswers[ShardQuestion['kind']];

function carried<T>(value: T): T {
  const bytes = Uint8Array.from(packValue(value));
  return unpackValue({ bytes, at: 0, end: bytes.length } as Frame) as T;
}

export function copyOf(node: number, changes: Partial<CopyReport> = {}): CopyReport {
  return { node, isVoter: true, state: 'in-sync', lagEntries: 0, copiedBytes: 0, totalBytes: 0, ...changes };
}

/** The links and lanes of the nodes n1 to n3, whose shards are stand-ins. Everything that is sent is encoded as on a real link. */
export class FakeClusterViews {
  isFormed = true;
  members: readonly number[] = NODE_IDS;
  /** Nodes without links. */
  readonly down: Set<number> = new Set();
  readonly faults: Map<number, NodeFault> = new Map();
  readonly reports: (LaneReport | null)[] = Array.from({ length: LANES }, (_, lane) => {
    return { lane, leader: NODE_IDS[lane % 3], term: 1, isServing: true, bytes: 1000, copies: NODE_IDS.map((id) => copyOf(id)) };
  });
  reply: Reply = () => [];
  /** The shards that were asked, in order. */
  readonly asked: number[] = [];
  /** How each node answers the others. A test may replace one. */
  readonly servers: Map<number, (question: unknown) => Promise<unknown>> = new Map();
  nodeCalls = 0;

  change(lane: number, changes: Partial<LaneReport>): void {
    const report = this.reports[lane];
    if (report !== null) this.reports[lane] = { ...report, ...changes };
  }

  viewOf(self: number): ClusterView {
    const planOf = (): ClusterPlan | null => (this.isFormed ? this.#planOf(self) : null);
    const isLinked = (node: number): boolean => node === self || !this.down.has(node);
    const isServing = (shard: number): boolean => (isClusterFront(shard) ? isLinked(nodeOfFront(shard)) : this.reports[shard] !== null);
    return {
      get plan() {
        return planOf();
      },
      health: { faultOf: (node) => this.faults.get(node) ?? null, roomOf: () => null },
      isLinked,
      isPartlyCutOff: () => false,
      isServing,
      isAvailable: true,
      hasOpenFronts: true,
      awaitsLeader: () => false,
      fronts: () => this.members.filter(isLinked).flatMap((id) => Array.from({ length: THREADS }, (_, thread) => frontNumber(id, thread))),
      reportOf: (lane) => this.reports[lane],
      askShard: (shard, question, done) => {
        this.asked.push(shard);
        done(isServing(shard) ? carried({ fault: null, body: this.reply(shard, carried(question as ShardQuestion)) }) : null);
      },
      askNode: (node, question, done) => {
        this.nodeCalls += 1;
        const serve = this.servers.get(node);
        if (serve === undefined) done(null);
        else void serve(carried(question)).then((answer) => done(carried(answer)));
      },
      serveNodes: (answer) => void this.servers.set(self, answer),
    };
  }

  #planOf(self: number): ClusterPlan {
    const roles = ['meta', 'broker', 'journal'] as const;
    return {
      firstLanes: 1,
      clusterId: 'c',
      self,
      groups: GROUPS,
      nodes: this.members.map((id) => ({ id, uuid: `u${id}`, name: `n${id}`, roles, state: 'active', zone: `z${id}`, linkAddress: '' })),
      lanes: this.reports.map((_, lane) => ({ replicas: this.members, leader: this.members[lane % this.members.length] })),
      replicas: 3,
    };
  }
}

import { frontNumber, isClusterFront, nodeOfFront, threadOfFront } from '../../../base/shard-numbers.js';
import type { ShardId } from '../../../broker/core/model.js';
import { groupOf, type JournalShape, lanesOfPlan, shapeOfPlan, shardOf } from '../../../journal/placement.js';
import type { GroupId, StreamId } from '../../../journal/ports.js';
import type { NodeId } from '../../../raft/messages.js';
import type { ClusterPlan } from '../../cluster/formation/ports.js';
import { nameOfNode } from '../../cluster/member/node-calls.js';
import type { ClusterView } from '../../cluster/member/ports.js';

/**
 * The shards that the broker consists of now: the threads of this node, or the lanes and fronts of its cluster (base/shard-numbers.ts).
 * Nothing is cached, because a node can become a member of a cluster while it runs.
 */
export class BrokerShards {
  /** The numbers of this node's shard threads. */
  readonly threads: readonly number[];
  readonly #shapeAlone: () => JournalShape;
  readonly #cluster: ClusterView | null;

  constructor(threadCount: number, shapeAlone: () => JournalShape, cluster: ClusterView | null) {
    this.threads = Array.from({ length: threadCount }, (_, thread) => thread);
    this.#shapeAlone = shapeAlone;
    this.#cluster = cluster;
  }

  /** Null unless this node is a member of a cluster. */
  get plan(): ClusterPlan | null {
    return this.#cluster?.plan ?? null;
  }

  /** All shards, those with connections first. A node with the role broker that is not linked is represented by its first front. */
  get all(): readonly ShardId[] {
    const { plan } = this;
    if (plan === null) return this.threads;
    const fronts = this.#cluster?.fronts() ?? [];
    const linked = new Set(fronts.map(nodeOfFront));
    const missing = plan.nodes.filter(({ id, roles }) => roles.includes('broker') && !linked.has(id));
    return [...fronts, ...missing.map(({ id }) => frontNumber(id, 0)), ...this.withLogs];
  }

  /** The shards that lead log groups. */
  get withLogs(): readonly ShardId[] {
    return this.plan === null ? this.threads : lanesOfPlan(this.plan);
  }

  /** The shards of this node that have connections. */
  get own(): readonly ShardId[] {
    const { plan } = this;
    return plan === null ? this.threads : this.threads.map((thread) => frontNumber(plan.self, thread));
  }

  /** The shards of `own`, and the lanes that this node leads. */
  get onThisNode(): readonly ShardId[] {
    const { plan } = this;
    return plan === null ? this.own : [...this.own, ...this.withLogs.filter((lane) => this.#cluster?.reportOf(lane)?.leader === plan.self)];
  }

  /** The field `node` for a row of the API that belongs to this node. It is absent outside a cluster. */
  get ownNodeField(): { readonly node?: string } {
    const { plan } = this;
    return plan === null ? {} : { node: nameOfNode(plan, plan.self) };
  }

  /** The shard numbers that stand for a node in a list of silent shards. */
  ofNode(node: NodeId): readonly ShardId[] {
    const fronts = (this.#cluster?.fronts() ?? []).filter((front) => nodeOfFront(front) === node);
    return fronts.length > 0 ? fronts : [frontNumber(node, 0)];
  }

  groupOf(stream: StreamId, partition: number): GroupId {
    return groupOf(stream, partition, this.shape);
  }

  ownerOf(group: GroupId): ShardId {
    return shardOf(group, this.shape, this.plan?.lanes.length ?? this.threads.length);
  }

  /** Whether the shard is a front of a node whose link is down. Asking it takes no time, and its clients have gone elsewhere. */
  isUnlinked(shard: ShardId): boolean {
    return this.plan !== null && isClusterFront(shard) && this.#cluster?.isLinked(nodeOfFront(shard)) === false;
  }

  /** The field `node` for a row of the API: the node of a front, or the leader of a lane. It is absent outside a cluster. */
  nodeField(shard: ShardId): { readonly node?: string } {
    const { plan } = this;
    if (plan === null) return {};
    const node = isClusterFront(shard) ? nodeOfFront(shard) : this.#cluster?.reportOf(shard)?.leader;
    return node === undefined ? {} : { node: nameOfNode(plan, node) };
  }

  /** Returns one name for each of the shards. If all fronts of a node are among them, each has the name of the node. */
  namesOf(shards: readonly ShardId[]): string[] {
    const { plan } = this;
    return shards.map((shard) => {
      if (plan === null) return `shard ${shard}`;
      if (!isClusterFront(shard)) return `lane ${shard}`;
      const node = `node ${nameOfNode(plan, nodeOfFront(shard))}`;
      return this.ofNode(nodeOfFront(shard)).every((front) => shards.includes(front)) ? node : `shard ${threadOfFront(shard)} of ${node}`;
    });
  }

  /** Names shards in a sentence: `shard 0, 1`, or in a cluster `node n2, lane 3`. */
  text(shards: readonly ShardId[]): string {
    return this.plan === null ? `shard ${shards.join(', ')}` : [...new Set(this.namesOf(shards))].join(', ');
  }

  /** Names silent shards in the detail of RMQ-1024: `shard 0, 1`, or in a cluster `node n2 does not answer`. */
  silenceText(silent: readonly ShardId[]): string {
    if (this.plan === null) return this.text(silent);
    return `${this.text(silent)} ${new Set(this.namesOf(silent)).size === 1 ? 'does' : 'do'} not answer`;
  }

  get shape(): JournalShape {
    const { plan } = this;
    return plan === null ? this.#shapeAlone() : shapeOfPlan(plan);
  }
}

import type { DashboardLink } from '../../../../admin/questions/dashboard.js';
import type { AnyQuestion, Question } from '../../../../admin/questions/question.js';
import type { Clock } from '../../../../base/clock.js';
import type { ShardId } from '../../../../broker/core/model.js';
import type { NodeConnectors } from '../../../../connectors/control/ports.js';
import type { GroupId, StreamId } from '../../../../journal/ports.js';
import type { Command, CommandOutcome } from '../../../../metadata/catalogue/commands.js';
import type { CatalogueReader } from '../../../../metadata/ports.js';
import type { ClusterQuestion } from '../../../cluster/formation/ports.js';
import type { ClusterView } from '../../../cluster/member/ports.js';
import type { BrokerQueries } from '../../../serving/shard/queries.js';
import type { ShardAnswers, ShardQuestion } from '../../../serving/shard/questions.js';
import type { NodeStorage } from '../../../serving/storage/storage-supervisor.js';
import type { BackupHistory } from '../../backup/backup-history.js';
import type { NodeWatch } from '../../watch/node-watch.js';
import type { AboutNode } from '../about-node.js';
import type { BrokerShards } from '../broker-shards.js';
import type { NodeEvacuation } from '../node-evacuation.js';
import type { OtherNodes } from '../other-nodes.js';
import type { NodeSessions, NodeStreams } from '../questions.js';
import type { Heard } from '../shard-poll.js';

/** What answers of questions stand on. On the main thread. */
export interface AskedNode {
  readonly shards: BrokerShards;
  /** Null on a node that has only the role meta. */
  readonly cluster: ClusterView | null;
  readonly others: OtherNodes;
  /** This node's remote store; null without `storage.remote.url`. */
  readonly storage: NodeStorage | null;
  /** Null on a node that has only the role meta. */
  readonly connectors: NodeConnectors | null;
  /** Absent on a node that has only the role meta. */
  readonly backups?: (() => Promise<BackupHistory>) | undefined;
  /** Records the audited requests of another node. Absent on a node that has only the role meta. */
  readonly onSharedRequests?: ((requests: readonly object[]) => void) | undefined;
  /** Absent on a node that has only the role meta. */
  readonly evacuation?: NodeEvacuation | undefined;
  readonly clock: Clock;
  readonly catalogue: CatalogueReader;
  /** The shard that leads a log group, and the one that has a partition. */
  shardOfGroup(group: GroupId): ShardId;
  shardOfPartition(stream: StreamId, partition: number): ShardId;
  /** To the broker engines of all shards that answer. */
  askAll<N extends keyof BrokerQueries>(name: N, ask: BrokerQueries[N]['ask']): Promise<Heard<BrokerQueries[N]['result']>>;
  /** @throws BrokerError RMQ-1024 if it does not answer. */
  askOne<N extends keyof BrokerQueries>(shard: ShardId, name: N, ask: BrokerQueries[N]['ask']): Promise<BrokerQueries[N]['result']>;
  /** Each of these shards about partitions that it has. */
  askSpans(
    shards: readonly ShardId[],
    questionFor: (shard: ShardId) => Extract<ShardQuestion, { kind: 'spans' }>,
  ): Promise<Heard<ShardAnswers['spans']>>;
  /** Alarms, traces, events, and numbers of the node. */
  readonly watch: Pick<NodeWatch, 'alarms' | 'traces' | 'events' | 'numbers' | 'overview'> & Partial<Pick<NodeWatch, 'asMember'>>;
  /** @throws BrokerError RMQ-1023 without an HTTP port. */
  dashboardLink(): DashboardLink;
  /** What shards know beside their engines. */
  askShards<K extends ShardQuestion['kind']>(question: Extract<ShardQuestion, { kind: K }>): Promise<Heard<ShardAnswers[K]>>;
  /** Like `askShards`, for the fronts of this node and the lanes that it leads. */
  askOwnShards<K extends ShardQuestion['kind']>(question: Extract<ShardQuestion, { kind: K }>): Promise<Heard<ShardAnswers[K]>>;
  /** The same of one shard that serves, preferably of this node. @throws BrokerError RMQ-1024. */
  askAnyShard<K extends ShardQuestion['kind']>(question: Extract<ShardQuestion, { kind: K }>): Promise<ShardAnswers[K]>;
  readonly streams: NodeStreams;
  readonly sessions: NodeSessions;
  about(): AboutNode;
  /** When every shard has done what it was ordered before. In a cluster, the other nodes then have this node's traces and listeners too. */
  ordersDone(): Promise<void>;
  /** Asks one shard that serves, preferably of this node. @throws BrokerError RMQ-1024 if there is none, or it does not answer. */
  askAny<N extends keyof BrokerQueries>(name: N, ask: BrokerQueries[N]['ask']): Promise<BrokerQueries[N]['result']>;
  /** Asks the metadata thread about the members of the cluster, or changes them. */
  askCluster(question: ClusterQuestion): Promise<object>;
  /** Answers another question of the registry, without an audit entry. */
  answer(question: string, ask: object): Promise<object>;
  /** Returns when the change is in force on all threads and nodes that respond. @throws BrokerError RMQ-1029, RMQ-1031. */
  changeCatalogue(commands: readonly Command[]): Promise<readonly CommandOutcome[]>;
}

/** A question with its answer. What is asked was checked by the question's form. */
export interface Answerer {
  readonly question: AnyQuestion;
  readonly answer: (node: AskedNode, ask: unknown) => Promise<object>;
}

export function answerer<A extends object, R extends object>(
  question: Question<A, R>,
  answer: (node: AskedNode, ask: A) => Promise<R>,
): Answerer {
  // What comes was checked by the form of this very question.
  return { question, answer: (node, ask) => answer(node, ask as A) };
}

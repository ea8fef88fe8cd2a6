import { ACCESS_QUERIES } from '../../../broker/operator/access.js';
import { GROUP_CHANGE_QUERIES } from '../../../broker/operator/change-consumer-group.js';
import { CLEAR_RETAINED_QUERIES } from '../../../broker/operator/clear-retained.js';
import { CLIENT_DETAIL_QUERIES } from '../../../broker/operator/client-details.js';
import { CLIENT_QUERIES } from '../../../broker/operator/clients.js';
import { CONNECTED_CLIENT_QUERIES } from '../../../broker/operator/connected-clients.js';
import { CONSUMER_QUERIES } from '../../../broker/operator/consumers/list-consumers.js';
import { PRODUCE_QUERIES } from '../../../broker/operator/consumers/produce-record.js';
import { TENANT_USAGE_QUERIES } from '../../../broker/operator/consumers/tenant-usage.js';
import { DELAYED_QUERIES } from '../../../broker/operator/delayed.js';
import { FOLLOW_QUERIES } from '../../../broker/operator/follow.js';
import { SESSION_QUERIES } from '../../../broker/operator/inspection.js';
import { GROUP_LIST_QUERIES } from '../../../broker/operator/list-consumer-groups.js';
import { LOGIN_QUERIES } from '../../../broker/operator/log-in.js';
import { LOCATE_QUERIES, RECEIVER_QUERIES } from '../../../broker/operator/message-receivers.js';
import { PUBLISH_QUERIES } from '../../../broker/operator/publish.js';
import { RETAINED_QUERIES } from '../../../broker/operator/retained.js';
import { RULE_IMPACT_QUERIES } from '../../../broker/operator/rule-impact.js';
import { RULED_CLIENT_QUERIES } from '../../../broker/operator/ruled-clients.js';
import { SHARE_PROGRESS_QUERIES } from '../../../broker/operator/share-progress.js';
import { SHARED_GROUP_QUERIES } from '../../../broker/operator/shared-groups.js';
import { GROUP_DETAIL_QUERIES } from '../../../broker/operator/show-consumer-group.js';
import { SLOW_QUERIES } from '../../../broker/operator/slow.js';
import { SUBSCRIPTION_QUERIES } from '../../../broker/operator/subscriptions.js';
import { TOPIC_TREE_QUERIES } from '../../../broker/operator/topic-tree.js';
import { TOPIC_QUERIES } from '../../../broker/operator/topics.js';
import type { ShardContext } from '../../../broker/topics/context.js';
import { EXPLAIN_QUERIES } from '../../../broker/topics/observe/explain.js';
import { INVALID_PAYLOAD_QUERIES } from '../../../broker/topics/observe/invalid-payloads.js';
import { CHANGE_QUERIES } from '../../../protocols/amqp/operator/changes.js';
import { CONNECTION_QUERIES } from '../../../protocols/amqp/operator/connection-rows.js';
import { MESSAGE_QUERIES } from '../../../protocols/amqp/operator/messages.js';
import { MOVE_QUERIES } from '../../../protocols/amqp/operator/moves.js';
import { QUEUE_QUERIES } from '../../../protocols/amqp/operator/queue-rows.js';
import { ROUTE_QUERIES } from '../../../protocols/amqp/operator/route-findings.js';
import { LOAD_QUERIES } from '../../../protocols/amqp/operator/shard-load.js';
import type { OperatorSite } from '../../../protocols/amqp/operator/site.js';
import { TOPOLOGY_QUERIES } from '../../../protocols/amqp/operator/topology-rows.js';
import { BACKUP_QUERIES } from './backup-steps.js';
import { JOURNAL_QUERIES } from './journal-queries.js';
import { TRANSACTION_QUERIES } from './open-transactions.js';
import type { AskedShard, ShardQuestion } from './questions.js';
import { RECORD_QUERIES } from './record-page.js';
import { RECORD_TIME_QUERIES } from './record-times.js';
import { TIER_QUERIES } from './tier-queries.js';

/** In a cluster, lanes have the logs and fronts have the connections. A query of the lanes is complete even while a node is down. */
type Shards = 'lanes' | 'fronts' | 'all';

/**
 * One request of the main thread to a shard. Its name, request and result cross between nodes of different versions, so released ones must
 * not change. They must be plain data without a Map, which the links of a cluster would turn into an object.
 */
export interface ShardQuery<Site> {
  readonly name: string;
  /** The shards that can know the answer. */
  readonly on: Shards | ((ask: never) => Shards);
  /** Running the query twice changes neither its effect nor its result, so a lane's next leader gets it if the lead ends first. */
  readonly isRepeatable?: true;
  readonly run: (site: Site, ask: never) => unknown;
  /** False lets a query about AMQP run while the shard has no current copy of the topology. */
  readonly needsTopology?: false;
}

/** The registry has the list of each feature. A name is unique within its section. */
export const SHARD_QUERIES = {
  /** These start in a turn of their own. The section is named after its kind on the wire, and serves all protocols. */
  mqtt: [
    ...ACCESS_QUERIES,
    ...CLEAR_RETAINED_QUERIES,
    ...CLIENT_DETAIL_QUERIES,
    ...CLIENT_QUERIES,
    ...CONNECTED_CLIENT_QUERIES,
    ...CONSUMER_QUERIES,
    ...DELAYED_QUERIES,
    ...EXPLAIN_QUERIES,
    ...FOLLOW_QUERIES,
    ...GROUP_CHANGE_QUERIES,
    ...GROUP_DETAIL_QUERIES,
    ...GROUP_LIST_QUERIES,
    ...INVALID_PAYLOAD_QUERIES,
    ...LOGIN_QUERIES,
    ...PRODUCE_QUERIES,
    ...PUBLISH_QUERIES,
    ...RECEIVER_QUERIES,
    ...RETAINED_QUERIES,
    ...RULED_CLIENT_QUERIES,
    ...RULE_IMPACT_QUERIES,
    ...SHARE_PROGRESS_QUERIES,
    ...SHARED_GROUP_QUERIES,
    ...SLOW_QUERIES,
    ...SUBSCRIPTION_QUERIES,
    ...TENANT_USAGE_QUERIES,
    ...TOPIC_QUERIES,
    ...TOPIC_TREE_QUERIES,
  ] satisfies ShardQuery<ShardContext>[],
  /** These run between turns, and may throw a `Refusal`. */
  amqp: [
    ...CHANGE_QUERIES,
    ...CONNECTION_QUERIES,
    ...MESSAGE_QUERIES,
    ...MOVE_QUERIES,
    ...LOAD_QUERIES,
    ...QUEUE_QUERIES,
    ...ROUTE_QUERIES,
    ...TOPOLOGY_QUERIES,
  ] satisfies ShardQuery<OperatorSite>[],
  /** These run between turns. On the wire the name is the `kind`, and the fields of the request stand beside it. */
  runtime: [
    // A shard takes its orders in sequence, so this answer proves that the earlier ones are done.
    { name: 'orders-done', on: 'all', isRepeatable: true, run: () => null } as const,
    { name: 'lane-copies', on: 'fronts', run: ({ directory }: AskedShard) => directory?.localCopies?.survey() ?? [] } as const,
    ...BACKUP_QUERIES,
    ...JOURNAL_QUERIES,
    ...LOCATE_QUERIES,
    ...RECORD_QUERIES,
    ...RECORD_TIME_QUERIES,
    ...SESSION_QUERIES,
    ...TIER_QUERIES,
    ...TRANSACTION_QUERIES,
  ] satisfies ShardQuery<AskedShard>[],
};

type ByName<Queries extends readonly ShardQuery<never>[]> = {
  [Query in Queries[number] as Query['name']]: Query['run'] extends (site: never, ask: infer Ask) => infer Result
    ? { ask: Ask; result: Awaited<Result> }
    : never;
};

export type BrokerQueries = ByName<typeof SHARD_QUERIES.mqtt>;
export type AmqpQueries = ByName<typeof SHARD_QUERIES.amqp>;
export type RuntimeQueries = ByName<typeof SHARD_QUERIES.runtime>;

interface FoundQuery {
  readonly on: Shards;
  readonly isRepeatable: boolean;
  readonly needsTopology: boolean;
  run(site: unknown): unknown;
}

/** Finds the query and its request. @returns null for a query of a later version. */
export function findQuery(question: ShardQuestion): FoundQuery | null {
  const { kind, name, ask } =
    question.kind === 'mqtt' || question.kind === 'amqp' ? question : ({ kind: 'runtime', name: question.kind, ask: question } as const);
  const query: ShardQuery<never> | undefined = SHARD_QUERIES[kind].find((known) => known.name === name);
  if (query === undefined) return null;
  // The name determines the type of the request, and the kind that of the site.
  const { on, run, isRepeatable = false, needsTopology = true } = query;
  return {
    on: typeof on === 'string' ? on : on(ask as never),
    isRepeatable,
    needsTopology,
    run: (site) => run(site as never, ask as never),
  };
}

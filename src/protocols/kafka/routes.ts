import { createAclsRoute, deleteAclsRoute, describeAclsRoute } from './answers/acls.js';
import { describeClusterRoute, leaderEpochRoute, reassignmentsRoute } from './answers/cluster.js';
import { configResourcesRoute } from './answers/config-resources.js';
import { alterConfigsRoute, describeConfigsRoute, incrementalAlterConfigsRoute } from './answers/configs.js';
import { consumerGroupRoutes } from './answers/consumer-groups.js';
import { deleteRecordsRoute } from './answers/delete-records.js';
import { electLeadersRoute } from './answers/elections.js';
import { WaitingFetches } from './answers/fetch.js';
import { serveCopyReads } from './answers/fetch-copies.js';
import { FetchSessions } from './answers/fetch-sessions.js';
import { type Ask, fetchFromShards } from './answers/fetch-shards.js';
import { offsetRoutes } from './answers/group-offsets.js';
import { coordinatorRoute, groupRoutes } from './answers/groups.js';
import { listOffsetsRoute } from './answers/list-offsets.js';
import { logDirectoriesRoute } from './answers/log-directories.js';
import { metadataRoute } from './answers/metadata.js';
import { offsetDeleteRoute } from './answers/offset-delete.js';
import { produceRoute } from './answers/produce.js';
import { describeProducersRoute } from './answers/producers.js';
import { alterQuotasRoute, describeQuotasRoute } from './answers/quotas.js';
import { saslRoutes } from './answers/sasl.js';
import { alterScramRoute, describeScramRoute } from './answers/scram-users.js';
import { topicPagesRoute } from './answers/topic-pages.js';
import { createPartitionsRoute, createTopicsRoute, deleteTopicsRoute } from './answers/topics.js';
import { serveTransactionalOffsets, transactionRoutes } from './answers/transactions.js';
import { versionsRoute } from './answers/versions.js';
import type { Client } from './client.js';
import type { KafkaConnection } from './connection.js';
import { Coordinators } from './groups/coordinators.js';
import { countSizeLimitDrops } from './groups/size-limit-drops.js';
import { UnreadHeartbeats } from './groups/unread-heartbeats.js';
import { Peers } from './peers.js';
import type { Exchange, KafkaContext, Route } from './route.js';
import { shareAcknowledgeRoute } from './shares/acknowledge.js';
import { alterShareOffsetsRoute, deleteShareOffsetsRoute } from './shares/change-offsets.js';
import { serveGroupConfigs } from './shares/config-requests.js';
import { describeShareOffsetsRoute } from './shares/describe-offsets.js';
import { shareMemberRoutes } from './shares/member-routes.js';
import { shareFetchRoute } from './shares/share-fetch.js';
import { ShareSessions } from './shares/share-sessions.js';
import { TransactionCoordinator } from './transactions/coordinator.js';
import type { Draft, Fields } from './wire/fields.js';

/** The routes of all APIs on one shard, and the state that they share. */
export class Routes {
  readonly unreadHeartbeats: UnreadHeartbeats;
  readonly #context: KafkaContext;
  readonly #fetches = new WaitingFetches();
  readonly #sessions = new FetchSessions();
  readonly #shareSessions: ShareSessions;
  readonly #coordinator: Coordinators;
  readonly #transactions: TransactionCoordinator;
  readonly #offered: ReadonlyMap<number, Route>;
  readonly #peers: Peers;
  /** This shard leads all log groups. */
  readonly #isAlone: boolean;

  /** @param welcome a step of a login has ended. @param onExcess closes a client whose response is over its budget. */
  constructor(context: KafkaContext, welcome: (connection: KafkaConnection) => void, onExcess: (client: Client, reason: string) => void) {
    const { broker, topics } = context;
    this.#context = context;
    this.#coordinator = new Coordinators(broker, topics);
    broker.consumerGroups = this.#coordinator;
    this.unreadHeartbeats = new UnreadHeartbeats(broker, this.#coordinator);
    const ask: Ask = (...asked) => this.dispatch(...asked);
    this.#transactions = new TransactionCoordinator(context);
    broker.openTransactions = () => this.#transactions.open();
    this.#coordinator.transactionalIds = this.#transactions;
    serveTransactionalOffsets(broker, this.#transactions, this.#coordinator);
    countSizeLimitDrops(broker, this.#coordinator.byHome);
    serveCopyReads(context);
    serveGroupConfigs(context, this.#coordinator);
    context.shares.serveHomes(this.#coordinator);
    this.#shareSessions = new ShareSessions(context);
    const routes = [
      versionsRoute(() => this.#offered.values()),
      ...saslRoutes(welcome),
      metadataRoute,
      createTopicsRoute,
      deleteTopicsRoute,
      createPartitionsRoute,
      topicPagesRoute,
      describeConfigsRoute,
      alterConfigsRoute,
      incrementalAlterConfigsRoute,
      configResourcesRoute,
      describeClusterRoute,
      reassignmentsRoute,
      leaderEpochRoute,
      logDirectoriesRoute,
      electLeadersRoute,
      offsetDeleteRoute(this.#coordinator),
      describeScramRoute,
      alterScramRoute,
      describeQuotasRoute,
      alterQuotasRoute,
      describeAclsRoute,
      createAclsRoute,
      deleteAclsRoute,
      produceRoute(context),
      this.#sessions.routeTo((request, exchange) => fetchFromShards(ask, this.#fetches, request, exchange)),
      listOffsetsRoute,
      deleteRecordsRoute,
      coordinatorRoute,
      ...groupRoutes(this.#coordinator),
      ...consumerGroupRoutes(this.#coordinator),
      ...shareMemberRoutes(this.#coordinator),
      describeShareOffsetsRoute(this.#coordinator),
      alterShareOffsetsRoute(this.#coordinator),
      deleteShareOffsetsRoute(this.#coordinator),
      shareFetchRoute(this.#shareSessions),
      shareAcknowledgeRoute(this.#shareSessions),
      ...offsetRoutes(this.#coordinator),
      describeProducersRoute,
      ...transactionRoutes(this.#transactions, this.#coordinator),
    ];
    this.#offered = new Map(routes.map((route) => [route.api.definition.key, route]));
    // Shards ask each other for more than clients are offered.
    const served = [...routes, this.#fetches.route, this.#fetches.zoneRoute];
    this.#peers = new Peers(context, new Map(served.map((each) => [each.api.definition.key, each])), onExcess);
    this.#isAlone = broker.peers.leaders.every((group) => broker.peers.isLedHere(group));
  }

  /** Null: it is not offered. */
  find(key: number, version: number): Route | null {
    const route = this.#offered.get(key);
    if (route === undefined) return null;
    const [first, last] = route.api.definition.versions;
    return first <= version && version <= last ? route : null;
  }

  /** Serves a request here, or on the shards that have what it is about. */
  dispatch(route: Route, request: object, exchange: Exchange<Draft<Fields>>): void {
    if (this.#isAlone) route.serve(request, exchange);
    else this.#peers.serve(route, request, exchange);
  }

  onClosed(client: Client): void {
    this.#shareSessions.onClosed(client);
  }

  /** @param hasClients a Kafka client has connected to this shard. */
  onTick(hasClients: boolean): void {
    const { clock, peers, broker, nowMs: epochMs } = this.#context.broker;
    // Whether anybody is connected or not: what is left open keeps readers of every protocol waiting. A new leader may lack topics at first.
    if (!peers.isClustered || broker.filters.versions.hasActive) this.#transactions.onTick(epochMs);
    if (!hasClients && !this.#peers.wereAsked && !this.#coordinator.hasGroups) return;
    this.unreadHeartbeats.onTick();
    this.#fetches.onTick(clock.monotonicMs());
    this.#coordinator.onTick();
  }
}

import type { ComponentType } from 'preact';
import { BansPage } from '../pages/access/bans.js';
import { UserPage } from '../pages/access/one-user.js';
import { OperatorsPage } from '../pages/access/operators.js';
import { RulesPage } from '../pages/access/rules.js';
import { TenantsPage } from '../pages/access/tenants.js';
import { UsersPage } from '../pages/access/users.js';
import { AlarmsPage } from '../pages/alarms/alarms.js';
import { ExchangePage, ExchangesPage } from '../pages/amqp/exchanges.js';
import { QueuePage } from '../pages/amqp/one-queue.js';
import { PermissionsPage } from '../pages/amqp/permissions.js';
import { PoliciesPage } from '../pages/amqp/policies.js';
import { QueuesPage } from '../pages/amqp/queues.js';
import { ClientsPage } from '../pages/clients/clients.js';
import { ClientPage } from '../pages/clients/one-client.js';
import { SessionsPage } from '../pages/clients/sessions.js';
import { SubscriptionsPage } from '../pages/clients/subscriptions.js';
import { SinksPage, SourcesPage } from '../pages/connectors/connectors.js';
import { SinkPage, SourcePage } from '../pages/connectors/one-connector.js';
import { SecretsPage } from '../pages/connectors/secrets.js';
import { SqlRulePage, SqlRulesPage } from '../pages/connectors/sql-rules.js';
import { ConsumersPage } from '../pages/consumers/consumers.js';
import { GroupPage } from '../pages/consumers/group.js';
import { TransactionsPage } from '../pages/consumers/transactions.js';
import { OverviewPage } from '../pages/overview/overview.js';
import { SchemaPage } from '../pages/schemas/one-schema.js';
import { SchemasPage } from '../pages/schemas/schemas.js';
import { AuditPage } from '../pages/server/audit.js';
import { AuthSourcesPage } from '../pages/server/auth-sources.js';
import { BackupsPage } from '../pages/server/backups.js';
import { BridgesPage } from '../pages/server/bridges.js';
import { ClusterPage } from '../pages/server/cluster.js';
import { SettingsPage } from '../pages/server/settings.js';
import { StreamPage } from '../pages/streams/one-stream.js';
import { StreamsPage } from '../pages/streams/streams.js';
import { TopicPage } from '../pages/topics/one-topic.js';
import { TopicsPage } from '../pages/topics/topics.js';
import { TracePage } from '../pages/traces/one-trace.js';
import { TracesPage } from '../pages/traces/traces.js';
import type { IconName } from '../parts/icon.js';
import { t } from '../texts/texts.js';
import { isAdmin, isOfAll } from './operator.js';
import type { PlaceProps } from './route.js';

/*
  All pages. A new one is a line here: the menu, the search and the address `#/<name>` follow from it.
*/

export const MENU_GROUPS = ['monitor', 'messaging', 'streaming', 'integration', 'access', 'server'] as const;

export interface PageEntry {
  readonly name: string;
  readonly title: string;
  readonly group: (typeof MENU_GROUPS)[number];
  readonly icon: IconName;
  /** Others may not ask for what it shows. */
  readonly isForAdmins?: boolean;
  /** It is about all tenants, and not for those who are of one. */
  readonly isForAll?: boolean;
  readonly list: ComponentType<PlaceProps>;
  /** For addresses with more than the name; left out: there are none. */
  readonly one?: ComponentType<PlaceProps>;
}

const PAGES: readonly PageEntry[] = [
  { name: 'overview', title: t.overview.title, group: 'monitor', icon: 'overview', list: OverviewPage },
  { name: 'alarms', title: t.alarms.title, group: 'monitor', icon: 'alarm', isForAll: true, list: AlarmsPage },
  { name: 'clients', title: t.clients.title, group: 'messaging', icon: 'client', list: ClientsPage, one: ClientPage },
  { name: 'sessions', title: t.clients.sessions, group: 'messaging', icon: 'session', list: SessionsPage, one: ClientPage },
  { name: 'topics', title: t.topics.title, group: 'messaging', icon: 'topic', list: TopicsPage, one: TopicPage },
  { name: 'subscriptions', title: t.subscriptions.title, group: 'messaging', icon: 'subscription', list: SubscriptionsPage },
  { name: 'queues', title: t.queues.title, group: 'messaging', icon: 'queue', list: QueuesPage, one: QueuePage },
  { name: 'exchanges', title: t.exchanges.title, group: 'messaging', icon: 'exchange', list: ExchangesPage, one: ExchangePage },
  { name: 'policies', title: t.policies.title, group: 'messaging', icon: 'settings', list: PoliciesPage },
  { name: 'streams', title: t.streams.title, group: 'streaming', icon: 'stream', list: StreamsPage, one: StreamPage },
  { name: 'consumers', title: t.consumers.title, group: 'streaming', icon: 'consumer', list: ConsumersPage, one: GroupPage },
  { name: 'transactions', title: t.transactions.title, group: 'streaming', icon: 'transaction', list: TransactionsPage },
  { name: 'sinks', title: t.sink.title, group: 'integration', icon: 'sink', list: SinksPage, one: SinkPage },
  { name: 'data-sources', title: t.source.title, group: 'integration', icon: 'source', list: SourcesPage, one: SourcePage },
  { name: 'sql-rules', title: t.sqlRules.title, group: 'integration', icon: 'filter', list: SqlRulesPage, one: SqlRulePage },
  { name: 'schemas', title: t.schemas.title, group: 'integration', icon: 'schema', list: SchemasPage, one: SchemaPage },
  { name: 'secrets', title: t.secrets.title, group: 'integration', icon: 'lock', isForAdmins: true, list: SecretsPage },
  { name: 'users', title: t.users.title, group: 'access', icon: 'user', list: UsersPage, one: UserPage },
  { name: 'rules', title: t.rules.title, group: 'access', icon: 'rule', list: RulesPage },
  { name: 'permissions', title: t.permissions.title, group: 'access', icon: 'check', isForAll: true, list: PermissionsPage },
  { name: 'bans', title: t.bans.title, group: 'access', icon: 'ban', list: BansPage },
  { name: 'tenants', title: t.tenants.title, group: 'access', icon: 'tenant', isForAll: true, list: TenantsPage },
  { name: 'sources', title: t.authSources.title, group: 'access', icon: 'key', isForAll: true, list: AuthSourcesPage },
  { name: 'cluster', title: t.cluster.title, group: 'server', icon: 'server', isForAll: true, list: ClusterPage },
  { name: 'backups', title: t.backups.title, group: 'server', icon: 'backup', isForAll: true, list: BackupsPage },
  { name: 'bridges', title: t.bridges.title, group: 'server', icon: 'bridge', isForAll: true, list: BridgesPage },
  { name: 'traces', title: t.traces.title, group: 'server', icon: 'trace', isForAll: true, list: TracesPage, one: TracePage },
  { name: 'settings', title: t.settings.title, group: 'server', icon: 'settings', isForAll: true, list: SettingsPage },
  {
    name: 'operators',
    title: t.operators.title,
    group: 'server',
    icon: 'operator',
    isForAdmins: true,
    isForAll: true,
    list: OperatorsPage,
  },
  { name: 'audit', title: t.audit.title, group: 'server', icon: 'audit', isForAll: true, list: AuditPage },
];

/** Those that whoever is signed in may see. */
export function pagesNow(): readonly PageEntry[] {
  return PAGES.filter(({ isForAdmins = false, isForAll = false }) => (!isForAdmins || isAdmin()) && (!isForAll || isOfAll()));
}

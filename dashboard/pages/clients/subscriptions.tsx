import type { JSX } from 'preact';
import type { SubscriptionRow } from '../../../src/admin/questions/mqtt-subscriptions.js';
import { ask } from '../../api/ask.js';
import { useAnswer } from '../../api/use-answer.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Badge } from '../../parts/badge.js';
import { Empty } from '../../parts/empty.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { List, useList } from '../../parts/list.js';
import { ProblemNotice } from '../../parts/notice.js';
import { count, duration, moment } from '../../parts/numbers.js';
import { Page, Silent } from '../../parts/page.js';
import { Table } from '../../parts/table.js';
import { Tabs, tabOf } from '../../parts/tabs.js';
import type { PlaceProps } from '../../shell/route.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { TopicLink } from '../topics/topic-link.js';
import { ClientLink, TenantPrefix } from './client-link.js';
import { containing, QueryFilter } from './query-filter.js';

const AGAIN_MS = 5000;
const SLOW_ROWS = 100;
const TABS = { all: AllSubscriptions, shared: SharedSubscriptions, slow: SlowSubscribers };
const TAB_NAMES = ['all', 'shared', 'slow'] as const;

type TabProps = Pick<PlaceProps, 'query'>;

export function SubscriptionsPage({ query }: PlaceProps): JSX.Element {
  const tab = tabOf(query, TAB_NAMES);
  const Content = TABS[tab];
  return (
    <Page title={t.subscriptions.title} about={t.subscriptions.about}>
      <Tabs label={t.subscriptions.sections} current={tab} tabs={TAB_NAMES.map((name) => ({ name, title: t.subscriptions[name] }))} />
      <Content query={query} />
    </Page>
  );
}

function AllSubscriptions({ query }: TabProps): JSX.Element {
  const filter = { match: containing(query, 'match'), filter: containing(query, 'filter'), topic: query.get('topic') ?? '' };
  const list = useList('mqtt-subscription-list', { ...filter, tenant: useTenant() }, AGAIN_MS);
  const isFiltered = Object.values(filter).some((text) => text !== '');
  const onRemove = async (row: SubscriptionRow): Promise<string> => {
    await ask('mqtt-subscription-remove', { tenant: row.tenant, clientId: row.clientId, filter: row.filter });
    list.again();
    return '';
  };
  return (
    <List
      list={list}
      caption={t.subscriptions.all}
      filters={
        <>
          <QueryFilter query={query} name="match" label={t.clients.match} />
          <QueryFilter query={query} name="filter" label={t.client.filter} />
          <QueryFilter query={query} name="topic" label={t.subscriptions.matchesTopic} />
        </>
      }
      empty={isFiltered ? t.words.noMatch : <Empty title={t.subscriptions.none} examples={['mqtt-subscribe']} topic="sensors/#" />}
      keyOf={(row) => `${row.tenant}\0${row.clientId}\0${row.filter}`}
      columns={[
        { name: t.words.client, cell: (row) => <ClientLink of={{ ...row, protocol: 'mqtt' }} /> },
        { name: t.client.filter, cell: (row) => <ForeignText of={row.filter} lengthMax={80} /> },
        { name: t.client.qos, isNumber: true, cell: ({ qos }) => qos },
        { name: t.subscriptions.options, isExtra: true, cell: optionsText },
        {
          name: t.words.actions,
          isActions: true,
          cell: (row) => <AskFirst action={t.subscriptions.remove} about={t.subscriptions.removeAbout} onDo={() => onRemove(row)} />,
        },
      ]}
    />
  );
}

function optionsText({ noLocal, retainAsPublished, retainHandling }: SubscriptionRow): string {
  const words = t.subscriptions;
  return [
    noLocal && words.noLocal,
    retainAsPublished && words.retainAsPublished,
    retainHandling > 0 && words.retainHandling(retainHandling),
  ]
    .filter(Boolean)
    .join(', ');
}

function SharedSubscriptions({ query }: TabProps): JSX.Element {
  const group = containing(query, 'match');
  const list = useList('mqtt-shared-list', { group, tenant: useTenant() }, AGAIN_MS);
  const words = t.subscriptions;
  const empty = <Empty title={words.noShared} about={words.noSharedAbout} examples={['mqtt-subscribe']} topic="$share/workers/jobs/#" />;
  return (
    <List
      list={list}
      caption={words.shared}
      filters={<QueryFilter query={query} name="match" label={words.shareName} />}
      empty={group === '' ? empty : t.words.noMatch}
      keyOf={(row) => `${row.tenant}\0${row.group}\0${row.filter}`}
      columns={[
        {
          name: words.shareName,
          cell: (row) => (
            <>
              <TenantPrefix tenant={row.tenant} />
              <ForeignText of={row.group} lengthMax={60} /> {row.isKept && <Badge>{words.durable}</Badge>}
            </>
          ),
        },
        { name: t.client.filter, cell: ({ filter }) => <ForeignText of={filter} lengthMax={80} /> },
        { name: words.strategy, isExtra: true, cell: ({ strategy }) => strategy },
        { name: words.members, isNumber: true, cell: (row) => words.membersOf(row.onlineMembers, row.members) },
        { name: words.waiting, isNumber: true, cell: ({ waiting }) => count(waiting) },
        { name: words.inFlight, isNumber: true, cell: ({ inHand }) => count(inHand) },
        { name: words.oldest, isNumber: true, cell: ({ oldestAtMs }) => duration(oldestAtMs === 0 ? null : Date.now() - oldestAtMs) },
      ]}
    />
  );
}

function SlowSubscribers(): JSX.Element {
  const request = { tenant: useTenant(), limit: SLOW_ROWS };
  const { value, problem } = useAnswer('slow-subscriber-list', request, { everyMs: AGAIN_MS });
  const words = t.subscriptions;
  const empty =
    value?.isMeasured === false ? (
      <Empty title={words.notMeasured} about={words.notMeasuredAbout} command="mqtt.slow_subscriptions.enabled = true" />
    ) : (
      <Empty title={words.noSlow} about={words.noSlowAbout} />
    );
  return (
    <div class="list">
      <ProblemNotice problem={problem} />
      <Silent of={value} />
      <Table
        caption={words.slow}
        rows={value?.items ?? null}
        empty={empty}
        keyOf={(row) => `${row.shard}\0${row.tenant}\0${row.clientId}\0${row.topic}`}
        columns={[
          { name: t.words.client, cell: (row) => <ClientLink of={{ ...row, protocol: 'mqtt' }} /> },
          { name: t.topics.topic, cell: (row) => <TopicLink tenant={row.tenant} topic={row.topic} /> },
          { name: words.longest, isNumber: true, cell: ({ longestMs }) => duration(longestMs) },
          { name: words.latest, isNumber: true, isExtra: true, cell: ({ lastMs }) => duration(lastMs) },
          { name: words.slowCount, isNumber: true, cell: (row) => count(row.count) },
          { name: words.slowAt, isNumber: true, cell: ({ lastAtMs }) => moment(lastAtMs) },
        ]}
      />
    </div>
  );
}

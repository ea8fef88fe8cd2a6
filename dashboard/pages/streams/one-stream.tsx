import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { ConsumerPage } from '../../../src/admin/questions/consumers.js';
import type { StreamPage as Stream } from '../../../src/admin/questions/streams.js';
import { ask } from '../../api/ask.js';
import { useAnswer } from '../../api/use-answer.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Empty } from '../../parts/empty.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { type ChartPlan, History } from '../../parts/history.js';
import { List, useList } from '../../parts/list.js';
import { nodeColumn } from '../../parts/node-column.js';
import { ProblemNotice } from '../../parts/notice.js';
import { count, rate, size } from '../../parts/numbers.js';
import { Page, Silent } from '../../parts/page.js';
import { Stats } from '../../parts/stats.js';
import { Table } from '../../parts/table.js';
import { Tabs, tabOf } from '../../parts/tabs.js';
import { goTo, linkTo, type PlaceProps, replaceQuery } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { KIND_COLUMNS, keyOfConsumer, LAG_COLUMNS, lagText, NAME_COLUMN } from '../consumers/consumer-cells.js';
import { TransactionNotices } from '../consumers/transactions.js';
import { ProduceRecord } from './produce-record.js';
import { Receivers } from './receivers.js';
import { Records } from './records.js';
import { RemoteStorage } from './remote-storage.js';
import { SchemaFaults } from './schema-faults.js';
import { retentionOf, StreamSettings } from './stream-settings.js';
import { StreamBadges } from './streams.js';

const AGAIN_MS = 5000;
const READERS_SHOWN = 10;
const RETAINED = 'mqtt.retained';

export const STREAM_CHARTS: readonly ChartPlan[] = [
  { title: t.streams.rate, format: rate, lines: [{ series: 'recordsIn', name: t.stream.recordsIn }] },
  { title: t.words.size, format: size, lines: [{ series: 'bytes', name: t.words.size }] },
];

export function StreamPage({ rest, query }: PlaceProps): JSX.Element {
  const [tenant, name = ''] = rest;
  const tab = tabOf(query, ['records', 'consumers', 'partitions', 'history', 'settings']);
  const { value: stream, problem, again } = useAnswer('stream-show', { name, tenant }, { everyMs: AGAIN_MS });
  const { value: readers } = useAnswer('consumer-list', { tenant, stream: name, limit: READERS_SHOWN }, { everyMs: AGAIN_MS });
  const [produced, setProduced] = useState(0);
  const onProduced = (): void => {
    setProduced(produced + 1);
    again();
  };
  const onDelete = async (): Promise<string> => {
    await ask('stream-delete', { name, tenant });
    goTo(linkTo(['streams']));
    return '';
  };
  const actions = stream && (
    <>
      {name !== RETAINED && <ProduceRecord of={stream} onDone={onProduced} />}
      {stream.origin === 'command' && (
        <AskFirst isForAdmins isDanger action={t.words.delete} about={t.stream.deleteAbout(count(stream.records))} onDo={onDelete}>
          <RoutingWarnings of={stream.deletionWarnings} />
          <AffectedReaders of={readers} />
        </AskFirst>
      )}
    </>
  );
  const parent = { title: t.streams.title, link: linkTo(['streams']) };
  return (
    <Page
      title={name}
      parent={parent}
      badges={stream && <StreamBadges of={stream} />}
      about={stream && <About of={stream} />}
      actions={actions}
    >
      <ProblemNotice problem={problem} />
      <Silent of={stream} />
      {stream !== null && (
        <>
          <TransactionNotices of={stream.transactions} />
          <RoutingWarnings of={stream.warnings} />
          <Figures of={stream} readers={readers} />
          {query.has('receivers') && <Receivers tenant={tenant} name={name} query={query} />}
          {stream.settings.schema_subject && (
            <SchemaFaults tenant={tenant} stream={name} subject={stream.settings.schema_subject} action={stream.settings.schema_action} />
          )}
          <RemoteStorage of={{ stream: name, tenant }} />
          <Tabs
            label={t.stream.sections}
            current={tab}
            tabs={[
              { name: 'records', title: t.records.title },
              { name: 'consumers', title: t.stream.consumers, count: readers?.total },
              { name: 'partitions', title: t.streams.partitions, count: stream.partitions },
              { name: 'history', title: t.charts.history },
              { name: 'settings', title: t.stream.settings },
            ]}
          />
          {tab === 'records' && <Records key={produced} tenant={tenant} name={name} query={query} partitions={stream.partitions} />}
          {tab === 'consumers' && <Readers of={stream} sort={query.get('sort') ?? 'lag'} />}
          {tab === 'consumers' && !!readers?.total && <p class="quiet">{t.stream.wholeBacklog}</p>}
          {tab === 'partitions' && <Partitions of={stream} />}
          {tab === 'history' && <History kind="stream" tenant={tenant} name={name} charts={STREAM_CHARTS} />}
          {tab === 'settings' && <StreamSettings of={stream} onSaved={again} />}
        </>
      )}
    </Page>
  );
}

function About({ of: { name, tenant, origin, filters } }: { readonly of: Stream }): JSX.Element {
  const facts = [
    tenant !== 'default' && `${t.words.tenant}: ${tenant}`,
    origin === 'system' && t.streams.builtIn[name],
    filters.length > 0 && `${t.streamSettings.filters}: ${filters.join(', ')}`,
  ].filter(Boolean);
  return <>{facts.length > 0 && <ForeignText of={facts.join(' · ')} />}</>;
}

function RoutingWarnings({ of }: { readonly of: readonly string[] }): JSX.Element {
  return (
    <>
      {of.map((warning) => (
        <p key={warning} class="notice warning">
          <ForeignText of={t.streams.warning(warning)} lengthMax={1000} />
        </p>
      ))}
    </>
  );
}

interface FiguresProps {
  readonly of: Stream;
  readonly readers: ConsumerPage | null;
}

function Figures({ of: { tenant, name, records, bytes, settings }, readers }: FiguresProps): JSX.Element {
  const [limit, ...otherLimits] = retentionOf(settings);
  return (
    <Stats
      stats={[
        { label: t.streams.records, value: count(records) },
        { label: t.words.size, value: size(bytes) },
        { label: t.streams.retention, value: limit, about: otherLimits.join(', ') },
        {
          label: t.streams.readers,
          value: readers === null ? count(null) : t.stream.readerCount(readers.total),
          about:
            readers !== null &&
            readers.total > 0 &&
            t.stream.totalLag(lagText({ lag: readers.totalLag, isLowerBound: readers.isTotalLowerBound })),
          link: linkTo(['streams', tenant, name], { tab: 'consumers' }),
        },
      ]}
    />
  );
}

function Readers({ of: { tenant, name }, sort }: { readonly of: Stream; readonly sort: string }): JSX.Element {
  const list = useList('consumer-list', { tenant, stream: name, sort }, AGAIN_MS);
  return (
    <List
      list={list}
      caption={t.stream.consumers}
      empty={<Empty title={t.stream.noReaders} about={t.stream.noReadersAbout} examples={['kafka-consume']} topic={name} />}
      sort={sort}
      onSort={(chosen) => replaceQuery({ sort: chosen })}
      keyOf={keyOfConsumer}
      columns={[NAME_COLUMN, KIND_COLUMNS[0], ...LAG_COLUMNS]}
    />
  );
}

/** Lists the data that is deleted with the stream of an AMQP queue. It sends requests only while its dialog is open. */
export function StreamLosses({ tenant, name }: { readonly tenant: string; readonly name: string }): JSX.Element {
  const { value: stream } = useAnswer('stream-show', { name, tenant });
  const { value: readers } = useAnswer('consumer-list', { tenant, stream: name, limit: READERS_SHOWN });
  return (
    <>
      <p class="notice warning">{t.queues.deletesStream(name, count(stream?.records))}</p>
      <RoutingWarnings of={stream?.deletionWarnings ?? []} />
      <AffectedReaders of={readers} />
    </>
  );
}

function AffectedReaders({ of }: { readonly of: ConsumerPage | null }): JSX.Element {
  return (
    <>
      {of !== null && of.total > 0 && (
        <>
          <p>{t.stream.deleteReaders}</p>
          <ul>
            {of.items.map((row) => (
              <li key={keyOfConsumer(row)}>
                {t.consumers.kinds[row.kind]} <ForeignText of={row.name} lengthMax={60} />, {t.streams.lagOf(lagText(row))}
              </li>
            ))}
            {of.total > of.items.length && <li>{t.streams.more(of.total - of.items.length)}</li>}
          </ul>
        </>
      )}
      {(of === null || of.isPartial || of.silent.length > 0) && <p class="notice warning">{t.stream.readersUnknown}</p>}
    </>
  );
}

function Partitions({ of: { tenant, name, partitionRows } }: { readonly of: Stream }): JSX.Element {
  return (
    <Table
      caption={t.streams.partitions}
      rows={partitionRows}
      keyOf={({ partition }) => String(partition)}
      columns={[
        {
          name: t.records.partition,
          cell: ({ partition }) => <a href={linkTo(['streams', tenant, name], { partition })}>{`${name} / ${partition}`}</a>,
        },
        { name: t.streams.records, isNumber: true, cell: ({ records }) => count(records) },
        { name: t.words.size, isNumber: true, cell: ({ bytes }) => size(bytes) },
        { name: t.stream.startOffset, isNumber: true, cell: ({ start }) => count(start) },
        { name: t.stream.endOffset, isNumber: true, cell: ({ end }) => count(end) },
        ...nodeColumn(partitionRows, ({ node }) => node),
        { name: t.words.shard, isNumber: true, cell: ({ shard }) => shard },
      ]}
    />
  );
}

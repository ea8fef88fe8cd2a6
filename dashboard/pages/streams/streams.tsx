import type { JSX } from 'preact';
import type { StreamListRow, StreamRow } from '../../../src/admin/questions/streams.js';
import { ask } from '../../api/ask.js';
import { useAnswer } from '../../api/use-answer.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Badge } from '../../parts/badge.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Field, FilterField, type Outcome, Tick, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { count, rate, size } from '../../parts/numbers.js';
import { Page } from '../../parts/page.js';
import { Stats } from '../../parts/stats.js';
import type { Column } from '../../parts/table.js';
import { isOfAll, ownTenant } from '../../shell/operator.js';
import { linkTo, type PlaceProps, replaceQuery } from '../../shell/route.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { patternOf } from '../clients/query-filter.js';
import { RemoteStorage } from './remote-storage.js';
import { GroupLink, StreamLink } from './stream-link.js';
import {
  basicsOf,
  FilterFields,
  PartitionsField,
  RetentionFields,
  retentionOf,
  TierFields,
  tierOf,
  withUnits,
  withWarnings,
} from './stream-settings.js';

const AGAIN_MS = 5000;
const STORAGE_AGAIN_MS = 15_000;
/** The defaults of `[[streams]]`, so that the dialog shows what a new stream gets. */
const DEFAULTS = { partitions: 16, retention_time: 7 * 86_400_000, retention_bytes: 0 };
const NO_TIER = { tier: 'off', local_retention_time: 86_400_000, local_retention_bytes: 2 ** 30 } as const;

const COLUMNS: readonly Column<StreamListRow>[] = [
  {
    name: t.words.name,
    sort: 'name',
    cell: (row) => (
      <>
        <StreamLink tenant={row.tenant} name={row.name} showsTenant /> <StreamBadges of={row} />
      </>
    ),
  },
  { name: t.words.size, isNumber: true, sort: 'bytes', cell: ({ bytes }) => size(bytes) },
  { name: t.streams.records, isNumber: true, sort: 'records', cell: ({ records }) => count(records) },
  { name: t.streams.rate, isNumber: true, sort: 'rate', cell: ({ activity }) => rate(activity?.recordsRate) },
  { name: t.streams.partitions, isNumber: true, isExtra: true, cell: ({ partitions }) => count(partitions) },
  { name: t.streams.retention, isWide: true, cell: ({ settings }) => retentionOf(settings).join(', ') },
  { name: t.streams.readers, isWide: true, cell: readersOf },
  {
    name: t.streamSettings.filters,
    isExtra: true,
    cell: ({ filters }) => filters.length > 0 && <ForeignText of={filters.join(', ')} lengthMax={80} />,
  },
  {
    name: t.streamSettings.priority,
    isNumber: true,
    isExtra: true,
    cell: ({ filters, settings }) => filters.length > 0 && String(settings.priority),
  },
];

export function StreamsPage({ query }: PlaceProps): JSX.Element {
  const match = query.get('match') ?? '';
  const sort = query.get('sort') ?? 'name';
  const list = useList('stream-list', { tenant: useTenant(), match: patternOf(match), sort, activity: true }, AGAIN_MS);
  return (
    <Page title={t.streams.title} about={t.streams.about} actions={<NewStream onDone={list.again} />}>
      <List
        list={list}
        caption={t.streams.title}
        filters={<FilterField label={t.words.filterByName} value={match} onFilter={(text) => replaceQuery({ match: text })} />}
        empty={t.words.noMatch}
        sort={sort}
        onSort={(chosen) => replaceQuery({ sort: chosen })}
        keyOf={({ tenant, name }) => `${tenant} ${name}`}
        columns={COLUMNS}
      />
      {isOfAll() && <Storage />}
      <RemoteStorage />
    </Page>
  );
}

export function StreamBadges({ of: { storage, settings } }: { readonly of: StreamRow }): JSX.Element {
  return (
    <>
      {settings.compact && <Badge>{t.streams.compacted}</Badge>} {storage === 'memory' && <Badge>{t.streams.inMemory}</Badge>}
      {settings.tier !== 'off' && <Badge>{t.streams.tiered}</Badge>}
    </>
  );
}

function readersOf({ tenant, name, activity }: StreamListRow): JSX.Element | null {
  const { groups = [], readerCount = 0 } = activity ?? {};
  if (readerCount === 0) return null;
  return (
    <span class="lines">
      {groups.map(({ group, lag }) => (
        <span key={group}>
          <GroupLink tenant={tenant} name={group} /> <span class="quiet">{t.streams.lagOf(count(lag))}</span>
        </span>
      ))}
      {readerCount > groups.length && (
        <a href={linkTo(['streams', tenant, name], { tab: 'consumers' })}>
          {groups.length === 0 ? t.stream.readerCount(readerCount) : t.streams.more(readerCount - groups.length)}
        </a>
      )}
    </span>
  );
}

function NewStream({ onDone }: { readonly onDone: () => void }): JSX.Element {
  const onDo = async (fields: FormData): Promise<Outcome> => {
    const stream = {
      ...withUnits({ ...basicsOf(fields), ...tierOf(fields, NO_TIER) }),
      name: textOf(fields, 'name'),
      tenant: textOf(fields, 'tenant') || ownTenant(),
    };
    const { warnings } = await ask('stream-create', stream);
    onDone();
    return withWarnings(t.streams.created(stream.name), warnings);
  };
  return (
    <AskFirst isForAdmins isMain action={t.streams.create} submit={t.words.create} about={t.streams.createAbout} onDo={onDo}>
      <Field name="name" label={t.words.name} hint={t.streams.nameHint} required maxLength={249} />
      {isOfAll() && <TenantField />}
      <PartitionsField least={1} value={DEFAULTS.partitions} />
      <TierFields of={NO_TIER} />
      <RetentionFields of={DEFAULTS} />
      <Tick name="compact" label={t.streamSettings.compact} />
      <FilterFields of={{ filters: [], priority: 0 }} />
    </AskFirst>
  );
}

export function TenantField(): JSX.Element {
  const names = useList('mqtt-tenant-list', {}).value?.items.map(({ name }) => name) ?? [];
  return <Field name="tenant" label={t.words.tenant} required defaultValue={ownTenant()} suggestions={names} />;
}

/** Explains why the journal is larger than the streams. */
function Storage(): JSX.Element | null {
  const { value } = useAnswer('storage-show', {}, { everyMs: STORAGE_AGAIN_MS });
  if (value === null) return null;
  return (
    <section class="list" aria-label={t.storage.title}>
      <h2>{t.storage.title}</h2>
      <Stats
        stats={[
          {
            label: t.storage.journal,
            value: size(value.journalBytes),
            about: value.pendingBytes > 0 && t.storage.pending(size(value.pendingBytes)),
          },
          { label: t.storage.streams, value: size(value.streamsBytes), about: t.storage.streamsAbout },
          { label: t.storage.uncompressed, value: size(value.uncompressedBytes), about: t.storage.uncompressedAbout },
          { label: t.storage.internal, value: size(value.internalBytes), about: t.storage.internalAbout },
          { label: t.storage.overhead, value: size(value.overheadBytes), about: t.storage.overheadAbout },
        ]}
      />
      <p class="about">{value.text}</p>
    </section>
  );
}

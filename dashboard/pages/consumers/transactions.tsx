import type { ComponentChildren, JSX } from 'preact';
import type { TransactionRow } from '../../../src/admin/questions/transactions.js';
import { Badge } from '../../parts/badge.js';
import { Empty } from '../../parts/empty.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { FilterField } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { count, duration } from '../../parts/numbers.js';
import { Page } from '../../parts/page.js';
import type { Column } from '../../parts/table.js';
import { linkTo, type PlaceProps, replaceQuery } from '../../shell/route.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { TenantPrefix } from '../clients/client-link.js';
import { patternOf } from '../clients/query-filter.js';
import { GroupLink, StreamLink } from '../streams/stream-link.js';
import { BLOCKED_MS_MIN, listed } from './consumer-cells.js';
import { PartialNotice } from './consumers.js';

const AGAIN_MS = 5000;
/** Groups and partitions that a cell names, and notices on a page. */
const NAMES_MAX = 8;
const NOTICES_MAX = 3;

const COLUMNS: readonly Column<TransactionRow>[] = [
  {
    name: t.transactions.id,
    cell: (row) => (
      <span>
        <TenantPrefix tenant={row.tenant} />
        <Id of={row} /> {row.state !== 'Ongoing' && <Badge>{row.state}</Badge>}
      </span>
    ),
  },
  { name: t.transactions.age, isNumber: true, cell: ({ ageMs }) => duration(ageMs) },
  { name: t.transactions.abortsIn, isNumber: true, cell: (row) => duration(timeLeft(row)) },
  { name: t.transactions.held, isNumber: true, cell: ({ heldRecords }) => count(heldRecords) },
  { name: t.transactions.blocks, isWide: true, cell: blockedGroups },
  { name: t.streams.partitions, isWide: true, cell: partitionsOf },
  {
    name: t.transactions.producer,
    isWide: true,
    cell: ({ producerId, epoch }) => (
      <>
        {producerId} <span class="quiet">{t.transactions.epoch(epoch)}</span>
      </>
    ),
  },
];

export function TransactionsPage({ query }: PlaceProps): JSX.Element {
  const match = query.get('match') ?? '';
  const list = useList('transaction-list', { tenant: useTenant(), match: patternOf(match) }, AGAIN_MS);
  return (
    <Page title={t.transactions.title} about={t.transactions.about}>
      <PartialNotice of={list.value} />
      <List
        list={list}
        caption={t.transactions.title}
        filters={<FilterField label={t.transactions.filter} value={match} onFilter={(text) => replaceQuery({ match: text })} />}
        empty={match === '' ? <Empty title={t.transactions.none} about={t.transactions.noneAbout} /> : t.words.noMatch}
        keyOf={({ tenant, producerId }) => `${tenant} ${producerId}`}
        columns={COLUMNS}
      />
    </Page>
  );
}

/** The transactions that have been open long enough to be the reason why a consumer stands still. */
export function longOpen(transactions: readonly TransactionRow[]): readonly TransactionRow[] {
  return transactions.filter(({ ageMs }) => ageMs === null || ageMs >= BLOCKED_MS_MIN);
}

/** On the page of a stream or consumer group: which transactions hold its records back. */
export function TransactionNotices({ of }: { readonly of: readonly TransactionRow[] }): JSX.Element {
  const { notice } = t.transactions;
  const notices = longOpen(of).slice(0, NOTICES_MAX);
  return (
    <>
      {notices.map((row) => {
        const leftMs = timeLeft(row);
        return (
          <p key={row.producerId} class="notice warning">
            {notice.name}{' '}
            <a href={linkTo(['transactions'], { match: row.transactionalId ?? '' })}>
              <Id of={row} />
            </a>{' '}
            {notice.holds(duration(row.ageMs), count(row.heldRecords))}{' '}
            {row.blockedGroupCount > 0 && [`${notice.blocks} `, blockedGroups(row), '. ']}
            {notice.cure(leftMs === null ? null : duration(leftMs))}
          </p>
        );
      })}
    </>
  );
}

function Id({ of: { transactionalId } }: { readonly of: TransactionRow }): JSX.Element {
  return <ForeignText of={transactionalId ?? t.transactions.unknownId} lengthMax={80} />;
}

function timeLeft({ ageMs, timeoutMs }: TransactionRow): number | null {
  return ageMs === null || timeoutMs === null ? null : Math.max(0, timeoutMs - ageMs);
}

function blockedGroups({ tenant, blockedGroups: groups, blockedGroupCount }: TransactionRow): ComponentChildren {
  const links = groups.slice(0, NAMES_MAX).map((name) => <GroupLink key={name} tenant={tenant} name={name} />);
  return listed(links, blockedGroupCount);
}

function partitionsOf({ tenant, partitions, partitionCount }: TransactionRow): ComponentChildren {
  const shown = partitions
    .slice(0, NAMES_MAX)
    .map(({ stream, partition }) => [<StreamLink key={stream} tenant={tenant} name={stream} />, ` / ${partition}`]);
  return listed(shown, partitionCount);
}

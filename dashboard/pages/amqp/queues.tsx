import type { JSX } from 'preact';
import type { AmqpQueue } from '../../../src/admin/questions/amqp-queues.js';
import { ask } from '../../api/ask.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Empty } from '../../parts/empty.js';
import { Choice, Field, FilterField, type Outcome, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { count, rate, size } from '../../parts/numbers.js';
import { Page } from '../../parts/page.js';
import type { Column } from '../../parts/table.js';
import { isOfAll, ownTenant } from '../../shell/operator.js';
import { type PlaceProps, replaceQuery } from '../../shell/route.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { patternOf } from '../clients/query-filter.js';
import { TenantField } from '../streams/streams.js';
import { AGAIN_MS, Features, outcomeOf, QueueLink, TableField, tableOf } from './amqp-parts.js';

const COLUMNS: readonly Column<AmqpQueue>[] = [
  {
    name: t.words.name,
    sort: 'name',
    cell: (row) => (
      <>
        <QueueLink tenant={row.tenant} name={row.name} showsTenant /> <Features of={row} />
      </>
    ),
  },
  { name: t.words.type, cell: ({ type }) => type },
  { name: t.queues.ready, isNumber: true, sort: 'ready', cell: ({ ready }) => count(ready) },
  { name: t.queues.unacknowledged, isNumber: true, sort: 'unacknowledged', cell: ({ unacknowledged }) => count(unacknowledged) },
  { name: t.queues.consumers, isNumber: true, sort: 'consumers', cell: ({ consumers }) => count(consumers) },
  { name: t.words.size, isNumber: true, isExtra: true, cell: ({ readyBytes }) => size(readyBytes) },
  { name: t.queues.incoming, isNumber: true, isExtra: true, cell: ({ rates }) => rate(rates?.published) },
  { name: t.queues.delivered, isNumber: true, isExtra: true, cell: ({ rates }) => rate(rates?.delivered) },
];

export function QueuesPage({ query }: PlaceProps): JSX.Element {
  const match = query.get('match') ?? '';
  const sort = query.get('sort') ?? 'name';
  const list = useList('amqp-queue-list', { tenant: useTenant(), match: patternOf(match), sort }, AGAIN_MS);
  const onCreate = async (fields: FormData): Promise<Outcome> => {
    const exchange = textOf(fields, 'deadLetters');
    const answer = await ask('amqp-queue-declare', {
      name: textOf(fields, 'name'),
      tenant: textOf(fields, 'tenant') || ownTenant(),
      arguments: {
        'x-queue-type': textOf(fields, 'type'),
        ...(exchange && { 'x-dead-letter-exchange': exchange }),
        ...tableOf(fields, 'arguments'),
      },
    });
    list.again();
    return outcomeOf(answer);
  };
  const create = (
    <AskFirst isForAdmins isMain action={t.queues.create} submit={t.words.create} about={t.queues.createAbout} onDo={onCreate}>
      <Field name="name" label={t.words.name} required maxLength={255} />
      {isOfAll() && <TenantField />}
      <Choice name="type" label={t.words.type} options={Object.entries(t.queues.types)} />
      <DeadLetterField />
      <TableField name="arguments" label={t.amqp.arguments} />
    </AskFirst>
  );
  const none = <Empty title={t.queues.none} about={t.queues.noneAbout} command="robust-ctl amqp import definitions.json" />;
  return (
    <Page title={t.queues.title} about={t.queues.about} actions={create}>
      <List
        list={list}
        caption={t.queues.title}
        filters={<FilterField label={t.words.filterByName} value={match} onFilter={(text) => replaceQuery({ match: text })} />}
        empty={match === '' ? none : t.words.noMatch}
        sort={sort}
        onSort={(chosen) => replaceQuery({ sort: chosen })}
        keyOf={({ tenant, name }) => JSON.stringify([tenant, name])}
        columns={COLUMNS}
      />
    </Page>
  );
}

function DeadLetterField(): JSX.Element {
  const exchanges = useList('amqp-exchange-list', { tenant: useTenant() }).value?.items ?? [];
  const names = [...new Set(exchanges.map(({ name }) => name).filter(Boolean))];
  return (
    <Field name="deadLetters" label={t.queues.deadLetterExchange} hint={t.queues.deadLetterHint} maxLength={255} suggestions={names} />
  );
}

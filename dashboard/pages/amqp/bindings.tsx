import type { JSX } from 'preact';
import type { AmqpBinding } from '../../../src/admin/questions/amqp-routing.js';
import { ask } from '../../api/ask.js';
import { AskFirst } from '../../parts/ask-first.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Choice, Field, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { Box } from '../../parts/page.js';
import type { Column } from '../../parts/table.js';
import { isAdmin } from '../../shell/operator.js';
import { t } from '../../texts/texts.js';
import { AGAIN_MS, ExchangeLink, QueueLink, TableField, TableText, tableOf } from './amqp-parts.js';

type End = Pick<AmqpBinding, 'source'> | Pick<AmqpBinding, 'destination' | 'destinationKind'>;

const SOURCE: Column<AmqpBinding> = {
  name: t.bindings.source,
  cell: ({ tenant, source }) => <ExchangeLink tenant={tenant} name={source} />,
};
const DESTINATION: Column<AmqpBinding> = {
  name: t.bindings.destination,
  cell: ({ tenant, destination, destinationKind: kind }) => (
    <>
      <span class="quiet">{t.bindings.kinds[kind]}</span>{' '}
      {kind === 'queue' ? <QueueLink tenant={tenant} name={destination} /> : <ExchangeLink tenant={tenant} name={destination} />}
    </>
  ),
};

/** The bindings from an exchange, or to a queue or an exchange. */
export function Bindings({ title, tenant, end }: { readonly title: string; readonly tenant: string; readonly end: End }): JSX.Element {
  const list = useList('amqp-binding-list', { tenant, ...end }, AGAIN_MS);
  const onAdd = async (fields: FormData): Promise<string> => {
    const ends =
      'source' in end
        ? { ...end, destination: textOf(fields, 'other'), destinationKind: textOf(fields, 'kind') }
        : { ...end, source: textOf(fields, 'other') };
    await ask('amqp-binding-add', {
      tenant,
      ...ends,
      routingKey: textOf(fields, 'key'),
      arguments: tableOf(fields, 'arguments'),
    });
    list.again();
    return '';
  };
  const unbind = ({ source, destination, destinationKind, propertiesKey }: AmqpBinding): JSX.Element => {
    const onDo = async (): Promise<string> => {
      await ask('amqp-binding-remove', { tenant, source, destination, destinationKind, propertiesKey });
      list.again();
      return '';
    };
    return <AskFirst isForAdmins isDanger action={t.bindings.remove} about={t.bindings.removeAbout} onDo={onDo} />;
  };
  const add = (
    <AskFirst isForAdmins action={t.bindings.add} about={t.bindings.addAbout} onDo={onAdd}>
      {'source' in end && <Choice name="kind" label={t.bindings.kind} options={Object.entries(t.bindings.kinds)} />}
      <Field name="other" label={'source' in end ? t.bindings.destination : t.bindings.source} required maxLength={255} />
      <Field name="key" label={t.amqp.routingKey} maxLength={255} />
      <TableField name="arguments" label={t.amqp.arguments} />
    </AskFirst>
  );
  return (
    <Box title={title} side={add}>
      <List
        list={list}
        caption={title}
        empty={t.bindings.none}
        keyOf={(row) => JSON.stringify([row.source, row.destinationKind, row.destination, row.propertiesKey])}
        columns={[
          'source' in end ? DESTINATION : SOURCE,
          { name: t.amqp.routingKey, cell: ({ routingKey }) => <ForeignText of={routingKey} /> },
          { name: t.amqp.arguments, isWide: true, cell: (row) => <TableText of={row.arguments} /> },
          ...(isAdmin() ? [{ name: t.words.actions, isActions: true, cell: unbind }] : []),
        ]}
      />
    </Box>
  );
}

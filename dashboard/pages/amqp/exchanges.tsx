import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { AmqpExchange } from '../../../src/admin/questions/amqp-routing.js';
import { ask } from '../../api/ask.js';
import { useAnswer } from '../../api/use-answer.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Badge } from '../../parts/badge.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Choice, Field, FilterField, Form, type Outcome, Tick, textOf } from '../../parts/form.js';
import { type ChartPlan, History } from '../../parts/history.js';
import { List, useList } from '../../parts/list.js';
import { ProblemNotice } from '../../parts/notice.js';
import { count, rate } from '../../parts/numbers.js';
import { Box, Page } from '../../parts/page.js';
import { Stats } from '../../parts/stats.js';
import type { Column } from '../../parts/table.js';
import { isOfAll, ownTenant } from '../../shell/operator.js';
import { goTo, linkTo, type PlaceProps, replaceQuery } from '../../shell/route.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { patternOf } from '../clients/query-filter.js';
import { TenantField } from '../streams/streams.js';
import { AGAIN_MS, ExchangeLink, Features, outcomeOf, PolicyLink, Publish, TableField, TableText, tableOf } from './amqp-parts.js';
import { Bindings } from './bindings.js';

const TYPES = ['direct', 'topic', 'fanout', 'headers', 'x-consistent-hash', 'x-delayed-message'];

const CHARTS: readonly ChartPlan[] = [
  {
    title: t.amqp.rates,
    format: rate,
    lines: [
      { series: 'incoming', name: t.exchanges.incoming },
      { series: 'unroutable', name: t.exchanges.unroutable, colour: 'bad' },
    ],
  },
];

const COLUMNS: readonly Column<AmqpExchange>[] = [
  {
    name: t.words.name,
    cell: (row) => (
      <>
        <ExchangeLink tenant={row.tenant} name={row.name} showsTenant /> <Features of={row} />
      </>
    ),
  },
  { name: t.words.type, cell: ({ type }) => type },
  { name: t.exchanges.incoming, isNumber: true, cell: ({ rates }) => rate(rates?.incoming) },
  { name: t.exchanges.unroutable, isNumber: true, cell: ({ rates }) => rate(rates?.unroutable) },
  { name: t.amqp.policy, isExtra: true, cell: ({ policy }) => policy !== null && <PolicyLink name={policy} /> },
  { name: t.amqp.arguments, isWide: true, cell: (row) => <TableText of={row.arguments} /> },
];

export function ExchangesPage({ query }: PlaceProps): JSX.Element {
  const match = query.get('match') ?? '';
  const list = useList('amqp-exchange-list', { tenant: useTenant(), match: patternOf(match) }, AGAIN_MS);
  const onCreate = async (fields: FormData): Promise<Outcome> => {
    const answer = await ask('amqp-exchange-declare', {
      name: textOf(fields, 'name'),
      tenant: textOf(fields, 'tenant') || ownTenant(),
      type: textOf(fields, 'type'),
      isInternal: fields.has('internal'),
      arguments: tableOf(fields, 'arguments'),
    });
    list.again();
    return outcomeOf(answer);
  };
  const create = (
    <AskFirst isForAdmins isMain action={t.exchanges.create} submit={t.words.create} about={t.exchanges.createAbout} onDo={onCreate}>
      <Field name="name" label={t.words.name} required maxLength={255} />
      {isOfAll() && <TenantField />}
      <Choice name="type" label={t.words.type} options={TYPES.map((type) => [type, type])} />
      <Tick name="internal" label={t.amqp.internal} />
      <TableField name="arguments" label={t.amqp.arguments} />
    </AskFirst>
  );
  return (
    <Page title={t.exchanges.title} about={t.exchanges.about} actions={create}>
      <List
        list={list}
        caption={t.exchanges.title}
        filters={<FilterField label={t.words.filterByName} value={match} onFilter={(text) => replaceQuery({ match: text })} />}
        empty={t.words.noMatch}
        keyOf={({ tenant, name }) => JSON.stringify([tenant, name])}
        columns={COLUMNS}
      />
    </Page>
  );
}

export function ExchangePage({ rest }: PlaceProps): JSX.Element {
  const [tenant, given = ''] = rest;
  const name = given === 'amq.default' ? '' : given;
  const { value: exchange, problem } = useAnswer('amqp-exchange-show', { name, tenant }, { everyMs: AGAIN_MS });
  const parent = { title: t.exchanges.title, link: linkTo(['exchanges']) };
  const history = exchange && <History kind="exchange" tenant={exchange.tenant} name={name} charts={CHARTS} />;
  if (name === '')
    return (
      <Page title={t.exchanges.unnamed} parent={parent} about={t.exchanges.unnamedAbout} actions={<Publish tenant={tenant} exchange="" />}>
        <ProblemNotice problem={problem} />
        {exchange !== null && <Figures of={exchange} />}
        <Route key={tenant} tenant={tenant} exchange="" hasHeaders={false} />
        {history}
      </Page>
    );
  const onDelete = async (): Promise<string> => {
    await ask('amqp-exchange-delete', { name, tenant });
    goTo(parent.link);
    return '';
  };
  const actions = exchange && (
    <>
      {!exchange.isInternal && <Publish tenant={tenant} exchange={name} />}
      {!name.startsWith('amq.') && (
        <AskFirst isForAdmins isDanger action={t.words.delete} about={t.exchanges.deleteAbout} onDo={onDelete}>
          <Dependents tenant={tenant} name={name} />
        </AskFirst>
      )}
    </>
  );
  const badges = exchange && (
    <>
      <Badge>{exchange.type}</Badge> <Features of={exchange} />
    </>
  );
  const about = exchange && Object.keys(exchange.arguments).length > 0 && <TableText of={exchange.arguments} />;
  return (
    <Page title={name} parent={parent} badges={badges} about={about} actions={actions}>
      <ProblemNotice problem={problem} />
      {exchange !== null && (
        <>
          <Figures of={exchange} />
          <Bindings title={t.bindings.title} tenant={tenant} end={{ source: name }} />
          <Route key={name} tenant={tenant} exchange={name} hasHeaders={exchange.type === 'headers'} />
          <Bindings title={t.bindings.incoming} tenant={tenant} end={{ destination: name, destinationKind: 'exchange' }} />
          {history}
        </>
      )}
    </Page>
  );
}

/** It is only rendered, and so only asks, while its dialog is open. */
function Dependents({ tenant, name }: { readonly tenant: string; readonly name: string }): JSX.Element {
  const { value, problem } = useAnswer('amqp-exchange-dependents', { name, tenant });
  const { queues = [], exchanges = [], total = 0 } = value ?? {};
  const more = total - queues.length - exchanges.length;
  const notice = (text: string, names: readonly string[]): JSX.Element | false =>
    names.length > 0 && (
      <p class="notice warning">
        {text} <ForeignText of={names.join(', ')} lengthMax={1000} />
      </p>
    );
  return (
    <>
      <ProblemNotice problem={problem} />
      {notice(t.exchanges.losesDeadLetters, queues)}
      {notice(t.exchanges.losesUnroutable, exchanges)}
      {more > 0 && <p>{t.streams.more(more)}</p>}
    </>
  );
}

function Figures({ of: { totals, rates } }: { readonly of: AmqpExchange }): JSX.Element {
  return (
    <Stats
      stats={[
        { label: t.exchanges.incoming, value: rate(rates?.incoming), about: totals && t.exchanges.inAll(count(totals.incoming)) },
        {
          label: t.exchanges.unroutable,
          value: rate(rates?.unroutable),
          about: totals && t.exchanges.inAll(count(totals.unroutable)),
          tone: (rates?.unroutable ?? 0) > 0 ? 'warning' : 'plain',
        },
      ]}
    />
  );
}

interface RouteProps {
  readonly tenant: string;
  readonly exchange: string;
  readonly hasHeaders: boolean;
}

/** Shows where a message would go. Nothing is published. */
function Route({ tenant, exchange, hasHeaders }: RouteProps): JSX.Element {
  const [sentences, setSentences] = useState<readonly string[]>([]);
  const onSubmit = async (fields: FormData): Promise<string> => {
    const request = { tenant, exchange, routingKey: textOf(fields, 'key'), headers: tableOf(fields, 'headers') };
    setSentences((await ask('amqp-explain', request)).sentences);
    return '';
  };
  return (
    <Box title={t.exchanges.route}>
      <Form isInline={!hasHeaders} submit={t.exchanges.explain} onSubmit={onSubmit} onEdit={() => setSentences([])}>
        {hasHeaders ? <TableField name="headers" label={t.amqp.headers} /> : <Field name="key" label={t.amqp.routingKey} maxLength={255} />}
      </Form>
      <div class="verdict" role="status">
        {sentences.map((sentence) => (
          <p key={sentence}>
            <ForeignText of={sentence} lengthMax={2000} />
          </p>
        ))}
      </div>
    </Box>
  );
}

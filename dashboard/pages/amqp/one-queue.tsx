import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { AmqpQueue } from '../../../src/admin/questions/amqp-queues.js';
import { ask } from '../../api/ask.js';
import { useAnswer } from '../../api/use-answer.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Badge } from '../../parts/badge.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { type ChartPlan, History } from '../../parts/history.js';
import { List, useList } from '../../parts/list.js';
import { nodeColumn } from '../../parts/node-column.js';
import { ProblemNotice } from '../../parts/notice.js';
import { count, rate, size } from '../../parts/numbers.js';
import { Box, Facts, Page } from '../../parts/page.js';
import { Stats } from '../../parts/stats.js';
import { Tabs, tabOf } from '../../parts/tabs.js';
import { goTo, linkTo, type PlaceProps } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { ClientLink } from '../clients/client-link.js';
import { STREAM_CHARTS, StreamLosses } from '../streams/one-stream.js';
import { AGAIN_MS, Features, PolicyLink, Publish, TableText } from './amqp-parts.js';
import { Bindings } from './bindings.js';
import { MoveMessages } from './move-messages.js';
import { Messages } from './queue-messages.js';

const CHARTS: readonly ChartPlan[] = [
  {
    title: t.queues.queued,
    format: count,
    lines: [
      { series: 'ready', name: t.queues.ready },
      { series: 'unacknowledged', name: t.queues.unacknowledged },
    ],
  },
  {
    title: t.amqp.rates,
    format: rate,
    lines: [
      { series: 'published', name: t.queues.incoming },
      { series: 'delivered', name: t.queues.delivered },
      { series: 'acknowledged', name: t.queues.acknowledged },
    ],
  },
  { title: t.queues.consumers, format: count, lines: [{ series: 'consumers', name: t.queues.consumers }] },
];

interface QueueProps {
  readonly of: AmqpQueue;
}

export function QueuePage({ rest, query }: PlaceProps): JSX.Element {
  const [tenant, name = ''] = rest;
  const tab = tabOf(query, ['consumers', 'bindings', 'messages', 'history', 'settings']);
  const { value: queue, problem, again } = useAnswer('amqp-queue-show', { name, tenant }, { everyMs: AGAIN_MS });
  // The messages on display are outdated after a move or a purge.
  const [removals, setRemovals] = useState(0);
  const onRemoved = (): void => {
    setRemovals((before) => before + 1);
    again();
  };
  const onPurge = async (): Promise<string> => {
    const { text } = await ask('amqp-queue-purge', { name, tenant });
    onRemoved();
    return text;
  };
  const onDelete = async (): Promise<string> => {
    await ask('amqp-queue-delete', { name, tenant });
    goTo(linkTo(['queues']));
    return '';
  };
  const actions = queue && (
    <>
      <Publish tenant={tenant} exchange="" routingKey={name} onDone={again} />
      {queue.type !== 'stream' && <MoveMessages of={queue} onMoved={onRemoved} />}
      {queue.type !== 'stream' && (
        <AskFirst isDanger action={t.queues.purge} about={t.queues.purgeAbout(count(queue.ready))} onDo={onPurge} />
      )}
      <AskFirst isForAdmins isDanger action={t.words.delete} about={t.queues.deleteAbout(count(queue.ready))} onDo={onDelete}>
        {queue.stream !== undefined && <StreamLosses tenant={queue.tenant} name={queue.stream} />}
      </AskFirst>
    </>
  );
  const badges = queue && (
    <>
      <Badge>{queue.type}</Badge> <Features of={queue} />
    </>
  );
  const tabs = [
    { name: 'consumers', title: t.queues.consumers, count: queue?.consumers },
    { name: 'bindings', title: t.bindings.title },
    { name: 'messages', title: t.queues.messages },
    { name: 'history', title: t.charts.history },
    { name: 'settings', title: t.queues.settings },
  ];
  return (
    <Page title={name} parent={{ title: t.queues.title, link: linkTo(['queues']) }} badges={badges} actions={actions}>
      <ProblemNotice problem={problem} />
      {queue !== null && (
        <>
          {queue.ready === null && <p class="notice warning">{t.queues.noLeader}</p>}
          {(queue.waitingDeadLetters ?? 0) > 0 && (
            <p class="notice warning">{t.queues.waitingDeadLetters(count(queue.waitingDeadLetters))}</p>
          )}
          <Figures of={queue} />
          <Tabs label={t.amqp.sections} current={tab} tabs={tabs} />
          {tab === 'consumers' && <Consumers of={queue} />}
          {tab === 'bindings' && (
            <Bindings title={t.bindings.title} tenant={tenant} end={{ destination: name, destinationKind: 'queue' }} />
          )}
          {tab === 'messages' && <Messages key={removals} of={queue} onMoved={again} />}
          {tab === 'history' &&
            (queue.type === 'stream' ? (
              <History kind="stream" tenant={queue.tenant} name={name} charts={STREAM_CHARTS} />
            ) : (
              <History kind="queue" tenant={queue.tenant} name={name} charts={CHARTS} />
            ))}
          {tab === 'settings' && <Settings of={queue} />}
        </>
      )}
    </Page>
  );
}

function Figures({ of: { type, ready, readyBytes, unacknowledged, consumers, rates } }: QueueProps): JSX.Element {
  const isIdle = type !== 'stream' && consumers === 0 && (ready ?? 0) > 0;
  return (
    <Stats
      stats={[
        {
          label: t.queues.ready,
          value: count(ready),
          about: isIdle ? t.queues.noConsumer : size(readyBytes),
          tone: isIdle ? 'warning' : 'plain',
        },
        { label: t.queues.unacknowledged, value: count(unacknowledged) },
        { label: t.queues.incoming, value: rate(rates?.published) },
        { label: t.queues.delivered, value: rate(rates?.delivered) },
        { label: t.queues.acknowledged, value: rate(rates?.acknowledged) },
      ]}
    />
  );
}

function Consumers({ of: { tenant, name } }: QueueProps): JSX.Element {
  const list = useList('amqp-consumer-list', { tenant, queue: name }, AGAIN_MS);
  return (
    <List
      list={list}
      caption={t.queues.consumers}
      empty={t.queues.noConsumers}
      keyOf={({ connection, channel, tag }) => JSON.stringify([connection, channel, tag])}
      columns={[
        { name: t.words.client, cell: (row) => <ClientLink of={{ ...row, protocol: 'amqp' }} /> },
        { name: t.queues.tag, isWide: true, cell: ({ tag }) => <ForeignText of={tag} /> },
        { name: t.words.user, cell: ({ user }) => <ForeignText of={user} /> },
        { name: t.words.address, isExtra: true, cell: ({ peerHost, peerPort }) => `${peerHost}:${peerPort}` },
        { name: t.queues.prefetch, isNumber: true, cell: ({ prefetch }) => (prefetch === 0 ? t.words.noLimit : count(prefetch)) },
        { name: t.queues.unacknowledged, isNumber: true, cell: ({ unacknowledged }) => count(unacknowledged) },
        ...nodeColumn(list.value?.items, ({ node }) => node),
      ]}
    />
  );
}

function Settings({ of: queue }: QueueProps): JSX.Element {
  const policy = (name: string | null): JSX.Element | string => (name === null ? '–' : <PolicyLink name={name} />);
  return (
    <Box title={t.queues.settings}>
      <Facts
        facts={[
          [t.amqp.vhost, <ForeignText key="vhost" of={queue.vhost} />],
          [t.amqp.arguments, <TableText key="arguments" of={queue.arguments} />],
          [t.amqp.policy, policy(queue.policy)],
          [t.queues.operatorPolicy, policy(queue.operatorPolicy)],
          [t.queues.effectivePolicy, <TableText key="policies" of={queue.effectivePolicy} />],
        ]}
      />
    </Box>
  );
}

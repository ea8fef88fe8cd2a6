import type { JSX } from 'preact';
import type { RetainedRow } from '../../../src/admin/questions/mqtt-retained.js';
import { ask } from '../../api/ask.js';
import { AskFirst } from '../../parts/ask-first.js';
import { ProtocolBadge } from '../../parts/badge.js';
import { Empty } from '../../parts/empty.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Opened, openedOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { count, duration, moment, size } from '../../parts/numbers.js';
import { Box } from '../../parts/page.js';
import { bytesOf, PayloadDetails } from '../../parts/payload.js';
import { t } from '../../texts/texts.js';
import { ClientLink } from '../clients/client-link.js';
import { QueryFilter } from '../clients/query-filter.js';
import { TopicLink } from './topic-link.js';
import type { TopicsTabProps } from './topic-tree.js';

/* Retained and delayed messages. */

const AGAIN_MS = 5000;

export function RetainedMessages({ tenant, query }: TopicsTabProps): JSX.Element {
  const filter = query.get('filter') ?? '';
  const list = useList('mqtt-retained-list', { tenant, filter }, AGAIN_MS);
  const words = t.topics;
  const empty = <Empty title={words.noRetained} about={words.noRetainedAbout} />;
  return (
    <List
      list={list}
      caption={words.retained}
      filters={<QueryFilter query={query} name="filter" label={words.filter} />}
      empty={filter === '' ? empty : t.words.noMatch}
      keyOf={({ topic }) => topic}
      columns={[
        { name: words.topic, cell: ({ topic }) => <TopicLink tenant={tenant} topic={topic} /> },
        { name: t.client.qos, isNumber: true, isExtra: true, cell: ({ qos }) => qos },
        { name: t.words.size, isNumber: true, cell: ({ bytes }) => size(bytes) },
        { name: words.received, isNumber: true, cell: ({ receivedAtMs }) => moment(receivedAtMs) },
        { name: words.expires, isNumber: true, cell: ({ expiresAtMs }) => (expiresAtMs === null ? t.parts.never : moment(expiresAtMs)) },
        {
          name: t.words.actions,
          isActions: true,
          cell: (row) => <DeleteRetained of={row} onDone={list.again} />,
        },
      ]}
    />
  );
}

export interface DeleteRetainedProps {
  readonly of: RetainedRow;
  readonly onDone: () => void;
}

export function DeleteRetained({ of: { tenant, topic, receivedAtMs }, onDone }: DeleteRetainedProps): JSX.Element {
  const onDelete = async (fields: FormData): Promise<string> => {
    await ask('mqtt-retained-delete', { topic, tenant, receivedAtMs: openedOf(fields) });
    onDone();
    return '';
  };
  return (
    <AskFirst action={t.words.delete} about={t.topic.deleteRetainedAbout} isDanger onDo={onDelete}>
      <Opened value={receivedAtMs} />
    </AskFirst>
  );
}

export function DelayedMessages(props: TopicsTabProps): JSX.Element {
  return (
    <>
      <DelayedCounts tenant={props.tenant} />
      <DelayedOfMqtt {...props} />
    </>
  );
}

/** It is left out while the list of single MQTT messages says everything. */
function DelayedCounts({ tenant }: { readonly tenant: string }): JSX.Element | null {
  const list = useList('topic-delayed-list', { tenant }, AGAIN_MS);
  const { value, problem } = list;
  const words = t.topics;
  const isCut = value !== null && 'isCut' in value && value.isCut === true;
  const hasOthers = value !== null && value.items.filter(({ protocol }) => protocol === 'mqtt').length !== value.total;
  if (!hasOthers && !isCut && problem === null) return null;
  return (
    <Box title={words.allDelayed}>
      {isCut && <p class="notice warning">{words.delayedCut}</p>}
      <List
        list={list}
        caption={words.allDelayed}
        keyOf={({ protocol, destination }) => `${protocol} ${destination}`}
        columns={[
          { name: words.destination, cell: ({ destination }) => <ForeignText of={destination} lengthMax={80} /> },
          { name: t.words.protocol, cell: ({ protocol }) => <ProtocolBadge protocol={protocol} /> },
          {
            name: words.waiting,
            isNumber: true,
            cell: ({ messages, isLowerBound }) => (isLowerBound ? t.consumers.atLeast(count(messages)) : count(messages)),
          },
          { name: words.firstDue, isNumber: true, cell: ({ dueAtMs }) => words.dueIn(duration(Math.max(0, dueAtMs - Date.now()))) },
        ]}
      />
    </Box>
  );
}

function DelayedOfMqtt({ tenant, query }: TopicsTabProps): JSX.Element {
  const filter = query.get('filter') ?? '';
  const list = useList('mqtt-delayed-list', { tenant, filter }, AGAIN_MS);
  const words = t.topics;
  const empty = <Empty title={words.noDelayed} about={words.noDelayedAbout} examples={['mqtt-publish']} topic="$delayed/60/alerts" />;
  const onCancel = async (id: string): Promise<string> => {
    await ask('mqtt-delayed-cancel', { id });
    list.again();
    return '';
  };
  return (
    <List
      list={list}
      caption={words.delayed}
      filters={<QueryFilter query={query} name="filter" label={words.filter} />}
      empty={filter === '' ? empty : t.words.noMatch}
      keyOf={({ id }) => id}
      columns={[
        { name: words.topic, cell: ({ topic }) => <TopicLink tenant={tenant} topic={topic} /> },
        {
          name: t.topic.payload,
          isWide: true,
          cell: ({ payload, bytes }) =>
            payload !== undefined && <PayloadDetails payload={payload} bytes={bytes} isCut={bytesOf(payload).length < bytes} />,
        },
        { name: words.publisher, cell: ({ publisher }) => publisher !== '' && <ClientLink of={{ tenant, clientId: publisher }} /> },
        { name: t.client.qos, isNumber: true, isExtra: true, cell: ({ qos }) => qos },
        { name: t.words.size, isNumber: true, cell: ({ bytes }) => size(bytes) },
        { name: words.received, isNumber: true, isExtra: true, cell: ({ receivedAtMs }) => moment(receivedAtMs) },
        { name: words.due, isNumber: true, cell: ({ dueAtMs }) => words.dueIn(duration(dueAtMs - Date.now())) },
        {
          name: t.words.actions,
          isActions: true,
          cell: ({ id }) => <AskFirst action={words.cancel} about={words.cancelAbout} isDanger onDo={() => onCancel(id)} />,
        },
      ]}
    />
  );
}

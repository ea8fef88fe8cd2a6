import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { AmqpMessage } from '../../../src/admin/questions/amqp-queues.js';
import { ask } from '../../api/ask.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Field, Form, textOf } from '../../parts/form.js';
import { count, moment } from '../../parts/numbers.js';
import { Box } from '../../parts/page.js';
import { PayloadDetails } from '../../parts/payload.js';
import { Table } from '../../parts/table.js';
import { mayChange } from '../../shell/operator.js';
import { t } from '../../texts/texts.js';
import { StreamLink } from '../streams/stream-link.js';
import { ExchangeLink, QueueLink, TableText } from './amqp-parts.js';
import { type Death, splitDeaths } from './deaths.js';
import { type MoveMessagesProps, ReturnDeadLetters } from './move-messages.js';

const PAYLOAD_BYTES_MAX = 65_536;

export function Messages({ of: queue, onMoved }: MoveMessagesProps): JSX.Element {
  const { tenant, name, type } = queue;
  const [outcome, setOutcome] = useState('');
  const [messages, setMessages] = useState<readonly AmqpMessage[] | null>(null);
  if (type === 'stream')
    return (
      <p>
        {t.queues.types.stream} <StreamLink tenant={tenant} name={name} />
      </p>
    );
  if (!mayChange()) return <p class="quiet">{t.queues.getForOperators}</p>;
  const onSubmit = async (fields: FormData): Promise<string> => {
    const request = { tenant, count: Number(textOf(fields, 'count')), payloadBytesMax: PAYLOAD_BYTES_MAX };
    setOutcome('');
    setMessages((await ask('amqp-take', { name, ...request })).messages);
    return '';
  };
  const payloadOf = ({ payload, encoding, bytes }: AmqpMessage): JSX.Element => (
    <PayloadDetails payload={encoding === 'text' ? payload : { base64: payload }} bytes={bytes} isCut={bytes > PAYLOAD_BYTES_MAX} />
  );
  const rows = (messages ?? []).map((message, place) => ({ ...message, ...splitDeaths(message.properties), place }));
  const hasDeaths = rows.some(({ deaths }) => deaths.length > 0);
  const deathsOf = ({ deaths }: (typeof rows)[number]): JSX.Element | false => deaths.length > 0 && <Deaths of={deaths} tenant={tenant} />;
  const onReturned = (text: string): void => {
    setOutcome(text);
    setMessages(null);
  };
  return (
    <Box title={t.queues.messages} side={hasDeaths && <ReturnDeadLetters of={queue} onMoved={onMoved} onDone={onReturned} />}>
      <p class="quiet">{t.queues.getAbout}</p>
      <Form isInline submit={t.queues.get} onSubmit={onSubmit}>
        <Field name="count" type="number" label={t.queues.count} min={1} max={100} defaultValue={10} required />
      </Form>
      <p role="status">{outcome !== '' && <ForeignText of={outcome} lengthMax={1000} />}</p>
      {messages !== null && (
        <Table
          caption={t.queues.messages}
          rows={rows}
          keyOf={({ place }) => String(place)}
          empty={t.queues.empty}
          columns={[
            { name: t.amqp.routingKey, cell: ({ routingKey }) => <ForeignText of={routingKey} /> },
            { name: t.exchanges.one, cell: ({ exchange }) => <ExchangeLink tenant={tenant} name={exchange} /> },
            ...(hasDeaths ? [{ name: t.deaths.title, isWide: true, cell: deathsOf }] : []),
            { name: t.queues.properties, isWide: true, cell: ({ properties }) => <TableText of={properties} /> },
            { name: t.amqp.payload, isWide: true, cell: payloadOf },
          ]}
        />
      )}
    </Box>
  );
}

function Deaths({ of: deaths, tenant }: { readonly of: readonly Death[]; readonly tenant: string }): JSX.Element {
  return (
    <div class="lines">
      {deaths.map((death) => (
        <div key={`${death.reason} ${death.queue}`}>
          <strong>{t.deaths.reasons[death.reason]}</strong> {t.deaths.inQueue} <QueueLink tenant={tenant} name={death.queue} />
          <p class="quiet">
            {death.count === 1 ? moment(death.time * 1000) : t.deaths.repeated(count(death.count), moment(death.time * 1000))}
          </p>
          <p class="quiet">
            {t.deaths.sentTo} <ExchangeLink tenant={tenant} name={death.exchange} /> {t.deaths.withKey}{' '}
            <ForeignText of={death['routing-keys'].join(', ')} />
          </p>
          {death['original-expiration'] !== undefined && (
            <p class="quiet">
              <ForeignText of={t.deaths.expiration(death['original-expiration'])} />
            </p>
          )}
        </div>
      ))}
    </div>
  );
}

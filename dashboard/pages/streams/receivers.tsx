import type { ComponentChildren, JSX } from 'preact';
import type { MessageExplanation } from '../../../src/admin/questions/message-explain.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Choice } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { count } from '../../parts/numbers.js';
import { Box, State, type Tone } from '../../parts/page.js';
import { linkTo, replaceQuery } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { ClientLink } from '../clients/client-link.js';

/** An answer takes seconds if a whole fleet has subscribed. */
const AGAIN_MS = 30_000;
type MessageState = MessageExplanation['items'][number]['state'];

const TONES: Readonly<Record<MessageState, Tone>> = {
  dropped: 'bad',
  withheld: 'bad',
  waiting: 'warning',
  sent: 'warning',
  unknown: 'plain',
  acknowledged: 'good',
};

interface StreamName {
  readonly tenant: string;
  readonly name: string;
}

export interface ReceiversLinkProps extends StreamName {
  readonly place: { readonly partition: number; readonly offset: number };
  readonly children: ComponentChildren;
}

export function ReceiversLink({ tenant, name, place: { partition, offset }, children }: ReceiversLinkProps): JSX.Element {
  return <a href={linkTo(['streams', tenant, name], { receivers: `${partition}/${offset}` })}>{children}</a>;
}

/** The MQTT sessions that have acknowledged the record which the address names, and those that still wait for it. */
export function Receivers({ tenant, name, query }: StreamName & { readonly query: URLSearchParams }): JSX.Element {
  const state = query.get('state') ?? '';
  const [partition, offset] = (query.get('receivers') ?? '').split('/').map(Number);
  const list = useList('message-explain', { tenant, stream: name, partition, offset, state: state || undefined }, AGAIN_MS);
  const { counts, note } = (list.value ?? {}) as Partial<MessageExplanation>; // A list keeps the whole response.
  const { states } = t.receivers;
  const options = Object.entries(states).map(([word, text]) => [word, `${text} (${count(counts?.[word as MessageState])})`] as const);
  return (
    <Box title={t.receivers.title(partition, offset)}>
      <List
        list={list}
        caption={t.publish.receivers}
        filters={
          <Choice
            name="state"
            label={t.publish.outcome}
            value={state}
            options={[['', t.sessions.all], ...options]}
            onChange={(chosen) => replaceQuery({ state: chosen })}
          />
        }
        empty={note || t.receivers.none}
        keyOf={({ clientId }) => clientId}
        columns={[
          { name: t.words.client, cell: ({ clientId }) => <ClientLink of={{ tenant, clientId, protocol: 'mqtt' }} /> },
          { name: t.words.state, cell: ({ isConnected }) => t.sessions.states[isConnected ? 'connected' : 'away'] },
          { name: t.publish.outcome, cell: (row) => <State tone={TONES[row.state]}>{states[row.state]}</State> },
          { name: t.publish.why, isWide: true, cell: ({ why }) => why && <ForeignText of={why} lengthMax={1000} /> },
        ]}
      />
    </Box>
  );
}

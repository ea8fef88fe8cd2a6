import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { FollowAnswer } from '../../../src/admin/questions/mqtt-follow.js';
import { ask } from '../../api/ask.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Choice, Form, TextArea, Tick, textOf } from '../../parts/form.js';
import { count, duration } from '../../parts/numbers.js';
import { Box, Facts, Silent, State, type Tone } from '../../parts/page.js';
import { Table } from '../../parts/table.js';
import { mayChange } from '../../shell/operator.js';
import { t } from '../../texts/texts.js';
import { GroupLink } from '../clients/client-backlog.js';
import { ClientLink } from '../clients/client-link.js';
import { ReceiversLink } from '../streams/receivers.js';

const TONES: Readonly<Record<FollowAnswer['receivers'][number]['outcome'], Tone>> = {
  delivered: 'good',
  acknowledged: 'good',
  queued: 'warning',
  away: 'warning',
  dropped: 'bad',
  refused: 'bad',
  'other-member': 'plain',
};

export interface PublishProps {
  readonly tenant: string;
  readonly topic: string;
  readonly onPublished: () => void;
}

/** Publishes a message, and follows it to its stream, its subscribers and the consumer groups of that stream. */
export function Publish({ tenant, topic, onPublished }: PublishProps): JSX.Element | null {
  const [followed, setFollowed] = useState<FollowAnswer | null>(null);
  if (!mayChange()) return null;
  const onSubmit = async (fields: FormData): Promise<string> => {
    const message = { tenant, topic, payload: textOf(fields, 'payload'), qos: Number(textOf(fields, 'qos')), retain: fields.has('retain') };
    setFollowed(null);
    setFollowed(await ask('follow', message));
    onPublished();
    return '';
  };
  return (
    <Box title={t.publish.title}>
      <Form submit={t.publish.submit} onSubmit={onSubmit} onEdit={() => setFollowed(null)}>
        <TextArea name="payload" label={t.topic.payload} />
        <Choice name="qos" label={t.client.qos} value="1" options={['0', '1', '2'].map((qos) => [qos, qos])} />
        <Tick name="retain" label={t.publish.retain} />
      </Form>
      <div role="status">{followed !== null && <Way tenant={tenant} of={followed} />}</div>
    </Box>
  );
}

function Way({ tenant, of }: { readonly tenant: string; readonly of: FollowAnswer }): JSX.Element {
  const { stream, storedMs, receivers, more, groups, moreGroups } = of;
  const readers = (
    <>
      {groups.map(({ group, members, lag }) => (
        <div key={group}>
          <GroupLink tenant={tenant} group={group} /> <span class="quiet">{t.publish.groupState(members, count(lag))}</span>
        </div>
      ))}
      {moreGroups > 0 && t.publish.moreGroups(count(moreGroups))}
    </>
  );
  return (
    <div class="way">
      <Facts
        facts={[
          [
            t.publish.stored,
            stream === null ? (
              t.publish.notStored
            ) : (
              <ReceiversLink key="place" tenant={tenant} name={stream.name} place={stream}>
                {t.publish.place(stream.name, stream.partition, count(stream.offset), duration(storedMs))}
              </ReceiversLink>
            ),
          ],
          ...(groups.length === 0 ? [] : [[t.publish.groups, readers] as const]),
        ]}
      />
      <Silent of={of} />
      <Table
        caption={t.publish.receivers}
        rows={receivers}
        empty={t.publish.nobody}
        keyOf={({ clientId, outcome }) => `${outcome} ${clientId}`}
        columns={[
          { name: t.words.client, cell: (row) => <ClientLink of={row} /> },
          { name: t.publish.outcome, cell: ({ outcome }) => <State tone={TONES[outcome]}>{t.publish.outcomes[outcome]}</State> },
          { name: t.publish.took, isNumber: true, cell: ({ ms }) => (ms === null ? '' : duration(ms)) },
          { name: t.publish.why, isWide: true, cell: ({ why }) => why && <ForeignText of={why} /> },
        ]}
      />
      {more > 0 && <p class="quiet">{t.publish.more(count(more))}</p>}
    </div>
  );
}

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { RETAINED_LIST, RETAINED_SHOW } from '../../../src/admin/questions/mqtt-retained.js';
import type { SubscriptionRow } from '../../../src/admin/questions/mqtt-subscriptions.js';
import { change, part } from '../../api/ask.js';
import { useAnswer } from '../../api/use-answer.js';
import { AskFirst } from '../../parts/ask-first.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { List, useList } from '../../parts/list.js';
import { moment } from '../../parts/numbers.js';
import { Box, Page } from '../../parts/page.js';
import { PayloadView } from '../../parts/payload.js';
import { linkTo, type PlaceProps } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { LatestMessages } from './latest-messages.js';
import { Publish } from './publish.js';

const AGAIN_MS = 5000;

/** One topic: what comes, who gets it, and what is kept. */
export function TopicPage({ rest }: PlaceProps): JSX.Element {
  const [tenant, topic = ''] = rest;
  const [round, setRound] = useState(0);
  return (
    <Page title={topic} about={t.topic.about}>
      <div class="boxes">
        <Publish tenant={tenant} topic={topic} onPublished={() => setRound(round + 1)} />
        <LatestMessages tenant={tenant} topic={topic} />
        <Subscribers tenant={tenant} topic={topic} />
        <Retained key={round} tenant={tenant} topic={topic} />
      </div>
    </Page>
  );
}

interface TopicProps {
  readonly tenant: string;
  readonly topic: string;
}

/** Who has subscribed to it; a click says whether each gets the messages, and why not. */
function Subscribers({ tenant, topic }: TopicProps): JSX.Element {
  const list = useList<SubscriptionRow>('/mqtt/subscriptions', { topic, tenant }, AGAIN_MS);
  return (
    <Box title={t.topic.subscribers}>
      <List
        list={list}
        caption={t.topic.subscribers}
        empty={t.topic.noSubscribers}
        keyOf={({ clientId, filter }) => `${clientId} ${filter}`}
        columns={[
          { name: t.clients.client, cell: ({ clientId }) => <ForeignText of={clientId} lengthMax={60} /> },
          { name: t.client.filter, cell: ({ filter }) => <ForeignText of={filter} lengthMax={60} /> },
          { name: t.client.qos, isNumber: true, cell: ({ qos }) => qos },
          {
            name: t.topic.getsIt,
            cell: ({ clientId }) => (
              <a href={linkTo(['clients', tenant, clientId], { topic })} aria-label={t.topic.explainFor(clientId)}>
                {t.client.explain}
              </a>
            ),
          },
        ]}
      />
    </Box>
  );
}

function Retained({ tenant, topic }: TopicProps): JSX.Element {
  // Asked as a list first: that there is none is no error.
  const found = useAnswer<typeof RETAINED_LIST>(/[+#]/.test(topic) ? null : '/mqtt/retained', { tenant, filter: topic, limit: 1 });
  const row = found.value?.items[0];
  const { value } = useAnswer<typeof RETAINED_SHOW>(row === undefined ? null : `/mqtt/retained/${part(topic, 'topic')}`, { tenant });
  const onDelete = async (): Promise<string> => {
    const { text } = await change<{ readonly text: string }>('DELETE', `/mqtt/retained/${part(topic, 'topic')}`, { tenant });
    found.again();
    return text;
  };
  const isThere = row !== undefined && value !== null;
  return (
    <Box
      title={t.topic.retained}
      side={isThere && <AskFirst action={t.topic.deleteRetained} about={t.topic.deleteRetainedAbout} isDanger onDo={onDelete} />}
    >
      {isThere ? (
        <>
          <p class="quiet">{t.topic.retainedSince(moment(row.receivedAtMs), row.qos)}</p>
          <PayloadView payload={value.message.payload} bytes={value.message.bytes} />
        </>
      ) : (
        <p class="quiet">{t.topic.noRetained}</p>
      )}
    </Box>
  );
}

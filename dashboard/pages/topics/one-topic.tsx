import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { TopicDetails } from '../../../src/admin/questions/topics.js';
import { useAnswer } from '../../api/use-answer.js';
import { type ChartPlan, History } from '../../parts/history.js';
import { ProblemNotice } from '../../parts/notice.js';
import { moment, rate, sizeRate } from '../../parts/numbers.js';
import { Box, Page, Silent } from '../../parts/page.js';
import { PayloadView } from '../../parts/payload.js';
import { type Stat, Stats } from '../../parts/stats.js';
import { linkTo, type PlaceProps } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { DeleteRetained } from './kept-messages.js';
import { LatestMessages } from './latest-messages.js';
import { Publish } from './publish.js';
import { TopicClients, TopicGroups, TopicSubscribers } from './topic-consumers.js';
import { agoText } from './topic-tree.js';

const AGAIN_MS = 3000;
const CHARTS: readonly ChartPlan[] = [
  { title: t.topics.messages, format: rate, lines: [{ series: 'messagesIn', name: t.client.in }] },
  { title: t.topics.bytes, format: sizeRate, lines: [{ series: 'bytesIn', name: t.client.in }] },
];

/** One MQTT or Kafka topic: its messages, who writes and reads it, and where it is stored. */
export function TopicPage({ rest }: PlaceProps): JSX.Element {
  const [tenant, topic = ''] = rest;
  const [round, setRound] = useState(0);
  const shown = useAnswer('topic-show', { topic, tenant }, { everyMs: AGAIN_MS });
  const details = shown.value;
  return (
    <Page
      title={topic}
      parent={{ title: t.topics.title, link: linkTo(['topics']) }}
      badges={details?.stream === topic && <span class="badge plain kafka">{t.topics.stream}</span>}
    >
      <ProblemNotice problem={shown.problem} />
      <Silent of={details} />
      {details !== null && (
        <>
          <Stats stats={statsOf(details)} />
          <div class="boxes">
            <TopicClients details={details} />
            <TopicGroups details={details} />
          </div>
          <History kind="topic" tenant={tenant} name={topic} charts={CHARTS} />
          <div class="boxes">
            <Publish tenant={tenant} topic={topic} onPublished={() => setRound(round + 1)} />
            <TopicSubscribers details={details} />
          </div>
          <LatestMessages details={details} />
          <Retained key={round} tenant={tenant} topic={topic} />
        </>
      )}
    </Page>
  );
}

function statsOf({ tenant, messagesRate, bytesRate, lastAtMs, stream, storesQos0 }: TopicDetails): Stat[] {
  return [
    { label: t.topics.messages, value: rate(messagesRate) },
    { label: t.topics.bytes, value: sizeRate(bytesRate) },
    { label: t.topics.last, value: agoText(lastAtMs) },
    stream === null
      ? { label: t.topic.storedIn, value: t.topic.notStored }
      : {
          label: t.topic.storedIn,
          value: stream,
          about: storesQos0 ? t.topic.everyQos : t.topic.notQos0,
          link: linkTo(['streams', tenant, stream]),
        },
  ];
}

function Retained({ tenant, topic }: { readonly tenant: string; readonly topic: string }): JSX.Element {
  // The list is asked first, because it has no error for a topic without a retained message.
  const found = useAnswer('mqtt-retained-list', { tenant, filter: topic, limit: 1 }, { everyMs: AGAIN_MS });
  const arrivedAtMs = found.value?.items[0]?.receivedAtMs;
  const shown = useAnswer(arrivedAtMs === undefined ? null : 'mqtt-retained-show', { topic, tenant });
  const message = arrivedAtMs === undefined ? undefined : shown.value?.message;
  useEffect(shown.again, [arrivedAtMs]);
  return (
    <Box title={t.topic.retained} side={message && <DeleteRetained of={message} onDone={found.again} />}>
      {message ? (
        <>
          <p class="quiet">{t.topic.retainedSince(moment(message.receivedAtMs), message.qos)}</p>
          <PayloadView key={message.receivedAtMs} payload={message.payload} bytes={message.bytes} />
        </>
      ) : (
        <p class="quiet">{t.topic.noRetained}</p>
      )}
    </Box>
  );
}

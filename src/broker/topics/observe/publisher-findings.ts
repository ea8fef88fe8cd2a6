import type { ExplainedPublisher, PublisherPause } from './explain-publisher.js';
import type { Findings } from './findings.js';
import { counted, timeText } from './sentences.js';

const PAUSES: Readonly<Record<PublisherPause, string>> = {
  receivers: 'most subscribers read more slowly than it publishes',
  disk: 'the disk has to catch up',
  shard: 'another shard has to catch up',
  rate: 'it sends more than its rate limit (mqtt.limits)',
  answers: 'it sends without waiting for acknowledgements',
};

/** Whether what the client publishes to the topic gets anywhere, in sentences. */
export function publisherFindings(topic: string, facts: ExplainedPublisher): Findings {
  const { mayPublish, rule, forbidden, isReserved, isStorageFull, dropsQos0, isUnheard, pauses, waitsFor, refused } = facts;
  const here = refused.filter((one) => one.topic === topic);
  const elsewhere = refused.find((one) => one.topic !== topic);
  const past = [
    ...here.map(({ count, lastAtMs, sentence, settings }) => {
      const see = settings.length === 0 ? '' : ` See ${settings.join(', ')}.`;
      return `${counted(count, 'message')} from it to "${topic}" ${count === 1 ? 'was' : 'were'} refused, the last at ${timeText(lastAtMs)}: ${sentence}.${see}`;
    }),
    ...(elsewhere === undefined
      ? []
      : [`It also publishes to "${elsewhere.topic}", which was refused at ${timeText(elsewhere.lastAtMs)}: ${elsewhere.sentence}.`]),
  ];
  if (isReserved) return { verdict: 'no', sentences: [`Only the broker publishes to "${topic}".`, ...past] };
  if (!mayPublish) return { verdict: 'no', sentences: [`Access rules refuse its messages: ${rule}.`, ...past] };
  const some = [
    ...(forbidden.length === 0 ? [] : [`Access rules do not allow it ${forbidden.join(' and ')} there.`]),
    ...(isStorageFull ? ['The storage quota of its tenant is used up: messages that would be stored are refused.'] : []),
    ...(dropsQos0 ? ['The server is overloaded: its messages of QoS 0 are dropped.'] : []),
    ...past,
  ];
  const held = pauses.map((pause) => PAUSES[pause]).join('; ');
  const whom = waitsFor === null ? '' : ` The slowest is "${waitsFor}".`;
  const sentences = [
    `It may publish to "${topic}".`,
    ...(held === '' ? [] : [`The broker is slowing it down: ${held}.${whom}`]),
    ...some,
    ...(isUnheard ? ['No MQTT client is subscribed to the topic.'] : []),
  ];
  return { verdict: here.length > 0 || some.length > past.length ? 'partly' : held === '' ? 'yes' : 'later', sentences };
}

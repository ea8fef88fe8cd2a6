import type { JSX } from 'preact';
import type { ClientDetails } from '../../../src/admin/questions/clients.js';
import type { ExplainAnswer } from '../../../src/admin/questions/mqtt-explain.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Field, Form, textOf } from '../../parts/form.js';
import { moment } from '../../parts/numbers.js';
import { Box, State, type Tone } from '../../parts/page.js';
import { Table } from '../../parts/table.js';
import { replaceQuery } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { isPlainTopic } from '../topics/topic-link.js';

const TONES: Readonly<Record<ExplainAnswer['verdict'], Tone>> = { yes: 'good', partly: 'warning', later: 'warning', no: 'bad' };
const EVENTS_MAX = 12;

export interface ExplainProps {
  /** Null until there is an answer for this topic. */
  readonly explained: ExplainAnswer | null;
  /** Empty until the operator enters one. */
  readonly topic: string;
  /** The topics among these are suggested. */
  readonly uses: ClientDetails['uses'];
  /** Its protocol has queues and exchanges instead of topics. */
  readonly hasQueues: boolean;
}

/** Explains why the client does or does not receive the messages of a topic. */
export function Explain({ explained, topic, uses, hasQueues }: ExplainProps): JSX.Element {
  const onSubmit = async (fields: FormData): Promise<string> => {
    replaceQuery({ topic: textOf(fields, 'topic') });
    return '';
  };
  const topics = uses.filter(({ action, name }) => !action.startsWith('use-') && isPlainTopic(name)).map(({ name }) => name);
  const publishing = explained?.publishing ?? null;
  return (
    <Box title={t.client.why}>
      <Form submit={t.client.explain} isInline onSubmit={onSubmit}>
        <Field
          name="topic"
          label={hasQueues ? t.client.queueOrExchange : t.client.topic}
          required
          defaultValue={topic}
          suggestions={[...new Set(topics)]}
        />
      </Form>
      {topic === '' && <p class="quiet">{hasQueues ? t.client.explainQueueAbout : t.client.explainAbout}</p>}
      {explained !== null && (
        <div class="verdict" role="status">
          <Verdict verdict={explained.verdict} text={t.client.verdicts[explained.verdict]} sentences={explained.sentences} />
          {publishing !== null && publishing.verdict !== 'yes' && (
            <Verdict verdict={publishing.verdict} text={t.client.publishing[publishing.verdict]} sentences={publishing.sentences} />
          )}
        </div>
      )}
    </Box>
  );
}

export function RecentEvents({ events }: { readonly events: ExplainAnswer['events'] | null }): JSX.Element {
  return (
    <Box title={t.client.events}>
      <Table
        caption={t.client.events}
        rows={
          events
            ?.map((event, place) => ({ ...event, place }))
            .toReversed()
            .slice(0, EVENTS_MAX) ?? null
        }
        keyOf={({ place }) => String(place)}
        empty={t.client.noEvents}
        columns={[
          { name: t.words.time, cell: ({ atMs }) => moment(atMs) },
          { name: t.client.event, cell: ({ kind }) => kind.replaceAll('-', ' ') },
          { name: t.client.detail, isWide: true, cell: ({ detail }) => <ForeignText of={detail} /> },
        ]}
      />
    </Box>
  );
}

interface VerdictProps {
  readonly verdict: ExplainAnswer['verdict'];
  readonly text: string;
  readonly sentences: readonly string[];
}

function Verdict({ verdict, text, sentences }: VerdictProps): JSX.Element {
  return (
    <>
      <p>
        <State tone={TONES[verdict]}>{text}</State>
      </p>
      <ul>
        {sentences.map((sentence) => (
          <li key={sentence}>
            <ForeignText of={sentence} lengthMax={1000} />
          </li>
        ))}
      </ul>
    </>
  );
}

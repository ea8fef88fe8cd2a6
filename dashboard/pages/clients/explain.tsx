import type { JSX } from 'preact';
import type { ExplainAnswer } from '../../../src/admin/questions/mqtt-explain.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Field, Form, textOf } from '../../parts/form.js';
import { moment } from '../../parts/numbers.js';
import { Box, State, type Tone } from '../../parts/page.js';
import { Table } from '../../parts/table.js';
import { replaceQuery } from '../../shell/route.js';
import { t } from '../../texts/texts.js';

const TONES: Readonly<Record<ExplainAnswer['verdict'], Tone>> = { yes: 'good', partly: 'warning', later: 'warning', no: 'bad' };
const EVENTS_MAX = 12;

export interface ExplainProps {
  /** Null: not known yet. */
  readonly explained: ExplainAnswer | null;
  /** Empty: nobody has asked yet. */
  readonly topic: string;
  /** Of its subscriptions: those without wildcards are offered. */
  readonly filters: readonly string[];
}

/** Why the client does not get messages of a topic, and what it did last. */
export function Explain({ explained, topic, filters }: ExplainProps): JSX.Element {
  const onSubmit = async (fields: FormData): Promise<string> => {
    replaceQuery({ topic: textOf(fields, 'topic') });
    return '';
  };
  return (
    <div class="boxes">
      <Box title={t.client.why}>
        <Form submit={t.client.explain} class="line" onSubmit={onSubmit}>
          <Field
            name="topic"
            label={t.client.topic}
            required
            defaultValue={topic}
            suggestions={filters.filter((filter) => !/[+#]|^\$share/.test(filter))}
          />
        </Form>
        {topic !== '' && explained !== null && (
          <div class="verdict" role="status">
            <Verdict verdict={explained.verdict} text={t.client.verdicts[explained.verdict]} sentences={explained.sentences} />
            {explained.publishing && explained.publishing.verdict !== 'yes' && (
              <Verdict
                verdict={explained.publishing.verdict}
                text={t.client.publishing[explained.publishing.verdict]}
                sentences={explained.publishing.sentences}
              />
            )}
          </div>
        )}
      </Box>
      <Box title={t.client.events}>
        <Table
          caption={t.client.events}
          rows={explained?.events.toReversed().slice(0, EVENTS_MAX) ?? null}
          keyOf={({ atMs, kind, detail }) => `${atMs} ${kind} ${detail}`}
          empty={t.client.noEvents}
          columns={[
            { name: t.client.time, cell: ({ atMs }) => moment(atMs) },
            { name: t.client.event, cell: ({ kind }) => kind.replaceAll('-', ' ') },
            { name: t.client.detail, cell: ({ detail }) => <ForeignText of={detail} /> },
          ]}
        />
      </Box>
    </div>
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

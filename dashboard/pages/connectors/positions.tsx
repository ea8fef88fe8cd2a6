import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { ConnectorDetails } from '../../../src/admin/questions/connector-forms.js';
import { ask } from '../../api/ask.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Field, Form, numberIn, textOf } from '../../parts/form.js';
import { count } from '../../parts/numbers.js';
import { Box } from '../../parts/page.js';
import { Table } from '../../parts/table.js';
import { linkTo } from '../../shell/route.js';
import { t } from '../../texts/texts.js';

/** Shows how far a sink is in each partition, and what it has done with one record. */
export function Positions({ of: { tenant, name, partitions } }: { readonly of: ConnectorDetails }): JSX.Element {
  const [sentences, setSentences] = useState<readonly string[]>([t.connectors.followAbout]);
  const used = partitions.filter(({ end }) => end > 0);
  const streams = [...new Set(used.map(({ stream }) => stream))];
  const onSubmit = async (fields: FormData): Promise<string> => {
    setSentences([]);
    const [partition, offset] = ['partition', 'offset'].map((field) => numberIn(textOf(fields, field)));
    const { sinks } = await ask('sink-explain', { tenant, sink: name, stream: textOf(fields, 'stream'), partition, offset });
    setSentences(sinks.flatMap((sink) => [t.connectors.verdicts[sink.verdict], ...sink.sentences]));
    return '';
  };
  return (
    <>
      <Box title={t.connectors.follow}>
        <Form isInline submit={t.connectors.explain} onSubmit={onSubmit}>
          <Field name="stream" label={t.connectors.stream} required defaultValue={streams.at(0) ?? ''} suggestions={streams} />
          <Field name="partition" label={t.records.partition} type="number" min={0} required />
          <Field name="offset" label={t.connectors.offset} type="number" min={0} required />
        </Form>
        <div class="lines" role="status">
          {sentences.map((sentence) => (
            <ForeignText key={sentence} of={sentence} lengthMax={1000} />
          ))}
        </div>
      </Box>
      <Table
        caption={t.connectors.positions}
        rows={used}
        empty={t.connectors.noPositions}
        keyOf={({ stream, partition }) => `${stream} ${partition}`}
        columns={[
          {
            name: t.records.partition,
            cell: ({ stream, partition }) => <a href={linkTo(['streams', tenant, stream], { partition })}>{`${stream} / ${partition}`}</a>,
          },
          { name: t.connectors.first, isNumber: true, cell: ({ first }) => count(first) },
          { name: t.connectors.next, isNumber: true, cell: ({ next }) => count(next) },
          { name: t.stream.endOffset, isNumber: true, cell: ({ end }) => count(end) },
          { name: t.consumers.lag, isNumber: true, cell: ({ next, end }) => count(Math.max(0, end - next)) },
        ]}
      />
    </>
  );
}

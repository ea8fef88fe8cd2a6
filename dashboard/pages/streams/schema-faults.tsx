import type { JSX } from 'preact';
import { useAnswer } from '../../api/use-answer.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { moment } from '../../parts/numbers.js';
import { Box, Silent } from '../../parts/page.js';
import { PayloadDetails } from '../../parts/payload.js';
import { Table } from '../../parts/table.js';
import { linkTo } from '../../shell/route.js';
import { t } from '../../texts/texts.js';

const AGAIN_MS = 5000;

export interface SchemaFaultsProps {
  readonly tenant: string;
  readonly stream: string;
  readonly subject: string;
  readonly action: string;
}

/** Names the schema of a stream, and shows the last payloads that did not match it. */
export function SchemaFaults({ tenant, stream, subject, action }: SchemaFaultsProps): JSX.Element {
  const { value, problem } = useAnswer('schema-faults', { tenant, stream }, { everyMs: AGAIN_MS });
  const link = (
    <a href={linkTo(['schemas', tenant, subject])}>
      <ForeignText of={t.stream.schema(subject, action)} />
    </a>
  );
  return (
    <Box title={t.stream.invalid} side={link}>
      <Silent of={value} />
      <Table
        caption={t.stream.invalid}
        rows={value?.faults.map((fault, place) => ({ ...fault, place })) ?? (problem && [])}
        empty={problem?.message ?? t.stream.noneInvalid}
        keyOf={({ atMs, place }) => `${atMs} ${place}`}
        columns={[
          { name: t.words.time, cell: ({ atMs }) => moment(atMs) },
          { name: t.publish.why, isWide: true, cell: ({ reason }) => <ForeignText of={reason} lengthMax={1000} /> },
          {
            name: t.topic.payload,
            isWide: true,
            cell: ({ sample, bytes, isCut }) => <PayloadDetails payload={sample} bytes={bytes} isCut={isCut} />,
          },
        ]}
      />
    </Box>
  );
}

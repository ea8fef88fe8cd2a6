import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { TopicDetails } from '../../../src/admin/questions/topics.js';
import { Empty } from '../../parts/empty.js';
import { Tick } from '../../parts/form.js';
import { ProblemNotice } from '../../parts/notice.js';
import { moment } from '../../parts/numbers.js';
import { Box } from '../../parts/page.js';
import { PayloadDetails } from '../../parts/payload.js';
import { Table } from '../../parts/table.js';
import { linkTo } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { useRecords } from '../streams/use-records.js';

const ROWS_MAX = 10;
/** The search for a topic that has long been silent gives up after this many requests. */
const ANSWERS_MAX = 3;

/** The latest messages of a topic from its stream, and new ones as they arrive. */
export function LatestMessages({ details }: { readonly details: TopicDetails }): JSX.Element {
  const { tenant, topic, stream, isStream, keyIsTopic } = details;
  const [isLive, setIsLive] = useState(true);
  const search = { key: !isStream && keyIsTopic ? topic : '', search: isStream || keyIsTopic ? '' : topic };
  const wish = stream === null ? null : { tenant, name: stream, partition: '', from: 'latest', ...search };
  const records = useRecords(wish, isLive, ANSWERS_MAX);
  const rows = records.rows.filter((row) => isStream || row.topic === topic).slice(-ROWS_MAX);
  return (
    <Box title={t.topic.latest} side={<Tick name="live" label={t.topic.live} defaultChecked onChange={setIsLive} />}>
      <ProblemNotice problem={records.problem} />
      <Table
        caption={t.topic.latest}
        rows={records.isBusy && rows.length === 0 && !isLive ? null : rows.toReversed()}
        empty={<Empty title={t.topic.none} examples={[stream === topic ? 'kafka-produce' : 'mqtt-publish']} topic={topic} />}
        keyOf={({ partition, offset }) => `${partition} ${offset}`}
        columns={[
          { name: t.words.time, cell: ({ timestampMs }) => moment(timestampMs) },
          {
            name: t.topic.payload,
            isWide: true,
            cell: ({ payload, bytes, isCut, decodedValue }) =>
              payload !== null && <PayloadDetails payload={payload} bytes={bytes} isCut={isCut} decoded={decodedValue} />,
          },
        ]}
      />
      {stream !== null && <a href={linkTo(['streams', tenant, stream], search)}>{t.topic.all(stream)}</a>}
    </Box>
  );
}

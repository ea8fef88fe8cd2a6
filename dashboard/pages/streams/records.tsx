import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { RecordRow, RecordText } from '../../../src/admin/questions/stream-records.js';
import { Empty } from '../../parts/empty.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Choice, Field, Form, Tick, textOf } from '../../parts/form.js';
import { Step } from '../../parts/list.js';
import { ProblemNotice } from '../../parts/notice.js';
import { count, moment } from '../../parts/numbers.js';
import { Box, Facts, Silent } from '../../parts/page.js';
import { PayloadDetails } from '../../parts/payload.js';
import { Table } from '../../parts/table.js';
import { replaceQuery } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { ReceiversLink } from './receivers.js';
import { type RecordsWish, useRecords } from './use-records.js';

export interface RecordsProps {
  readonly tenant: string;
  readonly name: string;
  readonly partitions: number;
  readonly query: URLSearchParams;
}

const FROM = ['latest', 'earliest', '10m', '1h', '1d'];
const PARTITIONS_MAX = 1000;

/** Finds records by time, offset, key or text, and follows a stream as it grows. */
export function Records({ tenant, name, partitions, query }: RecordsProps): JSX.Element {
  const [isTailing, setIsTailing] = useState(false);
  const of = (field: string): string => query.get(field) ?? '';
  const wish: RecordsWish = {
    tenant,
    name,
    partition: of('partition'),
    from: of('from') || 'latest',
    key: of('key'),
    search: of('search'),
  };
  const records = useRecords(wish, isTailing);
  const onSubmit = async (fields: FormData): Promise<string> => {
    replaceQuery(Object.fromEntries(['search', 'from', 'key', 'partition'].map((field) => [field, textOf(fields, field).trim()])));
    records.again();
    return '';
  };
  const isFiltered = ['search', 'from', 'key', 'partition'].some((field) => of(field) !== '');
  const none = isFiltered ? t.records.none : <Empty title={t.records.empty} examples={['kafka-produce']} topic={name} />;
  const numbers = [...Array(Math.min(partitions, PARTITIONS_MAX)).keys()].map(String);
  return (
    <Box title={t.stream.findRecords} side={<Tick name="tail" label={t.records.tail} onChange={setIsTailing} />}>
      <Form isInline submit={t.records.find} onSubmit={onSubmit}>
        <Field name="search" type="search" label={t.records.search} defaultValue={wish.search} />
        <Field name="from" label={t.records.from} defaultValue={of('from')} placeholder={FROM[0]} suggestions={FROM} />
        <Field name="key" label={t.records.key} defaultValue={wish.key} />
        <Choice
          name="partition"
          label={t.records.partition}
          value={wish.partition}
          options={[['', t.records.allPartitions], ...numbers.map((number) => [number, number] as const)]}
        />
      </Form>
      <ProblemNotice problem={records.problem} />
      <Silent of={records} />
      {records.skipped > 0 && <p class="notice warning">{t.records.skipped(count(records.skipped), wish.key + wish.search !== '')}</p>}
      <div class="buttons">
        <span class="quiet" {...(isTailing ? {} : { role: 'status' as const })}>
          {t.records.state(count(records.rows.length), count(records.scanned), records.isBusy && !isTailing)}
        </span>
        {isFiltered && (
          <Step isOff={!records.isBusy || isTailing} onStep={records.stop}>
            {t.records.stop}
          </Step>
        )}
      </div>
      <Table
        caption={t.records.title}
        rows={records.rows.toReversed()}
        empty={records.isBusy ? t.parts.loading : none}
        keyOf={({ partition, offset }) => `${partition} ${offset}`}
        columns={[
          {
            name: t.records.place,
            cell: (row) => (
              <ReceiversLink tenant={tenant} name={name} place={row}>
                {`${row.partition} / ${row.offset}`}
              </ReceiversLink>
            ),
          },
          { name: t.words.time, cell: ({ timestampMs }) => moment(timestampMs) },
          { name: t.records.key, isWide: true, cell: (row) => <Key of={row} stream={name} /> },
          { name: t.records.value, isWide: true, cell: (row) => <Value of={row} /> },
        ]}
      />
      <nav class="pages" aria-label={t.parts.pagesOf(t.records.title)}>
        <Step isOff={!records.hasOlder || records.isBusy} onStep={records.older}>
          {t.records.older}
        </Step>
        <Step isOff={records.isBusy} onStep={records.newer}>
          {t.records.newer}
        </Step>
      </nav>
    </Box>
  );
}

/** The key as Kafka consumers get it. The MQTT topic is added only where neither the key nor the stream's name already says it. */
function Key({ of: { topic, key, decodedKey }, stream }: { readonly of: RecordRow; readonly stream: string }): JSX.Element {
  return (
    <span class="lines">
      <span class="id">{key === null ? <em class="quiet">{t.records.noKey}</em> : <RecordWords of={decodedKey?.json ?? key} />}</span>
      {topic !== null && topic !== key && topic !== stream && (
        <span class="quiet">
          {t.records.topic}: <ForeignText of={topic} lengthMax={80} />
        </span>
      )}
    </span>
  );
}

function Value({ of: { payload, headers, bytes, isCut, decodedValue } }: { readonly of: RecordRow }): JSX.Element {
  return (
    <>
      {payload === null ? (
        <em class="quiet">{t.records.tombstone}</em>
      ) : (
        <PayloadDetails payload={payload} bytes={bytes} isCut={isCut} decoded={decodedValue} />
      )}
      {headers.length > 0 && (
        <details>
          <summary class="quiet">{t.records.headers(headers.length)}</summary>
          <Facts facts={headers.map(([name, value]) => [name, value === null ? '–' : <RecordWords key={name} of={value} />])} />
        </details>
      )}
    </>
  );
}

function RecordWords({ of }: { readonly of: RecordText }): JSX.Element {
  return typeof of === 'string' ? <ForeignText of={of} /> : <code>{`base64 ${of.base64}`}</code>;
}

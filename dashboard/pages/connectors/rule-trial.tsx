import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { DryRunAnswer } from '../../../src/admin/questions/sql-rules.js';
import { ask, Problem } from '../../api/ask.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Choice, Field, TextArea, textOf } from '../../parts/form.js';
import { State } from '../../parts/page.js';
import { Table } from '../../parts/table.js';
import { Trial } from '../../parts/trial.js';
import { t } from '../../texts/texts.js';
import { Excerpt, SourceText, tenantOf } from './connector-parts.js';
import { Findings } from './findings.js';

/** Rows that are shown for one record. */
const ROWS_MAX = 20;

/** The SQL field of a form, with its test. */
export function SqlEditor({ sql }: { readonly sql: string }): JSX.Element {
  return (
    <>
      <TextArea name="sql" label={t.connectors.inputs.sql} rows={6} required defaultValue={sql} placeholder={t.sqlRules.example} />
      <RuleTrial />
    </>
  );
}

/** Runs the field `sql` of its form on stored records or on a sample message. */
export function RuleTrial(): JSX.Element {
  const [subject, setSubject] = useState('stored');
  const isSample = subject === 'sample';
  const onTry = async (fields: FormData): Promise<JSX.Element> => {
    const [sql, topic, payload, clientId] = ['sql', 'topic', 'payload', 'clientId'].map((name) => textOf(fields, name));
    if (sql === '') throw new Problem(1, t.sqlRules.needsSql);
    if (isSample && topic === '') throw new Problem(1, t.sqlRules.needsTopic);
    const run = await ask('rule-test', { tenant: tenantOf(fields), sql, topic, payload, clientId });
    return (
      <>
        {run.mistake === null && (
          <Table
            caption={t.sqlRules.rows}
            rows={run.results}
            empty={t.sqlRules.noResults}
            keyOf={({ stream, partition, offset }) => `${stream} ${partition} ${offset}`}
            columns={[
              { name: t.connectors.record, cell: (result) => <Excerpt of={result} hasPlace={!isSample} /> },
              { name: t.sqlRules.rows, isWide: true, cell: (result) => <Rows of={result} /> },
            ]}
          />
        )}
        <Findings of={run} sql={sql} />
      </>
    );
  };
  return (
    <>
      <Choice name="testOn" label={t.sqlRules.testOn} value={subject} options={Object.entries(t.sqlRules.subjects)} onChange={setSubject} />
      {isSample && (
        <>
          <Field name="topic" label={t.sqlRules.topic} />
          <Field name="clientId" label={t.sqlRules.clientId} />
          <TextArea name="payload" label={t.connectors.payload} />
        </>
      )}
      <Trial action={t.sqlRules.test} onTry={onTry} />
    </>
  );
}

/** Rows stay text, because parsing them would round 64-bit integers. */
function Rows({ of: { rows, fault } }: { readonly of: DryRunAnswer['results'][number] }): JSX.Element {
  if (fault !== null)
    return (
      <State tone="bad">
        <ForeignText of={fault} lengthMax={1000} />
      </State>
    );
  if (rows.length === 0) return <span class="quiet">{t.sqlRules.notSelected}</span>;
  return (
    <>
      <SourceText of={rows.slice(0, ROWS_MAX).join('\n')} />
      {rows.length > ROWS_MAX && <span class="quiet">{t.sqlRules.moreRows(rows.length - ROWS_MAX)}</span>}
    </>
  );
}

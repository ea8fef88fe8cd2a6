import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { GroupResetRow, GroupRow, ResetPlace } from '../../../src/admin/questions/groups.js';
import type { Page } from '../../../src/admin/questions/question.js';
import { ask } from '../../api/ask.js';
import type { FieldsOf } from '../../api/fields.js';
import { useAnswer } from '../../api/use-answer.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Choice, Field, textOf } from '../../parts/form.js';
import { ProblemNotice } from '../../parts/notice.js';
import { count } from '../../parts/numbers.js';
import { Table } from '../../parts/table.js';
import { t } from '../../texts/texts.js';

/** Partitions in one request. */
const LIMIT = 1000;

interface Reset {
  readonly to: ResetPlace;
  /** NaN while the field is empty. */
  readonly value: number;
  readonly topic: string;
  readonly partition: number | null;
}

const TO_LATEST: Reset = { to: 'latest', value: 0, topic: '', partition: null };

export interface ResetOffsetsProps {
  readonly group: GroupRow;
  /** Suggestions for the topic field. */
  readonly topics: readonly string[];
  readonly onDone: () => void;
}

/** A dialog that shows the new offsets before it sets them. */
export function ResetOffsets({ group: { group, tenant, members }, topics, onDone }: ResetOffsetsProps): JSX.Element {
  const [reset, setReset] = useState(TO_LATEST);
  const onDo = async (fields: FormData): Promise<string> => {
    let partitions = 0;
    try {
      for (let after: string | null = ''; after !== null;) {
        const request: FieldsOf<'group-reset'> = { ...resetOf(fields), group, tenant, after, limit: LIMIT };
        const page: Page<GroupResetRow> = await ask('group-reset', request);
        partitions += page.items.length;
        after = page.next;
      }
    } finally {
      onDone();
    }
    return t.reset.done(partitions);
  };
  const { to } = reset;
  return (
    <AskFirst
      isMain
      isWide
      isDisabled={members > 0}
      action={t.reset.action}
      submit={t.reset.submit}
      about={t.reset.about}
      onEdit={(fields) => setReset(resetOf(fields))}
      onDo={onDo}
    >
      <WhenClosed run={() => setReset(TO_LATEST)} />
      <StopFirst members={members} />
      <div class="field-row">
        <Choice name="to" label={t.reset.to} value={to} options={Object.entries(t.reset.places)} />
        {to !== 'latest' && to !== 'earliest' && (
          <Field key={to} name={to} label={t.reset.values[to]} type={to === 'time' ? 'datetime-local' : 'number'} required />
        )}
      </div>
      <div class="field-row">
        <Field name="topic" label={t.group.topic} placeholder={t.reset.allTopics} suggestions={topics} />
        <Field name="partition" label={t.records.partition} type="number" min={0} placeholder={t.reset.allPartitions} />
      </div>
      {!Number.isNaN(reset.value) && <Preview of={{ ...reset, group, tenant }} />}
    </AskFirst>
  );
}

export function StopFirst({ members }: { readonly members: number }): JSX.Element | null {
  return members === 0 ? null : <p class="notice warning">{t.group.stopFirst(members)}</p>;
}

/** The dialog's fields begin anew each time it opens, so the preview must too. */
function WhenClosed({ run }: { readonly run: () => void }): null {
  useEffect(() => run, []);
  return null;
}

function resetOf(fields: FormData): Reset {
  const to = textOf(fields, 'to') as ResetPlace;
  const text = to === 'latest' || to === 'earliest' ? '0' : textOf(fields, to);
  const value = to === 'time' ? Date.parse(text) : Number.parseInt(text, 10);
  const partition = Number.parseInt(textOf(fields, 'partition'), 10);
  return {
    to,
    value,
    topic: textOf(fields, 'topic').trim(),
    partition: partition >= 0 ? partition : null,
  };
}

function Preview({ of }: { readonly of: FieldsOf<'group-reset'> }): JSX.Element {
  const { value, problem, isAsking } = useAnswer('group-reset-test', { ...of, whileActive: true, limit: LIMIT });
  if (problem !== null) return <ProblemNotice problem={problem} />;
  const moves = value?.items.map(({ before, start, offset }) => offset - (before ?? start)) ?? [];
  const sumOf = (sign: 1 | -1): string => count(moves.reduce((sum, move) => sum + Math.max(0, sign * move), 0));
  return (
    <div class="preview" aria-busy={isAsking}>
      <p class="notice" role="status">
        {value === null ? t.parts.loading : t.reset.summary(moves.length, sumOf(1), sumOf(-1), value.next !== null)}
      </p>
      <Table
        caption={t.reset.preview}
        rows={value?.items ?? []}
        empty={value && t.reset.nothing}
        keyOf={({ topic, partition }) => `${topic} ${partition}`}
        columns={[
          { name: t.records.partition, cell: ({ topic, partition }) => `${topic} / ${partition}` },
          { name: t.group.committed, isNumber: true, cell: ({ before }) => count(before) },
          { name: t.reset.newOffset, isNumber: true, cell: ({ offset }) => count(offset) },
          { name: t.reset.newLag, isNumber: true, cell: ({ lag }) => count(lag) },
        ]}
      />
    </div>
  );
}

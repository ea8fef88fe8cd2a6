import type { JSX } from 'preact';
import type { ConnectorRow, DeadLetterRow } from '../../../src/admin/questions/connector-forms.js';
import type { Done } from '../../../src/admin/questions/question.js';
import { change } from '../../api/ask.js';
import { AskFirst } from '../../parts/ask-first.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Field, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { moment } from '../../parts/numbers.js';
import { Box } from '../../parts/page.js';
import { t } from '../../texts/texts.js';
import { AGAIN_MS, Excerpt, pathOf } from './connector-parts.js';

export function DeadLetters({ of, onDone }: { readonly of: ConnectorRow; readonly onDone: (text: string) => void }): JSX.Element {
  const { tenant, kind } = of;
  const path = `${pathOf(of)}/dead-letters`;
  const list = useList<DeadLetterRow>(path, { tenant }, AGAIN_MS);
  const order = (method: 'POST' | 'DELETE', below: string) => async (fields: FormData) => {
    const through = textOf(fields, 'through');
    const { text } = await change<Done>(method, path + below, { tenant, through: through === '' ? undefined : Number(through) });
    list.goTo([]);
    list.again();
    onDone(text);
    return '';
  };
  const through = <Field name="through" type="number" min={0} label={t.deadLetters.through} placeholder={t.deadLetters.all} />;
  const actions = (
    <div class="actions">
      {kind === 'sink' && (
        <AskFirst action={t.deadLetters.retry} about={t.deadLetters.retryAbout} onDo={order('POST', '/retry')}>
          {through}
        </AskFirst>
      )}
      <AskFirst isForAdmins isDanger action={t.deadLetters.discard} about={t.deadLetters.discardAbout} onDo={order('DELETE', '')}>
        {through}
      </AskFirst>
    </div>
  );
  return (
    <Box title={t.deadLetters.title} side={actions}>
      <List
        list={list}
        caption={t.deadLetters.title}
        empty={t.deadLetters.none}
        keyOf={({ number }) => String(number)}
        columns={[
          { name: t.deadLetters.number, cell: ({ number }) => String(number) },
          { name: t.words.time, cell: ({ refusedAtMs }) => moment(refusedAtMs) },
          { name: t.connectors.record, isWide: true, cell: (row) => <Excerpt of={row} hasPlace={kind === 'sink'} /> },
          { name: t.deadLetters.reason, isWide: true, cell: ({ reason }) => <ForeignText of={reason} lengthMax={1000} /> },
        ]}
      />
    </Box>
  );
}

import type { JSX } from 'preact';
import type { ConnectorRow } from '../../../src/admin/questions/connector-forms.js';
import { ask } from '../../api/ask.js';
import { AskFirst } from '../../parts/ask-first.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Field, numberIn, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { moment } from '../../parts/numbers.js';
import { Box } from '../../parts/page.js';
import { t } from '../../texts/texts.js';
import { AGAIN_MS, Excerpt } from './connector-parts.js';

export function DeadLetters({ of, onDone }: { readonly of: ConnectorRow; readonly onDone: (text: string) => void }): JSX.Element {
  const { tenant, kind, name } = of;
  const list = useList(`${kind}-dead-letter-list`, { name, tenant }, AGAIN_MS);
  const order = (operation: 'sink-retry' | `${typeof kind}-discard`) => async (fields: FormData) => {
    const { text } = await ask(operation, { name, tenant, through: numberIn(textOf(fields, 'through')) });
    list.goTo([]);
    list.again();
    onDone(text);
    return '';
  };
  const through = <Field name="through" type="number" min={0} label={t.deadLetters.through} placeholder={t.deadLetters.all} />;
  const actions = (
    <div class="actions">
      {kind === 'sink' && (
        <AskFirst action={t.deadLetters.retry} about={t.deadLetters.retryAbout} onDo={order('sink-retry')}>
          {through}
        </AskFirst>
      )}
      <AskFirst isForAdmins isDanger action={t.deadLetters.discard} about={t.deadLetters.discardAbout} onDo={order(`${kind}-discard`)}>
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

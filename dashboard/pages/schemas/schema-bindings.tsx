import type { JSX } from 'preact';
import type { SchemaRow } from '../../../src/admin/questions/schemas.js';
import { ask } from '../../api/ask.js';
import { useAnswer } from '../../api/use-answer.js';
import { AskFirst } from '../../parts/ask-first.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Choice, Field, textOf } from '../../parts/form.js';
import { useList } from '../../parts/list.js';
import { Box } from '../../parts/page.js';
import { Table } from '../../parts/table.js';
import { t } from '../../texts/texts.js';
import { StreamLink } from '../streams/stream-link.js';

const AGAIN_MS = 5000;

export function SchemaBindings({ of, onDone }: { readonly of: SchemaRow; readonly onDone: () => void }): JSX.Element {
  const { tenant, subject, type, streams } = of;
  const onBind = async (fields: FormData): Promise<string> => {
    const binding = { tenant, subject, action: textOf(fields, 'action'), message: textOf(fields, 'message') };
    const { text } = await ask('schema-bind', { stream: textOf(fields, 'stream'), ...binding, keepOther: true });
    onDone();
    return text;
  };
  const onUnbind = async (stream: string): Promise<string> => {
    await ask('schema-unbind', { stream, tenant, subject });
    onDone();
    return '';
  };
  const bind = (
    <AskFirst isForAdmins action={t.schemas.bind} about={t.schemas.bindAbout} onDo={onBind}>
      <StreamField tenant={tenant} />
      <Choice name="action" label={t.schemas.action} options={Object.entries(t.schemas.actions)} />
      {type === 'protobuf' && <Field name="message" label={t.schemas.message} />}
    </AskFirst>
  );
  return (
    <Box title={t.schemas.bindings} side={bind}>
      <Table
        caption={t.schemas.bindings}
        rows={streams}
        empty={t.schemas.noBindings}
        keyOf={(name) => name}
        columns={[
          { name: t.connectors.stream, cell: (name) => <StreamLink tenant={tenant} name={name} /> },
          { name: t.schemas.action, isWide: true, cell: (name) => <BoundAction tenant={tenant} name={name} /> },
          {
            name: t.words.actions,
            isActions: true,
            cell: (name) => (
              <AskFirst isForAdmins isDanger action={t.schemas.unbind} about={t.schemas.unbindAbout(name)} onDo={() => onUnbind(name)} />
            ),
          },
        ]}
      />
    </Box>
  );
}

function StreamField({ tenant }: { readonly tenant: string }): JSX.Element {
  const names = useList('stream-list', { tenant }).value?.items.map(({ name }) => name) ?? [];
  return <Field name="stream" label={t.connectors.stream} required suggestions={names} />;
}

function BoundAction({ tenant, name }: { readonly tenant: string; readonly name: string }): JSX.Element | null {
  const settings = useAnswer('stream-show', { name, tenant }, { everyMs: AGAIN_MS }).value?.settings;
  return settings ? (
    <ForeignText of={[t.schemas.actions[settings.schema_action], settings.schema_message].filter(Boolean).join(' · ')} />
  ) : null;
}

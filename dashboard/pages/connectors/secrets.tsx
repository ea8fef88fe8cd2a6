import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { SecretRow } from '../../../src/admin/questions/secrets.js';
import { ask } from '../../api/ask.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Empty } from '../../parts/empty.js';
import { ForeignText, plainText } from '../../parts/foreign-text.js';
import { Field, TextArea, Tick, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { Page } from '../../parts/page.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { tenantColumn } from '../access/tenant-column.js';
import { keyOfNamed, OriginBadge, tenantOf } from './connector-parts.js';
import { NameFields } from './name-fields.js';

export function SecretsPage(): JSX.Element {
  const list = useList('secret-list', { tenant: useTenant() });
  const onSet = async (fields: FormData, createOnly = false): Promise<string> => {
    const secret = { createOnly, tenant: tenantOf(fields), value: textOf(fields, 'value'), url: textOf(fields, 'url') };
    const { text } = await ask('secret-set', { name: textOf(fields, 'name'), ...secret });
    list.again();
    return text;
  };
  const onDelete = async ({ tenant, name }: SecretRow): Promise<string> => {
    await ask('secret-delete', { name, tenant });
    list.again();
    return '';
  };
  const create = (
    <AskFirst
      isForAdmins
      isMain
      action={t.secrets.create}
      submit={t.words.save}
      about={t.secrets.createAbout}
      onDo={(fields) => onSet(fields, true)}
    >
      <NameFields of={undefined} />
      <ValueField />
      <Field name="url" label={t.secrets.server} hint={t.secrets.serverHint} />
    </AskFirst>
  );
  const actionsOf = (row: SecretRow): JSX.Element => (
    <>
      <AskFirst isForAdmins action={t.secrets.replace} about={t.secrets.replaceAbout(plainText(row.name))} onDo={onSet}>
        <NameFields of={row} />
        <ValueField />
      </AskFirst>{' '}
      {row.usedBy.length === 0 && (
        <AskFirst
          isForAdmins
          isDanger
          action={t.words.delete}
          about={t.secrets.deleteAbout(plainText(row.name))}
          onDo={() => onDelete(row)}
        />
      )}
    </>
  );
  return (
    <Page title={t.secrets.title} about={t.secrets.about} actions={create}>
      <List
        list={list}
        caption={t.secrets.title}
        empty={<Empty title={t.secrets.none} command="robust-ctl secret set warehouse" />}
        keyOf={keyOfNamed}
        columns={[
          { name: t.words.name, cell: ({ name }) => <ForeignText of={name} /> },
          ...tenantColumn(list.value?.items),
          { name: t.secrets.server, isWide: true, cell: ({ endpoint }) => <ForeignText of={endpoint || t.secrets.unbound} /> },
          { name: t.connectors.usedBy, cell: ({ usedBy }) => <ForeignText of={usedBy.join(', ') || '–'} /> },
          { name: t.words.actions, isActions: true, cell: (row) => (row.origin === 'command' ? actionsOf(row) : <OriginBadge of={row} />) },
        ]}
      />
    </Page>
  );
}

/** A password field drops line breaks, so a key needs a text area. */
function ValueField(): JSX.Element {
  const [hasLines, setHasLines] = useState(false);
  const field = { name: 'value', label: t.secrets.value, required: true };
  return (
    <>
      {hasLines ? <TextArea {...field} rows={6} /> : <Field {...field} type="password" autocomplete="new-password" />}
      <Tick name="hasLines" label={t.secrets.hasLines} onChange={setHasLines} />
    </>
  );
}

import type { JSX } from 'preact';
import type { AmqpPolicy } from '../../../src/admin/questions/amqp-routing.js';
import { ask } from '../../api/ask.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Badge } from '../../parts/badge.js';
import { Empty } from '../../parts/empty.js';
import { ForeignText, plainText } from '../../parts/foreign-text.js';
import { Choice, Field, Opened, type Outcome, openedOf, TextArea, Tick, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { Page } from '../../parts/page.js';
import type { Column } from '../../parts/table.js';
import { isAdmin, isOfAll, ownTenant } from '../../shell/operator.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { TenantPrefix } from '../clients/client-link.js';
import { TenantField } from '../streams/streams.js';
import { AGAIN_MS, linesOf, TableText, tableOf } from './amqp-parts.js';

type PolicyKey = Pick<AmqpPolicy, 'tenant' | 'name' | 'isOperator'>;

const COLUMNS: readonly Column<AmqpPolicy>[] = [
  {
    name: t.words.name,
    cell: ({ tenant, name, isOperator }) => (
      <>
        <TenantPrefix tenant={tenant} />
        <ForeignText of={name} /> {isOperator && <Badge>{t.queues.operatorPolicy}</Badge>}
      </>
    ),
  },
  {
    name: t.policies.pattern,
    cell: ({ pattern }) => (
      <code>
        <ForeignText of={pattern} />
      </code>
    ),
  },
  { name: t.policies.applyTo, cell: ({ applyTo }) => t.policies.targets[applyTo] },
  { name: t.policies.priority, isNumber: true, cell: ({ priority }) => String(priority) },
  { name: t.policies.definition, isWide: true, cell: ({ definition }) => <TableText of={definition} /> },
];

export function PoliciesPage(): JSX.Element {
  const list = useList('amqp-policy-list', { tenant: useTenant() }, AGAIN_MS);
  /** @param expected the values that the form was opened with; null for a new policy. */
  const save = async (key: PolicyKey, fields: FormData, expected: Record<string, unknown> | null): Promise<Outcome> => {
    const { text, hasWarning } = await ask('amqp-policy-put', {
      ...key,
      expected,
      pattern: textOf(fields, 'pattern'),
      applyTo: textOf(fields, 'applyTo'),
      priority: Number(textOf(fields, 'priority')),
      definition: tableOf(fields, 'definition'),
    });
    list.again();
    return hasWarning ? { warning: text } : '';
  };
  const onCreate = async (fields: FormData): Promise<Outcome> => {
    const key = { tenant: textOf(fields, 'tenant') || ownTenant(), name: textOf(fields, 'name'), isOperator: fields.has('isOperator') };
    return await save(key, fields, null);
  };
  const actionsOf = (policy: AmqpPolicy): JSX.Element => {
    const { tenant, name, isOperator, pattern, applyTo, priority, definition } = policy;
    const key = { tenant, name, isOperator };
    const onDelete = async (): Promise<string> => {
      await ask('amqp-policy-delete', key);
      list.again();
      return '';
    };
    return (
      <>
        <AskFirst
          isForAdmins
          action={t.words.edit}
          submit={t.words.save}
          about={t.policies.editAbout(plainText(name))}
          onDo={(fields) => save(key, fields, openedOf<Record<string, unknown>>(fields))}
        >
          <PolicyFields of={policy} />
          <Opened value={{ pattern, applyTo, priority, definition }} />
        </AskFirst>{' '}
        <AskFirst isForAdmins isDanger action={t.words.delete} about={t.policies.deleteAbout(plainText(name))} onDo={onDelete} />
      </>
    );
  };
  const create = (
    <AskFirst isForAdmins isMain action={t.policies.create} submit={t.words.create} about={t.policies.createAbout} onDo={onCreate}>
      <div class="field-row">
        <Field name="name" label={t.words.name} required maxLength={255} />
        {isOfAll() && <TenantField />}
      </div>
      <PolicyFields />
      <Tick name="isOperator" label={t.policies.isOperator} />
    </AskFirst>
  );
  return (
    <Page title={t.policies.title} about={t.policies.about} actions={create}>
      <List
        list={list}
        caption={t.policies.title}
        empty={<Empty title={t.policies.none} about={t.policies.noneAbout} />}
        keyOf={({ tenant, name, isOperator }) => JSON.stringify([tenant, name, isOperator])}
        columns={isAdmin() ? [...COLUMNS, { name: t.words.actions, isActions: true, cell: actionsOf }] : COLUMNS}
      />
    </Page>
  );
}

function PolicyFields({ of: policy }: { readonly of?: AmqpPolicy }): JSX.Element {
  const { pattern = '', applyTo = 'queues', priority = 0, definition = {} } = policy ?? {};
  return (
    <>
      <Field
        name="pattern"
        label={t.policies.pattern}
        hint={t.policies.patternHint}
        defaultValue={pattern}
        required={policy?.pattern !== ''}
      />
      <div class="field-row">
        <Choice name="applyTo" label={t.policies.applyTo} value={applyTo} options={Object.entries(t.policies.targets)} />
        <Field name="priority" type="number" label={t.policies.priority} defaultValue={priority} required />
      </div>
      <TextArea
        name="definition"
        label={t.policies.definition}
        hint={t.policies.definitionHint}
        defaultValue={linesOf(definition)}
        required
      />
    </>
  );
}

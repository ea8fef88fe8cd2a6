import type { JSX } from 'preact';
import type { AclRule } from '../../../src/admin/questions/mqtt-access.js';
import type { FIRST_RULE_TEST } from '../../../src/admin/questions/mqtt-access-test.js';
import { change, part } from '../../api/ask.js';
import { useAnswer } from '../../api/use-answer.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Choice, Field, Tick, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { Page } from '../../parts/page.js';
import { ownTenant } from '../../shell/operator.js';
import type { PlaceProps } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { allowOthers } from './allow.js';
import { RULE_COLUMNS } from './rule-columns.js';
import { TryOut } from './try-out.js';

const FIRST_RULE_EVERY_MS = 5000;

/** Who may publish and subscribe to what, and what the rules come to. */
export function RulesPage({ query }: PlaceProps): JSX.Element {
  const tenant = query.get('tenant') ?? ownTenant();
  const list = useList<AclRule>('/mqtt/acl-rules', { tenant });
  const first = useAnswer<typeof FIRST_RULE_TEST>('/mqtt/acl-first-test', { tenant }, { everyMs: FIRST_RULE_EVERY_MS });
  const onCreate = async (fields: FormData): Promise<string> => {
    const action = textOf(fields, 'action');
    const kind = textOf(fields, 'kind');
    if (fields.has('others')) await allowOthers(tenant); // First, so that no client is locked out in between.
    const { text } = await change<{ readonly text: string }>('PUT', `/mqtt/acl-rules/${part(textOf(fields, 'name'))}`, {
      ...{ tenant, permission: textOf(fields, 'permission'), order: Number(textOf(fields, 'order')), filter: textOf(fields, 'filter') },
      ...{ principal: { kind, value: kind === 'any' ? '' : textOf(fields, 'value') } },
      actions: action === 'both' ? ['publish', 'subscribe'] : [action],
    });
    list.again();
    first.again();
    return text;
  };
  const onDelete = async ({ name }: AclRule): Promise<string> => {
    const { text } = await change<{ readonly text: string }>('DELETE', `/mqtt/acl-rules/${part(name)}`, { tenant });
    list.again();
    first.again();
    return text;
  };
  const create = (
    <AskFirst isForAdmins action={t.rules.create} about={t.rules.createAbout} onDo={onCreate}>
      <Field name="name" label={t.rules.name} required maxLength={255} />
      <Choice name="permission" label={t.rules.permission} options={Object.entries(t.rules.permissions)} />
      <Choice name="kind" label={t.rules.who} options={Object.entries(t.rules.kinds)} />
      <Field name="value" label={t.rules.value} hint={t.rules.valueHint} />
      <Choice name="action" label={t.rules.actions} options={Object.entries(t.rules.actionWords)} />
      <Field name="filter" label={t.rules.filter} required />
      <Field name="order" type="number" min={0} defaultValue={100} label={t.rules.order} hint={t.rules.orderHint} />
      {first.value?.isFirst === true && (
        <>
          <p role="note">{t.rules.firstWarning(first.value.clients)}</p>
          <Tick name="others" label={t.rules.allowRest} defaultChecked />
        </>
      )}
    </AskFirst>
  );
  return (
    <Page title={t.rules.title} about={t.rules.about} actions={create}>
      <TryOut tenant={tenant} user="" />
      <List
        list={list}
        caption={t.rules.title}
        empty={t.rules.none}
        keyOf={({ name }) => name}
        columns={[
          ...RULE_COLUMNS,
          {
            name: t.rules.change,
            cell: (rule) => (
              <AskFirst isForAdmins action={t.user.delete} about={t.rules.deleteAbout(rule.name)} isDanger onDo={() => onDelete(rule)} />
            ),
          },
        ]}
      />
    </Page>
  );
}

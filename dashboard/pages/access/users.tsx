import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ask } from '../../api/ask.js';
import { useAnswer } from '../../api/use-answer.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Badge } from '../../parts/badge.js';
import { Empty } from '../../parts/empty.js';
import { ForeignText, plainText } from '../../parts/foreign-text.js';
import { Field, FilterField, Tick, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { Page } from '../../parts/page.js';
import { ownTenant } from '../../shell/operator.js';
import { linkTo, type PlaceProps, replaceQuery } from '../../shell/route.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { RolesBox, RolesField, rolesOf } from './roles.js';
import { tenantColumn } from './tenant-column.js';
import { grantOf, RightsFields } from './user-rights.js';

/** Who may come in, and with which rights. */
export function UsersPage({ query }: PlaceProps): JSX.Element {
  const prefix = query.get('prefix') ?? '';
  const tenant = query.get('tenant') ?? ownTenant();
  const shownTenant = useTenant();
  const list = useList('mqtt-user-list', { prefix, tenant: shownTenant });
  const rules = useAnswer('mqtt-acl-rule-list', { tenant: shownTenant, limit: 1 });
  const isOpen = rules.value?.items.length === 0;
  const [createdCount, setCreatedCount] = useState(0);

  const onCreate = async (fields: FormData): Promise<string> => {
    const name = textOf(fields, 'name');
    const user = { tenant, name, password: textOf(fields, 'password'), comment: textOf(fields, 'comment'), grant: grantOf(fields) };
    const { text } = await ask('mqtt-user-put', { ...user, roles: rolesOf(fields), hasSecretKey: fields.has('secretKey'), when: 'create' });
    list.again();
    rules.again();
    setCreatedCount(createdCount + 1);
    return text;
  };
  const create = (
    <AskFirst
      isForAdmins
      isMain
      submit={t.words.create}
      action={t.users.create}
      about={`${t.parts.inTenant(plainText(tenant))} ${t.users.createAbout}`}
      onDo={onCreate}
    >
      <Field name="name" label={t.words.name} required maxLength={255} />
      <Field name="password" label={t.users.password} type="password" required autocomplete="new-password" />
      <Tick name="secretKey" label={t.users.secretKey} />
      <RolesField />
      <RightsFields tenant={tenant} />
      <Field name="comment" label={t.words.comment} maxLength={1024} />
    </AskFirst>
  );
  return (
    <Page title={t.users.title} about={isOpen ? t.users.aboutOpen : t.users.about} actions={create}>
      <List
        list={list}
        caption={t.users.title}
        filters={<FilterField label={t.users.prefix} value={prefix} onFilter={(text) => replaceQuery({ prefix: text })} />}
        empty={
          prefix === '' ? <Empty title={t.users.none} about={t.users.noneAbout} command="robust-ctl user add alice" /> : t.words.noMatch
        }
        keyOf={(row) => `${row.tenant} ${row.name}`}
        columns={[
          {
            name: t.words.name,
            cell: (row) => (
              <a href={linkTo(['users', row.tenant, row.name])}>
                <ForeignText of={row.name} lengthMax={60} />
              </a>
            ),
          },
          ...tenantColumn(list.value?.items),
          {
            name: t.users.rights,
            cell: ({ isSuperuser }) => (isSuperuser ? <Badge tone="warning">{t.users.superuser}</Badge> : t.users.byRules),
          },
          { name: t.clientRoles.title, cell: ({ roles }) => roles.length > 0 && <ForeignText of={roles.join(', ')} lengthMax={80} /> },
          {
            name: t.users.login,
            cell: ({ hasPassword, hasSecretKey }) =>
              hasSecretKey ? t.users.secretKeyLogin : hasPassword ? t.users.passwordLogin : t.users.noPassword,
          },
          { name: t.words.comment, isExtra: true, cell: ({ comment }) => comment && <ForeignText of={comment} lengthMax={80} /> },
        ]}
      />
      <RolesBox key={createdCount} />
    </Page>
  );
}

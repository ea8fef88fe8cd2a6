import type { JSX } from 'preact';
import { ForeignText } from '../../parts/foreign-text.js';
import { Field, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { count } from '../../parts/numbers.js';
import { Box } from '../../parts/page.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { tenantColumn } from './tenant-column.js';

export function RolesField({ roles = [] }: { readonly roles?: readonly string[] }): JSX.Element {
  return <Field name="roles" label={t.clientRoles.title} hint={t.clientRoles.hint} defaultValue={roles.join(', ')} />;
}

export function rolesOf(fields: FormData): string[] {
  return textOf(fields, 'roles')
    .split(',')
    .map((role) => role.trim())
    .filter(Boolean);
}

/** The roles that users have or rules name. It is hidden while there are none. */
export function RolesBox(): JSX.Element | null {
  const list = useList('role-list', { tenant: useTenant() });
  if ((list.value?.items.length ?? 0) === 0) return null;
  return (
    <Box title={t.clientRoles.title}>
      <List
        list={list}
        caption={t.clientRoles.title}
        empty={t.words.noMatch}
        keyOf={({ tenant, name }) => `${tenant} ${name}`}
        columns={[
          { name: t.words.name, cell: ({ name }) => <ForeignText of={name} lengthMax={60} /> },
          ...tenantColumn(list.value?.items),
          { name: t.users.title, cell: ({ users, userCount }) => <Names first={users} total={userCount} /> },
          { name: t.clientRoles.rules, cell: ({ rules, ruleCount }) => <Names first={rules} total={ruleCount} /> },
        ]}
      />
      <p class="quiet">{t.clientRoles.about}</p>
    </Box>
  );
}

function Names({ first, total }: { readonly first: readonly string[]; readonly total: number }): JSX.Element {
  if (total === 0) return <span class="quiet">{t.clientRoles.none}</span>;
  return (
    <>
      <ForeignText of={first.join(', ')} lengthMax={120} /> {total > first.length && t.clientRoles.more(count(total - first.length))}
    </>
  );
}

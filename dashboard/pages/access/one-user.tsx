import type { JSX } from 'preact';
import type { UserRow } from '../../../src/admin/questions/mqtt-access.js';
import { ask } from '../../api/ask.js';
import { useAnswer } from '../../api/use-answer.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Badge, ProtocolBadge } from '../../parts/badge.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Field, Tick, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { ProblemNotice } from '../../parts/notice.js';
import { duration } from '../../parts/numbers.js';
import { Box, Page } from '../../parts/page.js';
import { goTo, linkTo, type PlaceProps } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { ClientLink } from '../clients/client-link.js';
import { RolesField, rolesOf } from './roles.js';
import { RULE_COLUMNS } from './rule-columns.js';
import { DeleteRule } from './rules.js';
import { TryOut } from './try-out.js';
import { RightsFields, saveRights } from './user-rights.js';

const AGAIN_MS = 3000;
/** Rules have no index by user: those of the first pages are looked through. */
const RULES_MAX = 1000;

/** One user: rights, connections, and what the rules come to. */
export function UserPage({ rest }: PlaceProps): JSX.Element {
  const [tenant, name = ''] = rest;
  const found = useAnswer('mqtt-user-list', { tenant, prefix: name, limit: 1 });
  const user = found.value?.items.find((row) => row.name === name);
  const clients = useList('client-list', { tenant, user: name }, AGAIN_MS);
  const rules = useList('mqtt-acl-rule-list', { tenant }, 0, RULES_MAX);
  const about = rules.value?.items.filter(
    ({ principal }) =>
      principal.kind === 'any' ||
      (principal.kind === 'user' && principal.value === name) ||
      (principal.kind === 'role' && user?.roles.includes(principal.value)),
  );

  const onPassword = async (fields: FormData): Promise<string> => {
    const { text } = await ask('mqtt-user-put', {
      name,
      tenant,
      password: textOf(fields, 'password'),
      hasSecretKey: fields.has('secretKey'),
      when: 'change',
    });
    found.again();
    return text;
  };
  const onRoles = async (fields: FormData): Promise<string> => {
    try {
      // The revision keeps a page that has been open for long from restoring a revoked role.
      return (await ask('mqtt-user-put', { name, tenant, roles: rolesOf(fields), when: 'change', expected: user?.revision ?? null })).text;
    } finally {
      found.again();
    }
  };
  const onDelete = async (): Promise<string> => {
    await ask('mqtt-user-delete', { name, tenant });
    goTo(linkTo(['users']));
    return '';
  };
  const onAllow = async (fields: FormData): Promise<string> => {
    await saveRights(tenant, name, fields);
    rules.again();
    return t.user.allowed;
  };
  const actions = user !== undefined && (
    <>
      <AskFirst isForAdmins action={t.user.allow} about={t.user.allowAbout} onDo={onAllow}>
        <RightsFields tenant={tenant} />
      </AskFirst>
      <AskFirst isForAdmins action={t.clientRoles.change} about={t.clientRoles.changeAbout} onDo={onRoles}>
        <RolesField key={user.revision} roles={user.roles} />
      </AskFirst>
      <AskFirst isForAdmins action={t.user.changePassword} about={t.user.newPasswordAbout} onDo={onPassword}>
        <Field name="password" label={t.user.newPassword} type="password" required autocomplete="new-password" />
        <Tick name="secretKey" label={t.users.secretKey} defaultChecked={user.hasSecretKey === true} />
      </AskFirst>
      <AskFirst isForAdmins action={t.words.delete} about={t.user.deleteAbout} isDanger onDo={onDelete} />
    </>
  );
  return (
    <Page
      title={name}
      parent={{ title: t.users.title, link: linkTo(['users']) }}
      badges={found.value !== null && badgesOf(user)}
      about={user?.comment && <ForeignText of={user.comment} />}
      actions={actions}
    >
      <ProblemNotice problem={found.problem} />
      <div class="boxes">
        <TryOut tenant={tenant} user={name} />
        <Box title={t.user.clients}>
          <List
            list={clients}
            caption={t.user.clients}
            empty={t.user.noClients}
            keyOf={({ protocol, clientId }) => `${protocol} ${clientId}`}
            columns={[
              { name: t.words.client, cell: (row) => <ClientLink of={row} /> },
              { name: t.words.protocol, cell: ({ protocol }) => <ProtocolBadge protocol={protocol} /> },
              { name: t.user.connectedFor, isNumber: true, cell: ({ connectedAtMs }) => duration(Date.now() - connectedAtMs) },
            ]}
          />
        </Box>
      </div>
      <Box title={t.user.rules} side={<a href={linkTo(['rules'])}>{t.user.allRules}</a>}>
        <List
          list={{ ...rules, value: rules.value && about ? { ...rules.value, items: about } : null }}
          isShort
          caption={t.user.rules}
          empty={t.user.noRules}
          keyOf={(rule) => rule.name}
          columns={[
            ...RULE_COLUMNS,
            { name: t.words.actions, isActions: true, cell: (rule) => <DeleteRule rule={rule} onDone={rules.again} /> },
          ]}
        />
      </Box>
    </Page>
  );
}

function badgesOf(user: UserRow | undefined): JSX.Element {
  if (user === undefined) return <Badge tone="bad">{t.user.unknown}</Badge>;
  return (
    <>
      <Badge tone={user.hasPassword ? 'good' : 'warning'}>{user.hasPassword ? t.users.passwordLogin : t.users.noPassword}</Badge>
      {user.roles.map((role) => (
        <Badge key={role}>
          {t.rules.kinds.role} <ForeignText of={role} lengthMax={40} />
        </Badge>
      ))}
      {user.isSuperuser && <Badge tone="warning">{t.users.superuser}</Badge>}
    </>
  );
}

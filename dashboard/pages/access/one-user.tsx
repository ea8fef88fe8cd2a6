import type { JSX } from 'preact';
import type { UserRow } from '../../../src/admin/questions/mqtt-access.js';
import { ask, Problem } from '../../api/ask.js';
import type { FieldsOf } from '../../api/fields.js';
import { useAnswer } from '../../api/use-answer.js';
import { Amount, amountOf } from '../../parts/amount.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Badge, ProtocolBadge } from '../../parts/badge.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Field, Opened, openedOf, Tick, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { ProblemNotice } from '../../parts/notice.js';
import { duration, moment } from '../../parts/numbers.js';
import { Box, Page } from '../../parts/page.js';
import { goTo, linkTo, type PlaceProps } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { ClientLink } from '../clients/client-link.js';
import { RolesField, rolesOf } from './roles.js';
import { RULE_COLUMNS } from './rule-columns.js';
import { DeleteRule } from './rules.js';
import { TryOut } from './try-out.js';
import { grantOf, RightsFields } from './user-rights.js';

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

  const change = async (changes: Omit<FieldsOf<'mqtt-user-put'>, 'name'>): Promise<string> => {
    try {
      return (await ask('mqtt-user-put', { ...changes, name, tenant, when: 'change' })).text;
    } finally {
      found.again();
    }
  };
  const onPassword = (fields: FormData): Promise<string> =>
    change({
      password: textOf(fields, 'password'),
      hasSecretKey: fields.has('secretKey'),
      keepOldMs: amountOf(fields, 'keepOld') ?? undefined,
      expected: openedOf(fields),
    });
  // The revision keeps a page that has been open for long from restoring a revoked role.
  const onRoles = (fields: FormData): Promise<string> => change({ roles: rolesOf(fields), expected: user?.revision ?? null });
  const onDelete = async (): Promise<string> => {
    await ask('mqtt-user-delete', { name, tenant });
    goTo(linkTo(['users']));
    return '';
  };
  const onAllow = async (fields: FormData): Promise<string> => {
    const grant = grantOf(fields);
    if (grant.publish.length + grant.subscribe.length === 0) throw new Problem(1, t.user.noFilter);
    await change({ grant });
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
        <Amount name="keepOld" kind="duration" label={t.user.keepOld} />
        {user.oldPasswordUntilMs !== undefined && <p class="notice warning">{t.user.endsOld}</p>}
        <Tick name="secretKey" label={t.users.secretKey} defaultChecked={user.hasSecretKey === true} />
        <Opened value={user.revision} />
      </AskFirst>
      {user.oldPasswordUntilMs !== undefined && (
        <AskFirst
          isForAdmins
          action={t.user.endOld}
          about={t.user.endOldAbout}
          onDo={() => change({ keepOldMs: 0, expected: user.revision })}
        />
      )}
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
      {user.oldPasswordUntilMs !== undefined && <Badge tone="warning">{t.user.oldUntil(moment(user.oldPasswordUntilMs))}</Badge>}
      {user.roles.map((role) => (
        <Badge key={role}>
          {t.rules.kinds.role} <ForeignText of={role} lengthMax={40} />
        </Badge>
      ))}
      {user.isSuperuser && <Badge tone="warning">{t.users.superuser}</Badge>}
    </>
  );
}

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { OperatorRow } from '../../../src/admin/questions/operators.js';
import { ask } from '../../api/ask.js';
import type { FieldsOf } from '../../api/fields.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Badge } from '../../parts/badge.js';
import { Command } from '../../parts/command.js';
import { Empty } from '../../parts/empty.js';
import { ForeignText, plainText } from '../../parts/foreign-text.js';
import { Choice, Field, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { moment } from '../../parts/numbers.js';
import { Box, Page } from '../../parts/page.js';
import type { Column } from '../../parts/table.js';
import { t } from '../../texts/texts.js';

const DAY_MS = 86_400_000;

/** Who may sign in here, and the tokens of programs. */
export function OperatorsPage(): JSX.Element {
  return (
    <Page title={t.operators.title} about={t.operators.about}>
      <Operators />
      <Tokens />
    </Page>
  );
}

function Operators(): JSX.Element {
  const list = useList('operator-list', {});
  const onAdd = async (fields: FormData): Promise<string> => {
    const { text } = await ask('operator-add', {
      ...rightsOf(fields),
      password: textOf(fields, 'password'),
    });
    list.again();
    return text;
  };
  const onPassword = async ({ name }: OperatorRow, fields: FormData): Promise<string> => {
    const { text } = await ask('operator-change', { name, password: textOf(fields, 'password') });
    return text;
  };
  const onRole = async ({ name, revision }: OperatorRow, fields: FormData): Promise<string> =>
    (await ask('operator-change', { ...rightsOf(fields), name, expected: revision }).finally(list.again)).text;
  const password = (
    <Field
      name="password"
      label={t.users.password}
      hint={t.operators.passwordHint}
      type="password"
      required
      minLength={8}
      autocomplete="new-password"
    />
  );
  const add = (
    <AskFirst isForAdmins isMain submit={t.words.create} action={t.operators.add} about={t.operators.addAbout} onDo={onAdd}>
      <Rights />
      {password}
    </AskFirst>
  );
  return (
    <Box title={t.operators.accounts} side={add}>
      <List
        list={list}
        caption={t.operators.title}
        empty={<Empty title={t.operators.none} about={t.operators.noneAbout} command="robust-ctl dashboard" />}
        keyOf={({ name }) => name}
        columns={[
          ...COLUMNS,
          {
            name: t.words.actions,
            isActions: true,
            cell: (row) => (
              <>
                <AskFirst
                  isForAdmins
                  action={t.operators.changeRole}
                  about={t.operators.changeRoleAbout(plainText(row.name))}
                  onDo={(fields) => onRole(row, fields)}
                >
                  <Rights of={row} />
                </AskFirst>{' '}
                <AskFirst
                  isForAdmins
                  action={t.user.changePassword}
                  about={t.operators.passwordAbout(plainText(row.name))}
                  onDo={(fields) => onPassword(row, fields)}
                >
                  {password}
                </AskFirst>{' '}
                <Delete kind="operator" name={row.name} about={t.operators.deleteAbout(plainText(row.name))} onDone={list.again} />
              </>
            ),
          },
        ]}
      />
    </Box>
  );
}

function Tokens(): JSX.Element {
  const list = useList('token-list', {});
  const [token, setToken] = useState('');
  const onAdd = async (fields: FormData): Promise<string> => {
    const days = Number(textOf(fields, 'days'));
    const request = { ...rightsOf(fields), endsAtMs: days === 0 ? 0 : Date.now() + days * DAY_MS };
    const { text, token: made } = await ask('token-add', request);
    setToken(made);
    list.again();
    return text;
  };
  const add = (
    <AskFirst isForAdmins isMain submit={t.words.create} action={t.operators.addToken} about={t.operators.addTokenAbout} onDo={onAdd}>
      <Rights />
      <Field
        name="days"
        type="number"
        min={0}
        required
        defaultValue={365}
        label={t.operators.validFor}
        unit={t.operators.days}
        hint={t.operators.daysHint}
      />
    </AskFirst>
  );
  return (
    <Box title={t.operators.tokens} side={add}>
      {token !== '' && (
        <div class="notice warning lines" role="status">
          <p>{t.operators.tokenOnce}</p>
          <Command text={token} />
        </div>
      )}
      <List
        list={list}
        caption={t.operators.tokens}
        empty={t.operators.noTokens}
        keyOf={({ name }) => name}
        columns={[
          ...COLUMNS,
          { name: t.operators.ends, cell: ({ endsAtMs }) => (endsAtMs === 0 ? t.parts.never : moment(endsAtMs)) },
          {
            name: t.words.actions,
            isActions: true,
            cell: ({ name }) => (
              <Delete kind="token" name={name} about={t.operators.deleteTokenAbout(plainText(name))} onDone={list.again} />
            ),
          },
        ]}
      />
    </Box>
  );
}

const COLUMNS: readonly Column<OperatorRow>[] = [
  { name: t.words.name, cell: ({ name }) => <ForeignText of={name} lengthMax={60} /> },
  { name: t.operators.role, cell: ({ role }) => <Badge>{t.operators.roles[role]}</Badge> },
  { name: t.words.tenant, cell: ({ tenant }) => (tenant === null ? t.shell.allTenants : <ForeignText of={tenant} />) },
  { name: t.words.comment, isExtra: true, cell: ({ comment }) => comment && <ForeignText of={comment} lengthMax={80} /> },
];

function Rights({ of }: { readonly of?: OperatorRow }): JSX.Element {
  return (
    <>
      {of === undefined && <Field name="name" label={t.words.name} required maxLength={255} />}
      <Choice
        name="role"
        label={t.operators.role}
        hint={t.operators.roleHint}
        value={of?.role ?? 'viewer'}
        options={Object.entries(t.operators.roles)}
      />
      <Field name="tenant" label={t.words.tenant} hint={t.operators.tenantHint} defaultValue={of?.tenant ?? ''} maxLength={255} />
    </>
  );
}

function rightsOf(fields: FormData): Pick<FieldsOf<'token-add'>, 'name' | 'role' | 'tenant'> {
  return { name: textOf(fields, 'name'), role: textOf(fields, 'role'), tenant: textOf(fields, 'tenant') || null };
}

interface DeleteProps {
  readonly kind: 'operator' | 'token';
  readonly name: string;
  readonly about: string;
  readonly onDone: () => void;
}

function Delete({ kind, name, about, onDone }: DeleteProps): JSX.Element {
  const onDelete = async (): Promise<string> => {
    const { text } = await ask(`${kind}-delete`, { name });
    onDone();
    return text;
  };
  return <AskFirst isForAdmins action={t.words.delete} about={about} isDanger onDo={onDelete} />;
}

import type { JSX } from 'preact';
import type { PermissionRow, TopicPermissionRow, UserInVhost } from '../../../src/admin/questions/amqp-access.js';
import { ask } from '../../api/ask.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Badge } from '../../parts/badge.js';
import { ForeignText, plainText } from '../../parts/foreign-text.js';
import { Field, Opened, openedOf, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { ProblemNotice } from '../../parts/notice.js';
import { Box, Page } from '../../parts/page.js';
import type { Column } from '../../parts/table.js';
import { isAdmin } from '../../shell/operator.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { AGAIN_MS } from './amqp-parts.js';

const VHOSTS_MAX = 1000;
const RIGHTS = ['configure', 'write', 'read'] as const;
const TOPIC_RIGHTS = ['write', 'read'] as const;

const USER_COLUMNS: readonly Column<UserInVhost & { readonly isImplicit?: boolean }>[] = [
  {
    name: t.words.user,
    cell: ({ user, isImplicit }) => (
      <>
        <ForeignText of={user} /> {isImplicit && <Badge>{t.permissions.implicit}</Badge>}
      </>
    ),
  },
  { name: t.amqp.vhost, cell: ({ vhost }) => <ForeignText of={vhost} /> },
];

export function PermissionsPage(): JSX.Element {
  const tenant = useTenant();
  const { value: vhosts, problem } = useList('amqp-vhost-list', {}, 0, VHOSTS_MAX);
  const vhost = vhosts?.items.find((known) => known.tenant === tenant)?.name ?? tenant;
  return (
    <Page title={t.permissions.title} about={t.permissions.about}>
      <ProblemNotice problem={problem} />
      {vhosts && <VhostPermissions shownVhost={vhost} />}
      {vhosts && <TopicPermissions shownVhost={vhost} />}
    </Page>
  );
}

function VhostPermissions({ shownVhost }: { readonly shownVhost: string }): JSX.Element {
  const texts = t.permissions;
  const list = useList('amqp-permission-list', { vhost: shownVhost }, AGAIN_MS);
  const save = async (fields: FormData, { user, vhost }: UserInVhost = userIn(fields)): Promise<string> => {
    const [configure, write, read] = RIGHTS.map((right) => textOf(fields, right));
    await ask('amqp-permission-put', { user, vhost, configure, write, read, expected: expectedIn(fields) });
    list.again();
    return '';
  };
  const patternFields = (row?: PermissionRow): JSX.Element[] =>
    RIGHTS.map((right) => (
      <Field key={right} name={right} label={texts.rights[right]} hint={texts.hints[right]} defaultValue={row?.[right] ?? '.*'} />
    ));
  const actionsOf = (row: PermissionRow): JSX.Element => {
    const onDelete = async (): Promise<string> => {
      await ask('amqp-permission-delete', { user: row.user, vhost: row.vhost });
      list.again();
      return '';
    };
    return (
      <>
        <AskFirst
          isForAdmins
          action={t.words.edit}
          submit={t.words.save}
          about={texts.editAbout(nameOf(row))}
          onDo={(fields) => save(fields, row)}
        >
          {row.isImplicit && <p class="notice warning">{texts.implicitWarning}</p>}
          {patternFields(row)}
          <Opened value={{ configure: row.configure, write: row.write, read: row.read }} />
        </AskFirst>{' '}
        <AskFirst isForAdmins isDanger action={texts.revoke} about={texts.revokeAbout(nameOf(row))} onDo={onDelete} />
      </>
    );
  };
  const set = (
    <AskFirst isForAdmins isMain action={texts.set} submit={t.words.save} about={texts.setAbout} onDo={save}>
      <UserFields shownVhost={shownVhost} />
      {patternFields()}
    </AskFirst>
  );
  return (
    <Box title={texts.inVhosts} side={set}>
      <List
        list={list}
        caption={texts.inVhosts}
        empty={texts.none}
        keyOf={({ user, vhost }) => JSON.stringify([user, vhost])}
        columns={[
          ...USER_COLUMNS,
          ...RIGHTS.map(patternColumn),
          ...(isAdmin() ? [{ name: t.words.actions, isActions: true, cell: actionsOf }] : []),
        ]}
      />
      {list.value?.items.some(({ isImplicit }) => isImplicit) && <p class="quiet">{texts.implicitAbout}</p>}
    </Box>
  );
}

function TopicPermissions({ shownVhost }: { readonly shownVhost: string }): JSX.Element {
  const texts = t.topicPermissions;
  const list = useList('amqp-topic-permission-list', { vhost: shownVhost }, AGAIN_MS);
  const save = async (fields: FormData, row?: TopicPermissionRow): Promise<string> => {
    const { user, vhost } = row ?? userIn(fields);
    const exchange = row?.exchange ?? textOf(fields, 'exchange');
    await ask('amqp-topic-permission-put', {
      user,
      vhost,
      exchange,
      write: textOf(fields, 'write'),
      read: textOf(fields, 'read'),
      expected: expectedIn(fields),
    });
    list.again();
    return '';
  };
  const patternFields = (row?: TopicPermissionRow): JSX.Element[] =>
    TOPIC_RIGHTS.map((right) => (
      <Field key={right} name={right} label={t.permissions.rights[right]} hint={texts.hints[right]} defaultValue={row?.[right] ?? '.*'} />
    ));
  const actionsOf = (row: TopicPermissionRow): JSX.Element => {
    const { user, vhost, exchange } = row;
    const onDelete = async (): Promise<string> => {
      await ask('amqp-topic-permission-delete', { user, vhost, exchange });
      list.again();
      return '';
    };
    // A query omits an empty name, and a request without a name deletes the user's limits for all exchanges.
    const mayDelete = exchange !== '';
    return (
      <>
        <AskFirst
          isForAdmins
          action={t.words.edit}
          submit={t.words.save}
          about={t.permissions.editAbout(nameOf(row))}
          onDo={(fields) => save(fields, row)}
        >
          {patternFields(row)}
          <Opened value={{ write: row.write, read: row.read }} />
        </AskFirst>{' '}
        {mayDelete && (
          <AskFirst
            isForAdmins
            isDanger
            action={t.words.delete}
            about={texts.deleteAbout(nameOf(row), plainText(exchange))}
            onDo={onDelete}
          />
        )}
      </>
    );
  };
  const set = (
    <AskFirst isForAdmins action={texts.set} submit={t.words.save} about={texts.setAbout} onDo={save}>
      <UserFields shownVhost={shownVhost} />
      <Field name="exchange" label={t.exchanges.one} defaultValue="amq.topic" required maxLength={255} />
      {patternFields()}
    </AskFirst>
  );
  return (
    <Box title={texts.title} side={set}>
      <List
        list={list}
        caption={texts.title}
        empty={texts.none}
        keyOf={({ user, vhost, exchange }) => JSON.stringify([user, vhost, exchange])}
        columns={[
          ...USER_COLUMNS,
          { name: t.exchanges.one, cell: ({ exchange }) => <ForeignText of={exchange} /> },
          ...TOPIC_RIGHTS.map(patternColumn),
          ...(isAdmin() ? [{ name: t.words.actions, isActions: true, cell: actionsOf }] : []),
        ]}
      />
    </Box>
  );
}

function UserFields({ shownVhost }: { readonly shownVhost: string }): JSX.Element {
  const users = useList('amqp-user-list', {}).value?.items.map(({ name }) => name) ?? [];
  const vhosts = useList('amqp-vhost-list', {}).value?.items.map(({ name }) => name) ?? [];
  return (
    <>
      <Field name="user" label={t.words.user} hint={t.permissions.userHint} suggestions={users} required />
      <Field name="vhost" label={t.amqp.vhost} defaultValue={shownVhost || '/'} suggestions={vhosts} required />
    </>
  );
}

function patternColumn<Right extends (typeof RIGHTS)[number]>(right: Right): Column<Readonly<Record<Right, string>>> {
  return {
    name: t.permissions.rights[right],
    cell: (row) =>
      row[right] === '' ? (
        <span class="quiet">{t.permissions.nothing}</span>
      ) : (
        <code>
          <ForeignText of={row[right]} />
        </code>
      ),
  };
}

/** The patterns that an edit began with. The forms that set a permission have none. */
function expectedIn(fields: FormData): Record<string, string> | undefined {
  return fields.has('expected') ? openedOf<Record<string, string>>(fields) : undefined;
}

function userIn(fields: FormData): UserInVhost {
  return { user: textOf(fields, 'user'), vhost: textOf(fields, 'vhost') };
}

function nameOf({ user, vhost }: UserInVhost): string {
  return t.permissions.userInVhost(plainText(user), plainText(vhost));
}

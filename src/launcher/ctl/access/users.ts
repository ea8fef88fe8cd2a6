import { Option } from 'commander';
import { USER_DELETE, USER_LIST, USER_PUT, type UserRow } from '../../../admin/questions/mqtt-access.js';
import { BrokerError } from '../../../base/errors.js';
import { EXIT } from '../../command-line.js';
import { answerText } from '../answer-text.js';
import { json, secondText } from '../columns.js';
import { type PasswordFlag, passwordFile, passwordFor } from '../new-password.js';
import { tellDone } from '../pages.js';
import { questionVerb } from '../question-verb.js';
import { type RunCall, type TenantFlag, tenant, type VerbGroup, verb, wholeSeconds } from '../verb.js';
import { type RolesFlag, rolesOption } from './role-option.js';
import { USER_IMPORT } from './user-import.js';

interface PasswordFlags extends TenantFlag, PasswordFlag {
  readonly secretKey?: boolean;
}

interface UpdateFlags extends TenantFlag, RolesFlag {
  readonly comment?: string;
  /** Seconds. */
  readonly keepOld?: number;
}

const SECRET_KEY_HELP = 'also store the password itself, so that RocketMQ clients can use it as their secret key';

interface AddFlags extends PasswordFlags, RolesFlag {
  readonly superuser?: boolean;
  readonly password: boolean;
  readonly comment: string;
}

export const USERS: VerbGroup = {
  topic: 'user',
  summary: 'Users of all protocols, and their passwords',
  verbs: [
    questionVerb('user list', USER_LIST, {
      examples: ['user list', 'user list --tenant acme', 'user list --prefix sensor- -o json'],
      columns: [['USER', 'name'], 'tenant', ['PASSWORD', passwordText], 'isSuperuser', 'comment', 'roles'],
    }),
    verb<TenantFlag>({
      verb: 'show',
      summary: 'Show a user with its roles',
      args: ['<name>'],
      options: [tenant()],
      examples: ['user show alice', 'user show alice --tenant acme', 'user show alice -o json'],
      run: async ({ node, terminal, form }, [name], flags) => {
        // The list is sorted, so an exact match comes before all longer names.
        const { items } = await node.put(USER_LIST, { tenant: flags.tenant, prefix: name, after: '', limit: 1 });
        if (items[0]?.name !== name)
          throw new BrokerError('RMQ-1023', `(user ${JSON.stringify(name)})`, { cure: '`robust-ctl user list` shows what exists' });
        await terminal.out(form === 'json' ? json(items[0]) : answerText(items[0]));
        return EXIT.ok;
      },
    }),
    verb<AddFlags>({
      verb: 'add',
      summary: 'Add a user; prompts for the password',
      args: ['<name>'],
      options: [
        tenant(),
        passwordFile(),
        new Option('--secret-key', SECRET_KEY_HELP),
        new Option('--no-password', 'add a user that logs in only in another way, such as by certificate').conflicts([
          'passwordFile',
          'secretKey',
        ]),
        new Option('--superuser', 'exempt the user from all access rules'),
        rolesOption('roles of the user'),
        new Option('--comment <text>', 'free-text comment').default(''),
      ],
      examples: [
        'user add alice',
        'user add alice --tenant acme --role sensors --password-file alice.password',
        'user add root --superuser --comment "on call"',
      ],
      covers: [USER_PUT],
      run: async (call, [name], flags) => {
        if (call.terminal.isInteractive && flags.passwordFile === undefined) await noteFirst(call, flags.tenant);
        const password = flags.password ? await passwordFor(call.terminal, name, flags) : '';
        return await putUser(call, {
          ...{ name, tenant: flags.tenant, password, when: 'create' },
          ...{ isSuperuser: flags.superuser === true, comment: flags.comment },
          hasSecretKey: flags.secretKey,
          roles: flags.role,
        });
      },
    }),
    verb<UpdateFlags>({
      verb: 'update',
      summary: 'Replace the roles or the comment of a user, or end its old password; see also passwd and superuser',
      args: ['<name>'],
      options: [
        tenant(),
        rolesOption('all roles of the user, or "" for none'),
        new Option('--comment <text>', 'free-text comment'),
        keepOldOption('accept the old password for this long from now; 0 ends it'),
      ],
      examples: [
        'user update alice --role sensors,billing',
        'user update alice --tenant acme --comment "on call"',
        'user update alice --keep-old 0',
      ],
      faultOf: (_, { role, comment, keepOld }) =>
        role === undefined && comment === undefined && keepOld === undefined
          ? 'give --role or --comment, or --keep-old; user passwd changes the password'
          : null,
      run: (call, [name], flags) =>
        putUser(call, {
          name,
          tenant: flags.tenant,
          password: null,
          when: 'change',
          isSuperuser: null,
          comment: flags.comment ?? null,
          ...keepOldField(flags),
          roles: flags.role,
        }),
    }),
    verb<PasswordFlags & Pick<UpdateFlags, 'keepOld'>>({
      verb: 'passwd',
      summary: 'Change the password of a user; prompts for the new one',
      description:
        'Change the password of a user. Clients that are connected as this user are disconnected immediately. With --keep-old, the ' +
        'replaced password stays valid for that time, and its clients stay connected until then',
      args: ['<name>'],
      options: [
        tenant(),
        passwordFile(),
        new Option('--secret-key', SECRET_KEY_HELP),
        new Option('--no-secret-key', 'store only hashes'),
        keepOldOption('accept the replaced password for this long too, such as 7d'),
      ],
      examples: ['user passwd alice', 'user passwd alice --tenant acme --password-file -', 'user passwd alice --keep-old 7d'],
      run: async (call, [name], flags) => {
        const password = await passwordFor(call.terminal, name, flags);
        return await putUser(call, {
          name,
          tenant: flags.tenant,
          password,
          when: 'change',
          isSuperuser: null,
          comment: null,
          hasSecretKey: flags.secretKey,
          ...keepOldField(flags),
        });
      },
    }),
    verb<TenantFlag>({
      verb: 'superuser',
      summary: 'Grant or revoke superuser status, which exempts a user from all access rules',
      args: ['<name>', '<yes|no>'],
      options: [tenant()],
      examples: ['user superuser alice yes', 'user superuser alice no', 'user superuser alice no --tenant acme'],
      faultOf: ([, answer]) => (['yes', 'no'].includes(answer) ? null : 'the second argument must be yes or no'),
      run: (call, [name, answer], flags) =>
        putUser(call, { name, tenant: flags.tenant, password: null, when: 'change', isSuperuser: answer === 'yes', comment: null }),
    }),
    USER_IMPORT,
    questionVerb('user delete', USER_DELETE, {
      confirm: ({ name }) => `Delete user "${name}"?`,
      examples: ['user delete alice', 'user delete alice --yes', 'user delete alice --tenant acme --yes -o json'],
    }),
  ],
};

function keepOldOption(help: string): Option {
  return new Option('--keep-old <duration>', help).argParser(wholeSeconds);
}

function keepOldField({ keepOld }: Pick<UpdateFlags, 'keepOld'>): Pick<UserWish, 'keepOldMs'> {
  return keepOld === undefined ? {} : { keepOldMs: keepOld * 1000 };
}

function passwordText({ hasPassword, hasSecretKey, oldPasswordUntilMs }: UserRow): string {
  const current = hasSecretKey === true ? 'secret key' : hasPassword ? 'yes' : 'none';
  return oldPasswordUntilMs === undefined ? current : `${current}, old until ${secondText(oldPasswordUntilMs)}`;
}

/** Before the password is asked for: who does not want it stops there. */
async function noteFirst({ node, terminal }: RunCall, ofTenant: string): Promise<void> {
  const { items } = await node.put(USER_LIST, { after: '', limit: 1, tenant: ofTenant, prefix: '' });
  if (items.length === 0)
    terminal.err(`This will be the first user of tenant "${ofTenant}": once it exists, user names and passwords are checked\n`);
}

interface UserWish {
  readonly name: string;
  readonly tenant: string;
  readonly password: string | null;
  readonly isSuperuser: boolean | null;
  readonly comment: string | null;
  readonly hasSecretKey?: boolean | undefined;
  readonly roles?: readonly string[] | undefined;
  readonly keepOldMs?: number;
  readonly when: 'create' | 'change';
}

function putUser(call: RunCall, wish: UserWish): Promise<number> {
  return tellDone(call, USER_PUT, { ...wish, passwordHash: null, expected: null });
}

import { Option } from 'commander';
import { USER_DELETE, USER_LIST, USER_PUT } from '../../../admin/questions/mqtt-access.js';
import { type PasswordFlag, passwordFile, passwordFor } from '../new-password.js';
import { showList, tellDone } from '../pages.js';
import { confirm } from '../terminal.js';
import { type LimitFlag, limit, type RunCall, type TenantFlag, tenant, type VerbGroup, verb, type YesFlag, yes } from '../verb.js';

interface AddFlags extends TenantFlag, PasswordFlag {
  readonly superuser?: boolean;
  readonly comment: string;
}

export const USERS: VerbGroup = {
  topic: 'user',
  summary: 'Users and their passwords',
  verbs: [
    verb<LimitFlag & { readonly tenant: string; readonly prefix: string }>({
      verb: 'list',
      summary: 'List users, by tenant and name',
      args: [],
      options: [
        limit(),
        new Option('--tenant <name>', 'only this tenant').default(''),
        new Option('--prefix <text>', 'only names with this beginning').default(''),
      ],
      examples: ['mqtt user list', 'mqtt user list --tenant acme', 'mqtt user list --prefix sensor- -o json'],
      run: (call, _args, flags) =>
        showList(call, USER_LIST, { after: '', ...flagsOf(flags) }, ['USER', 'TENANT', 'PASSWORD', 'SUPERUSER', 'COMMENT'], (user) => [
          ...[user.name, user.tenant, user.hasPassword ? 'yes' : 'none', user.isSuperuser ? 'yes' : 'no'],
          user.comment === '' ? '-' : user.comment,
        ]),
    }),
    verb<AddFlags>({
      verb: 'add',
      summary: 'Add a user; you are asked for the password',
      args: ['<name>'],
      options: [
        tenant(),
        passwordFile(),
        new Option('--superuser', 'no access rule applies to the user'),
        new Option('--comment <text>', 'comment, for operators').default(''),
      ],
      examples: [
        'mqtt user add alice',
        'mqtt user add alice --tenant acme --password-file alice.password',
        'mqtt user add root --superuser --comment "on call"',
      ],
      run: async (call, [name], flags) => {
        if (call.terminal.isInteractive && flags.passwordFile === undefined) await noteFirst(call, flags.tenant);
        const password = await passwordFor(call.terminal, name, flags);
        return await putUser(call, {
          ...{ name, tenant: flags.tenant, password, when: 'create' },
          ...{ isSuperuser: flags.superuser === true, comment: flags.comment },
        });
      },
    }),
    verb<TenantFlag & PasswordFlag>({
      verb: 'passwd',
      summary: 'Change the password of a user; you are asked for it',
      args: ['<name>'],
      options: [tenant(), passwordFile()],
      examples: ['mqtt user passwd alice', 'mqtt user passwd alice --password-file -', 'mqtt user passwd alice --tenant acme'],
      run: async (call, [name], flags) => {
        const password = await passwordFor(call.terminal, name, flags);
        return await putUser(call, { name, tenant: flags.tenant, password, when: 'change', isSuperuser: null, comment: null });
      },
    }),
    verb<TenantFlag>({
      verb: 'superuser',
      summary: 'Make a user a superuser, to whom no access rule applies, or undo that',
      args: ['<name>', '<yes|no>'],
      options: [tenant()],
      examples: ['mqtt user superuser alice yes', 'mqtt user superuser alice no', 'mqtt user superuser alice no --tenant acme'],
      faultOf: ([, answer]) => (['yes', 'no'].includes(answer) ? null : 'after the name, write yes or no'),
      run: (call, [name, answer], flags) =>
        putUser(call, { name, tenant: flags.tenant, password: null, when: 'change', isSuperuser: answer === 'yes', comment: null }),
    }),
    verb<TenantFlag & YesFlag>({
      verb: 'delete',
      summary: 'Delete a user',
      args: ['<name>'],
      options: [tenant(), yes()],
      examples: ['mqtt user delete alice', 'mqtt user delete alice --yes', 'mqtt user delete alice --tenant acme --yes -o json'],
      run: async (call, [name], flags) => {
        await confirm(call.terminal, flags.yes === true, `Delete user "${name}"?`);
        return await tellDone(call, USER_DELETE, { tenant: flags.tenant, name, expected: null });
      },
    }),
  ],
};

/** Before the password is asked for: who does not want it stops there. */
async function noteFirst({ node, terminal }: RunCall, ofTenant: string): Promise<void> {
  const { items } = await node.put(USER_LIST, { after: '', limit: 1, tenant: ofTenant, prefix: '' });
  if (items.length === 0) terminal.err(`It is the first user of tenant "${ofTenant}": with a user, user names and passwords are checked\n`);
}

interface UserWish {
  readonly name: string;
  readonly tenant: string;
  readonly password: string | null;
  readonly isSuperuser: boolean | null;
  readonly comment: string | null;
  readonly when: 'create' | 'change';
}

function putUser(call: RunCall, wish: UserWish): Promise<number> {
  return tellDone(call, USER_PUT, { ...wish, expected: null });
}

/** Of the flags only what the question asks: commander adds others. */
function flagsOf({
  limit: count,
  tenant: ofTenant,
  prefix,
}: {
  readonly limit: number;
  readonly tenant: string;
  readonly prefix: string;
}): {
  readonly limit: number;
  readonly tenant: string;
  readonly prefix: string;
} {
  return { limit: count, tenant: ofTenant, prefix };
}

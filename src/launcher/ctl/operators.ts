import { Option } from 'commander';
import {
  OPERATOR_ADD,
  OPERATOR_CHANGE,
  OPERATOR_DELETE,
  OPERATOR_LIST,
  type Role,
  TOKEN_ADD,
  TOKEN_DELETE,
  TOKEN_LIST,
} from '../../admin/questions/operators.js';
import type { AmountScale } from '../../settings/bare-numbers.js';
import { EXIT } from '../command-line.js';
import { json, secondText } from './columns.js';
import { type PasswordFlag, passwordFile, passwordFor } from './new-password.js';
import { tellDone } from './pages.js';
import { questionVerb } from './question-verb.js';
import { amountLike, type TypedAmount, type VerbGroup, verb } from './verb.js';

/* `robust-ctl operator` and `robust-ctl token`: who may use the dashboard and the HTTP API. */

const ROLES: readonly Role[] = ['viewer', 'operator', 'admin'];
/** Without it a token does not end. */
const TOKEN_TIME: AmountScale = { kind: 'duration', usual: 0, min: 1, max: 36_500 * 86_400_000 };

interface RightsFlags {
  readonly role: Role;
  readonly tenant?: string;
  readonly comment: string;
}

const role = (): Option => new Option('--role <role>', 'viewer: read only; operator: also manage clients and messages; admin: everything');
const tenant = (): Option => new Option('--tenant <name>', 'restrict to this tenant');
const comment = (): Option => new Option('--comment <text>', 'free-text comment').default('');

export const OPERATORS: VerbGroup = {
  topic: 'operator',
  summary: 'Operators: accounts for the dashboard and the HTTP API',
  verbs: [
    questionVerb('operator list', OPERATOR_LIST, {
      examples: ['operator list', 'operator list --limit 1000', 'operator list -o json'],
      columns: [['OPERATOR', 'name'], 'role', ['TENANT', tenantText], 'comment'],
    }),
    verb<RightsFlags & PasswordFlag>({
      verb: 'add',
      summary: 'Add an operator; prompts for the password',
      args: ['<name>'],
      options: [role().choices(ROLES).default('viewer'), tenant(), passwordFile(), comment()],
      examples: [
        'operator add ann --role admin',
        'operator add bob --role operator --tenant acme --password-file bob.password',
        'operator add wall --comment "screen in the hall"',
      ],
      covers: [OPERATOR_ADD],
      run: async (call, [name], flags) => {
        const password = await passwordFor(call.terminal, name, flags);
        return await tellDone(call, OPERATOR_ADD, { name, password, ...rightsOf(flags) });
      },
    }),
    verb<PasswordFlag>({
      verb: 'passwd',
      summary: 'Change the password of an operator, and end their sessions',
      args: ['<name>'],
      options: [passwordFile()],
      examples: ['operator passwd ann', 'operator passwd ann --password-file ann.password', 'operator passwd ann --password-file -'],
      covers: [OPERATOR_CHANGE],
      run: async (call, [name], flags) =>
        await tellDone(call, OPERATOR_CHANGE, { name, password: await passwordFor(call.terminal, name, flags) }),
    }),
    verb<{ readonly tenant?: string; readonly allTenants?: boolean }>({
      verb: 'role',
      summary: 'Change the role of an operator',
      description: 'Change the role of an operator. A restriction to a tenant stays, unless --tenant or --all-tenants is given',
      args: ['<name>', `<${ROLES.join('|')}>`],
      options: [tenant(), new Option('--all-tenants', 'remove the restriction to a tenant').conflicts('tenant')],
      examples: ['operator role ann operator', 'operator role ann viewer --tenant acme', 'operator role ann admin --all-tenants'],
      faultOf: ([, wanted]) => (roleOf(wanted) === undefined ? `the role must be one of ${ROLES.join(', ')}` : null),
      run: (call, [name, wanted], flags) =>
        tellDone(call, OPERATOR_CHANGE, { name, role: roleOf(wanted), tenant: flags.allTenants === true ? null : flags.tenant }),
    }),
    questionVerb('operator delete', OPERATOR_DELETE, {
      confirm: ({ name }) => `Delete operator "${name}"?`,
      examples: ['operator delete ann', 'operator delete ann --yes', 'operator delete ann --yes -o json'],
    }),
  ],
};

export const TOKENS: VerbGroup = {
  topic: 'token',
  summary: 'Tokens for programs that use the HTTP API',
  verbs: [
    questionVerb('token list', TOKEN_LIST, {
      examples: ['token list', 'token list --limit 1000', 'token list -o json'],
      columns: [
        ['TOKEN', 'name'],
        'role',
        ['TENANT', tenantText],
        ['EXPIRES', ({ endsAtMs }) => (endsAtMs === 0 ? 'never' : secondText(endsAtMs))],
        'comment',
      ],
    }),
    verb<RightsFlags & { readonly for?: TypedAmount }>({
      verb: 'add',
      summary: 'Create a token and print it; it is not shown again',
      args: ['<name>'],
      options: [
        role().choices(ROLES).default('viewer'),
        tenant(),
        new Option('--for <duration>', 'lifetime of the token (90d); default: it does not expire').argParser(amountLike('90d', TOKEN_TIME)),
        comment(),
      ],
      examples: [
        'token add grafana',
        'token add deploy --role admin --for 90d',
        'token add acme-app --role operator --tenant acme -o json',
      ],
      covers: [TOKEN_ADD],
      run: async ({ node, form, terminal }, [name], { for: time, ...flags }) => {
        const endsAtMs = time === undefined ? 0 : Date.now() + time.amount;
        const answer = await node.put(TOKEN_ADD, { name, endsAtMs, ...rightsOf(flags) });
        await terminal.out(form === 'json' ? json(answer) : `${answer.token}\n`);
        if (form === 'table') terminal.err(`${answer.text}\n`);
        return EXIT.ok;
      },
    }),
    questionVerb('token delete', TOKEN_DELETE, {
      confirm: ({ name }) => `Delete token "${name}"?`,
      examples: ['token delete grafana', 'token delete grafana --yes', 'token delete grafana --yes -o json'],
    }),
  ],
};

function tenantText(row: { readonly tenant: string | null }): string {
  return row.tenant ?? 'all';
}

function rightsOf(flags: RightsFlags): { readonly role: Role; readonly tenant: string | null; readonly comment: string } {
  return { role: flags.role, tenant: flags.tenant ?? null, comment: flags.comment };
}

function roleOf(text: string): Role | undefined {
  return ROLES.find((known) => known === text);
}

import { InvalidArgumentError, Option } from 'commander';
import { ACL_RULE_CREATE, ACL_RULES, type AclRule } from '../../../admin/questions/mqtt-access.js';
import { FIRST_RULE_TEST } from '../../../admin/questions/mqtt-access-test.js';
import { RULE_DELETE_TEST, RULE_PUT_TEST } from '../../../admin/questions/rule-tests.js';
import { ACCESS_ACTION_WORDS, isAccessAction } from '../../../base/access-actions.js';
import { tellDone } from '../pages.js';
import { questionVerb } from '../question-verb.js';
import { confirm } from '../terminal.js';
import { type TenantFlag, tenant, type VerbGroup, verb, wholeNumber, type YesFlag, yes } from '../verb.js';
import { ACL_TEST } from './acl-test.js';
import { allowTheRest, showRestPreview } from './allow-rest.js';
import { previewDelete, previewPut, showPreview, warningOf, warnOfRule } from './rule-preview.js';

interface DryRunFlag {
  readonly dryRun?: boolean;
}

const dryRun = (): Option => new Option('--dry-run', 'show which connected clients would be cut off, and change nothing');

interface AddFlags extends TenantFlag, YesFlag, DryRunFlag {
  readonly user?: string;
  readonly role?: string;
  readonly client?: string;
  readonly address?: string;
  readonly action: AclRule['actions'];
  readonly qos: readonly number[];
  readonly retain: AclRule['retain'];
  readonly order: number;
  readonly allowRest?: boolean;
  readonly createOnly?: boolean;
}

export const ACL: VerbGroup = {
  topic: 'acl',
  summary: 'Access rules for topics, streams, consumer groups and transactional ids',
  verbs: [
    questionVerb('acl list', ACL_RULES.list, {
      examples: ['acl list', 'acl list --tenant acme', 'acl list --prefix sensors- -o json'],
      columns: [
        'order',
        'name',
        'tenant',
        'permission',
        ['PRINCIPAL', ({ principal }) => (principal.kind === 'any' ? 'any' : `${principal.kind} ${principal.value}`)],
        'actions',
        'filter',
        ['QOS', ({ qos }) => qos.join(',') || 'any'],
        'retain',
      ],
    }),
    verb<AddFlags>({
      verb: 'add',
      summary: 'Add or replace a rule for a user, a role, a client, an address or all clients',
      description:
        'Add or replace a rule for a user, a role, a client, an address or all clients. The matching rule with the lowest order decides. Once there is a rule for ' +
        'topics, everything that no rule allows is denied; the same goes for streams, consumer groups and transactional ids. For these three the filter ' +
        `is a name, or a prefix such as 'billing-*'. Actions: ${ACCESS_ACTION_WORDS.join(', ')}`,
      args: ['<name>', '<allow|deny>', '<filter>'],
      options: [
        tenant(),
        new Option('--user <name>', 'applies to this user only; $anonymous: to clients without a user name'),
        new Option('--role <name>', 'applies to clients with this role only').argParser(oneRole),
        new Option('--client <id>', 'applies to this client identifier only'),
        new Option('--address <address>', 'applies to this address or network only (10.0.0.0/8)'),
        new Option('--action <words>', 'actions, separated by commas').argParser(actions).default(['publish', 'subscribe']),
        new Option('--qos <0,1,2>', 'applies to these QoS levels only').argParser(qosList).default([]),
        new Option('--retain <which>', 'applies to publishes with the retain flag, without it, or any')
          .choices(['any', 'retained', 'plain'])
          .default('any'),
        new Option('--order <number>', 'priority: the matching rule with the lowest order decides').argParser(wholeNumber).default(100),
        new Option('--allow-rest', 'also add rules that allow all other resources of this kind to all clients, and keep AMQP open'),
        new Option('--create-only', 'fail if the rule exists, instead of replacing it; --allow-rest then applies only to a first rule'),
        dryRun(),
        new Option('-y, --yes', 'do not warn or pause before a first rule, or one that cuts off connected clients'),
      ],
      examples: [
        "acl add own-topics allow 'devices/${clientid}/#'",
        "acl add no-guests deny '#' --address 192.168.7.0/24 --order 1 --dry-run",
        "acl add billing-groups allow 'billing-*' --user billing --action use-group,delete-group",
      ],
      covers: [ACL_RULES.put, ACL_RULE_CREATE, FIRST_RULE_TEST, RULE_PUT_TEST],
      faultOf: ([, permission], { user, role, client, address }) => {
        if (!isPermission(permission)) return 'the second argument must be allow or deny';
        return [user, role, client, address].filter((given) => given !== undefined).length > 1
          ? 'a rule can have only one of --user, --role, --client and --address'
          : null;
      },
      run: async (call, [name, permission, filter], flags) => {
        const rule: AclRule = {
          ...{ tenant: flags.tenant, name, order: flags.order, permission: isPermission(permission) ? permission : 'deny' },
          ...{ principal: principalOf(flags), actions: flags.action, filter, qos: flags.qos, retain: flags.retain },
        };
        if (flags.dryRun === true && flags.allowRest === true) return await showRestPreview(call, rule);
        if (flags.dryRun === true) return await showPreview(call, await previewPut(call, rule));
        const allowRest = flags.allowRest === true || (flags.yes !== true && (await warnOfRule(call, rule)));
        if (flags.createOnly === true) return await tellDone(call, ACL_RULE_CREATE, { ...rule, allowRest });
        if (allowRest) await allowTheRest(call, rule, flags.yes === true);
        return await tellDone(call, ACL_RULES.put, { ...rule, expected: null });
      },
    }),
    ACL_TEST,
    verb<TenantFlag & YesFlag & DryRunFlag>({
      verb: 'delete',
      summary: 'Delete an access rule',
      args: ['<name>'],
      options: [tenant(), dryRun(), yes()],
      examples: ['acl delete no-guests', 'acl delete own-topics --dry-run', 'acl delete no-guests --tenant acme --yes -o json'],
      covers: [ACL_RULES.delete, RULE_DELETE_TEST],
      run: async (call, [name], flags) => {
        if (flags.dryRun === true) return await showPreview(call, await previewDelete(call, name, flags.tenant));
        if (flags.yes !== true) call.terminal.err(await warningOf(previewDelete(call, name, flags.tenant)));
        await confirm(call.terminal, flags.yes === true, `Delete the rule "${name}"?`);
        return await tellDone(call, ACL_RULES.delete, { tenant: flags.tenant, name, expected: null });
      },
    }),
  ],
};

function isPermission(text: string): text is AclRule['permission'] {
  return text === 'allow' || text === 'deny';
}

function principalOf({ user, role, client, address }: AddFlags): AclRule['principal'] {
  if (user !== undefined) return { kind: 'user', value: user };
  if (role !== undefined) return { kind: 'role', value: role };
  if (client !== undefined) return { kind: 'client', value: client };
  return address === undefined ? { kind: 'any', value: '' } : { kind: 'address', value: address };
}

function oneRole(text: string, earlier: string | undefined): string {
  if (earlier !== undefined || text.includes(',')) throw new InvalidArgumentError('A rule names one role. Add a rule for each role.');
  return text;
}

function actions(text: string): AclRule['actions'] {
  return text.split(',').map((part) => {
    if (!isAccessAction(part)) throw new InvalidArgumentError(`Must be one or more of ${ACCESS_ACTION_WORDS.join(', ')}.`);
    return part;
  });
}

function qosList(text: string): readonly number[] {
  return text.split(',').map((part) => {
    if (!/^[012]$/.test(part)) throw new InvalidArgumentError('Must be 0, 1 or 2.');
    return Number(part);
  });
}

import { Option } from 'commander';
import { ACCESS_TEST, type AccessTestAnswer } from '../../../admin/questions/mqtt-access-test.js';
import { ACCESS_ACTION_WORDS, isAccessAction } from '../../../base/access-actions.js';
import { EXIT } from '../../command-line.js';
import { json, printable } from '../columns.js';
import { qosNumber, type TenantFlag, tenant, type Verb, verb } from '../verb.js';
import { type RolesFlag, rolesOption } from './role-option.js';

interface TestFlags extends TenantFlag, RolesFlag {
  readonly user: string;
  readonly address: string;
  readonly qos: 0 | 1 | 2;
  readonly retain?: boolean;
}

/** In place of a client identifier. */
const NO_CLIENT = '-';

export const ACL_TEST: Verb = verb<TestFlags>({
  verb: 'test',
  summary: 'Test what a client or user may do, and show the rule that decides',
  description:
    'Test whether a client or user may do something with a topic, stream, consumer group or transactional id, and show the rule that decides. For a ' +
    'connected client its user, its address and the rules of its authentication source apply, unless --user, --role or --address is given. To test a user, ' +
    `leave the client out, or write ${NO_CLIENT}. Actions: ${ACCESS_ACTION_WORDS.join(', ')}`,
  args: ['<client>', '<action>', '[topic-or-name]'],
  options: [
    new Option('--user <name>', 'user name of the client').default(''),
    rolesOption('further roles, as a token or a directory would give them'),
    new Option('--address <address>', 'address of the client').default(''),
    new Option('--qos <0|1|2>', 'QoS of the publish or subscription').argParser(qosNumber).default(0),
    new Option('--retain', 'publish with the retain flag'),
    tenant(),
  ],
  examples: [
    'acl test sensor-17 publish devices/sensor-17/state',
    "acl test subscribe 'site/#' --user alice --address 10.1.2.3",
    'acl test read-stream orders --user billing',
  ],
  covers: [ACCESS_TEST],
  faultOf: (args) => {
    const [, action, topic] = withClient(args);
    if (isAccessAction(action) && topic !== undefined) return null;
    return `expected [client] <action> <topic or name>; actions: ${ACCESS_ACTION_WORDS.join(', ')}`;
  },
  run: async ({ node, form, terminal }, args, flags) => {
    const [client, action, topic] = withClient(args);
    const answer = await node.put(ACCESS_TEST, {
      ...{ tenant: flags.tenant, user: flags.user, clientId: client === NO_CLIENT ? '' : client, address: flags.address },
      ...{ action: isAccessAction(action) ? action : 'publish', topic, qos: flags.qos, retain: flags.retain === true },
      roles: flags.role?.join(','),
    });
    await terminal.out(form === 'json' ? json(answer) : pageText(answer, topic));
    return EXIT.ok;
  },
});

/** `publish a/b` is about nobody in particular. */
function withClient(args: readonly string[]): readonly string[] {
  return args[2] === undefined && isAccessAction(args[0]) ? [NO_CLIENT, ...args] : args;
}

function pageText({ verdict, rules, sentence, topic, isOfSession, roles }: AccessTestAnswer, asked: string): string {
  const lines = [`${verdict} (${rules.length === 0 ? 'no rule' : rules.map((name) => `rule "${name}"`).join(', ')})`, sentence];
  if (topic !== asked && topic !== '') lines.push(`The rules were checked against ${topic}.`);
  if (roles.length > 0) lines.push(`Roles: ${roles.join(', ')}`);
  if (isOfSession) lines.push('The client is connected: its user, address and rules were used.');
  return `${lines.map(printable).join('\n')}\n`;
}

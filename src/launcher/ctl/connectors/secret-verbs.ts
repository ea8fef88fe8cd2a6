import { Option } from 'commander';
import { SECRET_DELETE, SECRET_LIST, SECRET_SET, SECRET_STATUS } from '../../../admin/questions/secrets.js';
import { BrokerError } from '../../../base/errors.js';
import { tableText } from '../answer-text.js';
import { tellDone } from '../pages.js';
import { questionVerb } from '../question-verb.js';
import { isListed } from '../upserts.js';
import { type TenantFlag, tenant, type VerbGroup, verb } from '../verb.js';
import { textIn } from './given-text.js';

/* The command group `secret`. A value is never an argument, because other users of the machine can see those. */

const SET_VERB = verb<TenantFlag & { readonly file?: string; readonly for: string }>({
  verb: 'set',
  summary: 'Create or replace a secret; its value comes from a prompt, standard input or a file',
  args: ['<name>'],
  options: [
    new Option('--file <file>', 'file with the value; line ends at its end are dropped'),
    new Option('--for <url>', 'the only server that may get it; default: the one it has, or that of its first connector').default(''),
    tenant(),
  ],
  examples: ['secret set db', 'secret set db --file password.txt', 'secret set db --for postgresql://localhost:5432'],
  covers: [SECRET_SET],
  exists: (call, [name], flags) => isListed(call, SECRET_LIST, { tenant: String(flags.tenant) }, (row) => row.name === name),
  faultOf: ([name]) => (name.includes('=') ? 'give only the name; the value comes from a prompt, standard input or --file' : null),
  async run(call, [name], flags) {
    const { terminal } = call;
    const value =
      flags.file === undefined && terminal.isInteractive ? await terminal.secret(`Value of ${name}`) : textIn(flags.file ?? '-');
    if (value === '') throw new BrokerError('RMQ-1025', '(the secret is empty; nothing was changed)', { cure: 'Enter its value' });
    if (value !== value.trim()) terminal.err('the secret begins or ends with white space, which is kept\n');
    return await tellDone(call, SECRET_SET, { tenant: flags.tenant, name, value, url: flags.for, isConfined: false });
  },
});

const STATUS_VERB = questionVerb('secret status', SECRET_STATUS, {
  text: ({ keyId, plainSecrets, keys, fault }) =>
    [
      `Key for new secrets: ${keyId ?? 'none'}\n`,
      `Unencrypted secrets: ${plainSecrets}\n`,
      keys.length === 0 ? '' : tableText(keys, [['KEY', 'id'], 'secrets', 'missingOn']),
      fault === null ? '' : `Problem: ${fault}\n`,
    ].join(''),
  hasFailed: ({ fault }) => fault !== null,
});

export const SECRET_VERBS: VerbGroup = {
  topic: 'secret',
  summary: 'Passwords, tokens and keys of sinks and sources',
  verbs: [
    SET_VERB,
    questionVerb('secret list', SECRET_LIST, { columns: ['name', 'tenant', ['FOR', 'endpoint'], 'origin', 'usedBy'] }),
    questionVerb('secret delete', SECRET_DELETE),
    STATUS_VERB,
  ],
};

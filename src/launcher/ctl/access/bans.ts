import { InvalidArgumentError, Option } from 'commander';
import { BANS, type Ban } from '../../../admin/questions/mqtt-access.js';
import type { AmountScale } from '../../../settings/bare-numbers.js';
import { secondText } from '../columns.js';
import { tellDone } from '../pages.js';
import { questionVerb } from '../question-verb.js';
import { amountLike, type TenantFlag, type TypedAmount, tenant, type VerbGroup, verb } from '../verb.js';

const KINDS: readonly Ban['kind'][] = ['client', 'user', 'address', 'client-pattern', 'user-pattern'];

/** Without it a ban is for ever. */
const BAN_TIME: AmountScale = { kind: 'duration', usual: 0, min: 1, max: 36_500 * 86_400_000 };

interface AddFlags extends TenantFlag {
  readonly for?: TypedAmount;
  readonly until?: number;
  readonly reason: string;
  readonly createOnly?: boolean;
}

export const BAN_VERBS: VerbGroup = {
  topic: 'ban',
  summary: 'Bans of clients, users and addresses',
  verbs: [
    questionVerb('ban list', BANS.list, {
      examples: ['ban list', 'ban list --tenant acme', 'ban list -o json'],
      columns: ['kind', 'value', 'tenant', ['EXPIRES', ({ untilMs }) => (untilMs === 0 ? 'never' : secondText(untilMs))], 'by', 'reason'],
    }),
    verb<AddFlags>({
      verb: 'add',
      summary: 'Ban a client, a user or an address, and disconnect it',
      args: [`<${KINDS.join('|')}>`, '<value>'],
      options: [
        tenant(),
        new Option('--for <duration>', 'length of the ban (10m, 7d); default: permanent').argParser(amountLike('10m', BAN_TIME)),
        new Option('--until <time>', 'end of the ban (2026-05-01T12:00:00Z)').argParser(timeMs).conflicts('for'),
        new Option('--reason <text>', 'reason for the ban, shown to operators').default(''),
        new Option('--create-only', 'fail if the ban exists, instead of replacing it'),
      ],
      examples: [
        'ban add client sensor-17 --for 10m --reason "floods"',
        'ban add address 203.0.113.0/24',
        "ban add client-pattern 'test-*' --until 2099-12-31T00:00:00Z",
      ],
      covers: [BANS.put],
      faultOf: ([kind]) => (isKind(kind) ? null : `the kind must be one of ${KINDS.join(', ')}`),
      run: (call, [kind, value], flags) => {
        const untilMs = flags.until ?? (flags.for === undefined ? 0 : Date.now() + flags.for.amount);
        if (flags.for !== undefined && flags.for.warning !== '') call.terminal.err(`--for ${flags.for.warning}\n`);
        const reason = flags.reason;
        const expected = flags.createOnly === true ? 0 : null;
        return tellDone(call, BANS.put, {
          tenant: flags.tenant,
          kind: isKind(kind) ? kind : 'client',
          value,
          untilMs,
          reason,
          by: 'robust-ctl',
          expected,
        });
      },
    }),
    questionVerb('ban delete', BANS.delete, {
      confirm: ({ kind, value }) => `Delete the ban of ${kind} "${value}"?`,
      examples: [
        'ban delete client sensor-17',
        'ban delete address 203.0.113.0/24 --yes',
        "ban delete client-pattern 'test-*' --yes -o json",
      ],
    }),
  ],
};

function isKind(text: string): text is Ban['kind'] {
  return KINDS.some((kind) => kind === text);
}

function timeMs(text: string): number {
  const ms = /^\d{4}-\d\d-\d\d/.test(text) ? Date.parse(text) : Number.NaN;
  if (Number.isNaN(ms)) throw new InvalidArgumentError('Must be a time such as 2026-05-01T12:00:00Z.');
  if (ms <= Date.now()) throw new InvalidArgumentError('That time is in the past.');
  return ms;
}

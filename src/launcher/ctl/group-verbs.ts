import { Option } from 'commander';
import {
  GROUP_DELETE,
  GROUP_LIST,
  GROUP_MEMBERS,
  GROUP_PARTITIONS,
  GROUP_RESET,
  GROUP_RESET_TEST,
  GROUP_SHOW,
  type GroupPage,
  type GroupPartitionRow,
  type GroupResetAsk,
  type GroupResetRow,
  type GroupRow,
  type MemberRow,
} from '../../admin/questions/groups.js';
import { EXIT } from '../command-line.js';
import { sections, tableText, valueText } from './answer-text.js';
import { counted, facts, json, numberText } from './columns.js';
import { transactionsText } from './consumer-verbs.js';
import { joinSilence, warnOfSilence } from './node-client.js';
import { readList } from './pages.js';
import { questionVerb } from './question-verb.js';
import { positionOf, type RecordPosition } from './record-range.js';
import { confirm } from './terminal.js';
import { type RunCall, type TenantFlag, tenant, type VerbGroup, verb, wholeNumber, type YesFlag, yes } from './verb.js';

interface ResetFlags extends TenantFlag, YesFlag {
  readonly to?: RecordPosition;
  readonly shift?: number;
  readonly topic: string;
  readonly partition?: number;
  readonly dryRun?: boolean;
}

/** Of one group, in a table. */
const ROWS_MAX = 100_000;

/** `robust-ctl group`. */
export const GROUPS: VerbGroup = {
  topic: 'group',
  summary: 'Kafka and RocketMQ consumer groups and share groups: members, offsets, lag',
  verbs: [
    questionVerb('group list', GROUP_LIST, {
      examples: ['group list --sort lag', "group list --match 'billing-*' --state stable", 'group list -o json'],
      columns: [
        'group',
        'tenant',
        'type',
        'state',
        'members',
        ['>PARTITIONS', (row) => moreText(row, row.partitions)],
        ['>LAG', (row) => moreText(row, row.lag)],
        ['>TIME LAG', 'lagMs'],
      ],
    }),
    verb<TenantFlag>({
      verb: 'show',
      summary: 'Show the offset, lag and member of each partition',
      args: ['<group>'],
      options: [tenant()],
      examples: ['group show billing', 'group show billing --tenant acme', 'group show billing -o json'],
      covers: [GROUP_SHOW, GROUP_PARTITIONS, GROUP_MEMBERS],
      run: showGroup,
    }),
    verb<ResetFlags>({
      verb: 'reset',
      summary: 'Reset the offsets of a group without members',
      description:
        'Reset the offsets of a group without members. The new offsets are shown first, and set when you confirm. Without --topic this applies to all ' +
        'topics for which the group has offsets. An offset that is out of range is replaced by the nearest valid one',
      args: ['<group>'],
      options: [
        new Option('--to <position>', 'offset, earliest, latest, a time (2026-05-01T12:00:00Z), or how long ago (10m)').argParser(
          positionOf,
        ),
        new Option('--shift <records>', 'move the offsets by this number of records; negative moves back')
          .argParser(shiftNumber)
          .conflicts('to'),
        new Option('--topic <pattern>', 'only topics that match; * and ? are wildcards').default(''),
        new Option('-p, --partition <number>', 'only this partition').argParser(wholeNumber),
        new Option('--dry-run', 'show the new offsets without setting them; the group may have members'),
        tenant(),
        yes(),
      ],
      examples: [
        'group reset billing --to earliest --dry-run',
        'group reset billing --to 2h --topic orders --yes',
        'group reset billing --shift -100 --topic orders --partition 3',
      ],
      faultOf: (_args, { to, shift }) => (to === undefined && shift === undefined ? '--to or --shift is missing' : null),
      covers: [GROUP_RESET, GROUP_RESET_TEST],
      run: resetGroup,
    }),
    questionVerb('group delete', GROUP_DELETE, {
      confirm: ({ group }) => `Delete the group "${group}" and its offsets?`,
      examples: ['group delete billing', 'group delete billing --yes', 'group delete billing --tenant acme --yes -o json'],
    }),
  ],
};

async function showGroup(call: RunCall, [name]: readonly string[], { tenant: of }: TenantFlag): Promise<number> {
  const { node, form, terminal } = call;
  const ask = { group: name, tenant: of, after: '', limit: ROWS_MAX };
  const page = await node.put(GROUP_SHOW, { group: name, tenant: of });
  const partitions = await readList(call, GROUP_PARTITIONS, { ...ask, topic: '' });
  const members = await readList(call, GROUP_MEMBERS, ask);
  const silence = joinSilence(partitions, members);
  if (form === 'json')
    await terminal.out(
      json({ group: page.group, transactions: page.transactions, partitions: partitions.items, members: members.items, ...silence }),
    );
  else await terminal.out(pageText(page, partitions.items, members.items));
  return warnOfSilence(terminal, silence) ? EXIT.failure : EXIT.ok;
}

function pageText({ group, transactions }: GroupPage, partitions: readonly GroupPartitionRow[], members: readonly MemberRow[]): string {
  const lag = partitions.reduce((sum, row) => sum + (row.lag ?? 0), 0);
  return sections(
    facts([
      ['Group', group.group],
      ['Tenant', group.tenant],
      ['Type', group.type],
      ['State', group.state],
      ['Assignor', group.protocol || '-'],
      ['Members', numberText(group.members)],
      ['Lag', counted(lag, 'record')],
      ['Time lag', valueText('lagMs', group.lagMs)],
    ]),
    transactionsText(transactions),
    group.type === 'share'
      ? tableText(partitions, ['topic', 'partition', 'offset', 'start', 'end', 'lag', 'acquired', ['>TIME LAG', 'lagMs'], 'members'])
      : tableText(partitions, [
          'topic',
          'partition',
          'offset',
          'start',
          'end',
          'lag',
          ['>TIME LAG', 'lagMs'],
          'clientId',
          'address',
          ['MEMBER', 'memberId'],
        ]),
    members.length > 0 && tableText(members, [['MEMBER', 'memberId'], 'clientId', 'address', ['INSTANCE', 'instanceId'], 'partitions']),
  );
}

async function resetGroup(call: RunCall, [group]: readonly string[], flags: ResetFlags): Promise<number> {
  const { form, terminal } = call;
  const ask: GroupResetAsk = {
    ...{ group, tenant: flags.tenant, topic: flags.topic, partition: flags.partition ?? null },
    ...{ ...placeOf(flags), after: '', limit: ROWS_MAX },
  };
  const planned = await readList(call, GROUP_RESET_TEST, { ...ask, whileActive: flags.dryRun === true });
  if (flags.dryRun === true) {
    await terminal.out(form === 'json' ? json(planned.items) : resetText(planned.items));
    return EXIT.ok;
  }
  if (form === 'table') await terminal.out(resetText(planned.items));
  if (planned.items.length === 0) return EXIT.ok;
  await confirm(terminal, flags.yes === true, `Reset the offsets of the group "${group}"?`);
  const { items } = await readList(call, GROUP_RESET, ask);
  await terminal.out(form === 'json' ? json(items) : `set ${counted(items.length, 'offset')} of the group "${group}"\n`);
  return EXIT.ok;
}

function resetText(rows: readonly GroupResetRow[]): string {
  if (rows.length === 0) return 'the group has no matching offsets\n';
  return tableText(rows, [
    'topic',
    'partition',
    ['>OFFSET', (row) => String(row.before ?? '-')],
    ['>NEW OFFSET', 'offset'],
    ['>NEW LAG', 'lag'],
  ]);
}

function placeOf({ to, shift = 0 }: ResetFlags): Pick<GroupResetAsk, 'to' | 'value'> {
  if (to === undefined) return { to: 'shift', value: shift };
  if (to.kind === 'offset') return { to: 'offset', value: to.offset };
  if (to.kind === 'time') return { to: 'time', value: to.timestampMs };
  if (to.kind === 'ago') return { to: 'time', value: Date.now() - to.ms };
  return { to: to.kind, value: 0 };
}

function shiftNumber(text: string): number {
  return text.startsWith('-') ? -wholeNumber(text.slice(1)) : wholeNumber(text.replace(/^\+/, ''));
}

function moreText({ hasMore }: GroupRow, count: number): string {
  return `${hasMore ? '>' : ''}${numberText(count)}`;
}

import { Option } from 'commander';
import { CLUSTER_LOST_LANES, CLUSTER_RECOVER_LANE, type LostLane } from '../../admin/questions/lane-recovery.js';
import { BrokerError } from '../../base/errors.js';
import { EXIT } from '../command-line.js';
import { lanesText } from './cluster-health.js';
import { follow } from './cluster-progress.js';
import { json } from './columns.js';
import { confirm } from './terminal.js';
import { type RunCall, type VerbGroup, verb, type YesFlag, yes } from './verb.js';

interface RecoverFlags extends YesFlag {
  readonly from?: string;
  readonly dryRun?: boolean;
  readonly wait: boolean;
}

const LOSS =
  'Changes that only the other copies have will be lost, even if they were acknowledged: messages, consumer offsets, sessions and ' +
  'parts of transactions. Their amount is unknown. If the missing nodes can be started again, do that instead.';

export const RECOVER_LANE: VerbGroup['verbs'][number] = verb<RecoverFlags>({
  verb: 'recover-lane',
  summary: 'Recover a lane that has permanently lost its majority from a surviving copy',
  description:
    'Recover a lane that has permanently lost its majority from its best surviving copy. Pass the number of the lane, or "all" for every ' +
    'lane without a leader. Acknowledged messages that this copy lacks are lost',
  args: ['<lane>'],
  options: [
    new Option('--from <node>', 'use the copy of the node with this name instead of the best one'),
    new Option('--dry-run', 'only show the surviving copies'),
    new Option('--no-wait', 'return at once; the change goes on in the background'),
    yes(),
  ],
  examples: ['cluster recover-lane all --dry-run', 'cluster recover-lane 3', 'cluster recover-lane 3 --from node-2 --yes'],
  covers: [CLUSTER_LOST_LANES, CLUSTER_RECOVER_LANE],
  faultOf: ([lane]) => (/^(all|\d{1,4})$/.test(lane) ? null : 'the lane must be a number or "all"'),
  run: (call, [lane], flags) => recoverLanes(call, lane, flags),
});

async function recoverLanes(call: RunCall, wanted: string, flags: RecoverFlags): Promise<number> {
  const { node, form, terminal } = call;
  const lanes = (await node.put(CLUSTER_LOST_LANES, {})).lanes.filter(({ lane }) => wanted === 'all' || lane === Number(wanted));
  const nothingLost = wanted === 'all' ? 'this node knows of no lane without a leader' : `lane ${wanted} has a leader or does not exist`;
  const preview = lanes.map((lane) => describe(lane, flags.from)).join('');
  if (flags.dryRun === true) {
    await terminal.out(form === 'json' ? json({ lanes }) : preview || `${nothingLost}\n`);
    return EXIT.ok;
  }
  if (lanes.length === 0) throw refusal(nothingLost);
  terminal.err(preview);
  const blocked = lanes.filter((lane) => obstacleOf(lane, flags.from) !== null);
  if (blocked.length > 0) throw refusal(`${lanesText(blocked)} cannot be recovered; nothing was changed`);
  terminal.err(`${LOSS}\n`);
  await confirm(terminal, flags.yes === true, `Recover ${lanesText(lanes)} and accept the loss?`);
  // The request names the copy that the operator has confirmed, in case its node has failed meanwhile.
  const recovered = lanes.map(({ lane, copies }) => ({ lane, node: flags.from ?? copies[0].node }));
  for (const choice of recovered) {
    const { text } = await node.put(CLUSTER_RECOVER_LANE, { ...choice, acceptDataLoss: true });
    if (form !== 'json') await terminal.out(`${text}\n`);
  }
  const outcome = flags.wait ? await awaitLeaders(call, lanes) : 'the recovery has begun';
  await terminal.out(form === 'json' ? json({ recovered, outcome }) : `${outcome}\n`);
  return EXIT.ok;
}

function awaitLeaders(call: RunCall, lanes: readonly LostLane[]): Promise<string> {
  return follow(call, ({ placement }) => {
    const open = lanes.filter(({ lane }) => (placement.lanes.find((row) => row.lane === lane)?.state ?? 'no-leader') === 'no-leader');
    if (open.length > 0) return { isDone: false, text: `waiting for a leader of ${lanesText(open)}` };
    return { isDone: true, text: 'recovered; remove the lost nodes with `robust-ctl cluster leave`, so that their copies are rebuilt' };
  });
}

function describe(lost: LostLane, from: string | undefined): string {
  const { lane, groups, copies, missing } = lost;
  const obstacle = obstacleOf(lost, from);
  const lines = [
    `lane ${lane} (log groups ${groups.join(', ')})`,
    ...copies.map(
      (copy) => `${copy.node}: ${copy.isIntact ? 'intact' : 'DAMAGED'}, up to entry ${copy.lastIndex} of term ${copy.lastTerm}`,
    ),
    ...missing.map((node) => `${node}: missing`),
    obstacle === null ? `can be recovered from ${from ?? copies[0].node}` : `cannot be recovered: ${obstacle}`,
  ];
  return `${lines.join('\n  ')}\n`;
}

function obstacleOf({ obstacle, copies }: LostLane, from: string | undefined): string | null {
  return obstacle ?? (from === undefined || copies.some(({ node }) => node === from) ? null : `${from} has no reachable copy`);
}

function refusal(why: string): BrokerError {
  return new BrokerError('RMQ-1034', `(${why})`, { cure: 'Check the lanes with `robust-ctl cluster status`' });
}

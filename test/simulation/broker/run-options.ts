import { parseArgs } from 'node:util';
import { withLaneOutage } from './cluster/lane-outage.js';
import { withSplits } from './cluster/splits.js';
import { type FileDamage, withOnlyDamage } from './damage/draw-damage.js';
import { type Choices, drawPlan } from './draw-plan.js';
import { drawLedgerPlan } from './ledger/draw-ledger.js';
import {
  CLUSTER_FAULTS,
  DAMAGE_RUN_FAULTS,
  DAMAGES,
  FAULTS,
  isFault,
  NODE_FAULTS,
  type Plan,
  STORED_FILES,
  TIER_FAULTS,
  TIERS,
  type Tier,
} from './plan.js';
import { withHistory } from './replays/draw-history.js';
import { drawRoomPlan } from './room/draw-room.js';

/* The command line of run.js, and the plan that it describes. */

export const PROGRAM = 'node dist/test/simulation/broker/run.js';
export const HELP = `${PROGRAM} [options]

  --seeds N        how many seeds to play (10)
  --first N        the first of them (1)
  --seed N         this seed alone
  --faults A,B     only these faults, or "none": ${FAULTS.join(', ')}
  --nodes N        a cluster of so many nodes, which also has the faults ${NODE_FAULTS.join(', ')}
  --outage         with --nodes 5: two nodes are away for 8 s, so that some lanes are down
  --damage         short runs of three nodes or more, with damaged files on one. Their faults are ${DAMAGE_RUN_FAULTS.join(', ')}
  --splits         with --nodes or --damage, the lanes also split, and nodes are killed meanwhile
  --file FILE:HOW  with --damage, only this damage. FILE: ${STORED_FILES.join(', ')}. HOW: ${DAMAGES.join(', ')}
  --tiers A,B      a remote store, and streams with these tiers: ${TIERS.join(', ')}. It also has the faults ${TIER_FAULTS.join(', ')}
  --queues         each front also publishes to queues and consumes from them
  --topology       each front also declares and deletes exchanges, queues, bindings and policies of AMQP
  --crossing       AMQP publishes to MQTT topics, and has a queue and a stream bound to them; not with the two above
  --connectors     the fronts compete for one source; not with the three above
  --shares         members of a Kafka share group accept, release and reject records
  --rocketmq       RocketMQ clients send, delay, transact and pop
  --ledger         only the scenes of the ledger, with tiny limits: every loss must be allowed and counted. Also with --nodes
  --history        tiny segments that are merged all the time, and viewers that replay them; not with --room or --ledger
  --room           three nodes with small, unequal disks and links, which fill up, split and are filled again
  --shards N       shards at the first start; otherwise the seed decides
  --shrink N       plays that may go into shrinking the first failure (80); 0 turns it off
  --only TEXT      only findings whose kind has this text are failures
  --steps 1,5,9    play only these steps of the plan, as shrinking names them
  --trace          print every step, packet and warning
  --first-failure  end at the first seed that fails
  --and            begins the options of a further run. Runs share the process, which saves compiling the broker again
`;

const OPTIONS = {
  seeds: { type: 'string', default: '10' },
  first: { type: 'string', default: '1' },
  seed: { type: 'string' },
  faults: { type: 'string' },
  nodes: { type: 'string' },
  tiers: { type: 'string' },
  damage: { type: 'boolean', default: false },
  outage: { type: 'boolean', default: false },
  splits: { type: 'boolean', default: false },
  file: { type: 'string' },
  queues: { type: 'boolean', default: false },
  connectors: { type: 'boolean', default: false },
  crossing: { type: 'boolean', default: false },
  shares: { type: 'boolean', default: false },
  rocketmq: { type: 'boolean', default: false },
  ledger: { type: 'boolean', default: false },
  history: { type: 'boolean', default: false },
  room: { type: 'boolean', default: false },
  topology: { type: 'boolean', default: false },
  shards: { type: 'string' },
  shrink: { type: 'string', default: '80' },
  only: { type: 'string' },
  steps: { type: 'string' },
  trace: { type: 'boolean', default: false },
  'first-failure': { type: 'boolean', default: false },
  help: { type: 'boolean', default: false },
} as const;

export type RunOptions = ReturnType<typeof readOptions>;

export function readOptions(args: readonly string[]) {
  return parseArgs({ args: [...args], options: OPTIONS }).values;
}

export function planOf(seed: number, values: RunOptions): Plan {
  if (values.room) return drawRoomPlan(seed, readChoices({ ...values, nodes: '3' }));
  if (values.ledger) return drawLedgerPlan(seed, readChoices(values));
  const usual = drawPlan(seed, readChoices(values));
  const merging = values.history ? withHistory(usual) : usual;
  const plain = values.outage ? withLaneOutage(merging) : merging;
  if (values.splits && plain.setup.nodes === undefined) throw new Error('--splits needs --nodes or --damage');
  const drawn = values.splits ? withSplits(plain) : plain;
  return values.file === undefined ? drawn : withOnlyDamage(drawn, damageOf(values.file));
}

export function wholeNumber(flag: string, text: string, least: number): number {
  if (!/^\d{1,9}$/.test(text) || Number(text) < least) throw new Error(`--${flag} takes a whole number from ${least} on, not "${text}"`);
  return Number(text);
}

function tierOf(word: string): Tier {
  const tier = TIERS.find((known) => known === word);
  if (tier === undefined) throw new Error(`there is no tier "${word}"; there are ${TIERS.join(', ')}`);
  return tier;
}

function damageOf(text: string): FileDamage {
  for (const file of STORED_FILES) for (const how of DAMAGES) if (text === `${file}:${how}`) return { file, how };
  throw new Error(`there is no damage "${text}"; --help lists the files and the kinds of damage`);
}

function readChoices(values: RunOptions): Choices {
  const usual = values.nodes === undefined ? FAULTS : CLUSTER_FAULTS;
  const known: readonly string[] = [...(values.damage ? DAMAGE_RUN_FAULTS : usual), ...(values.tiers === undefined ? [] : TIER_FAULTS)];
  const words = values.faults?.split(',').filter((word) => word !== 'none') ?? known;
  const unknown = words.find((word) => !known.includes(word));
  if (unknown !== undefined) throw new Error(`there is no fault "${unknown}"; there are ${known.join(', ')}`);
  const shards = values.shards === undefined ? null : wholeNumber('shards', values.shards, 1);
  const choices = {
    faults: words.filter(isFault),
    shards,
    hasDamage: values.damage,
    hasQueues: values.queues,
    hasTopology: values.topology,
    hasConnectors: values.connectors,
    hasCrossing: values.crossing,
    hasShares: values.shares,
    hasRocketMq: values.rocketmq,
    ...(values.tiers === undefined ? {} : { tiers: values.tiers.split(',').map(tierOf) }),
  };
  return values.nodes === undefined ? choices : { ...choices, nodes: wholeNumber('nodes', values.nodes, values.damage ? 3 : 2) };
}

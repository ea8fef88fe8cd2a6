import { CLUSTER_MUTANTS } from './cluster/mutants.js';
import { SPLIT_MUTANTS } from './cluster/split-mutants.js';
import { CONNECTOR_MUTANTS } from './connectors/mutants.js';
import { CROSSING_MUTANTS } from './crossing/mutants.js';
import { DAMAGE_MUTANTS } from './damage/mutants.js';
import { LEDGER_MUTANTS } from './ledger/mutants.js';
import { type BrokerMutant, MUTANTS } from './mutants.js';
import { QUEUE_MUTANTS } from './queues/mutants.js';
import { HISTORY_MUTANTS } from './replays/mutants.js';
import { ROCKETMQ_MUTANTS } from './rocketmq/mutants.js';
import { ROOM_MUTANTS } from './room/mutants.js';
import { SHARE_MUTANTS } from './shares/mutants.js';
import { TIERING_MUTANTS } from './store/mutants.js';
import { TOPOLOGY_MUTANTS } from './topology/mutants.js';

interface Hunt {
  readonly mutants: readonly BrokerMutant[];
  /** The flags of run.js with which the bugs can show. */
  readonly flags: readonly string[];
}

/** The groups of planted bugs, by their switches of hunt.js. CI runs each group as one job. */
export const HUNTS: Readonly<Record<string, Hunt>> = {
  broker: { mutants: MUTANTS, flags: [] },
  cluster: { mutants: CLUSTER_MUTANTS, flags: ['--nodes', '3'] },
  damage: { mutants: DAMAGE_MUTANTS, flags: ['--damage'] },
  splits: { mutants: SPLIT_MUTANTS, flags: ['--damage', '--splits'] },
  tiering: { mutants: TIERING_MUTANTS, flags: ['--tiers', 'behind'] },
  queues: { mutants: QUEUE_MUTANTS, flags: ['--queues'] },
  topology: { mutants: TOPOLOGY_MUTANTS, flags: ['--topology'] },
  connectors: { mutants: CONNECTOR_MUTANTS, flags: ['--connectors'] },
  crossing: { mutants: CROSSING_MUTANTS, flags: ['--crossing'] },
  shares: { mutants: SHARE_MUTANTS, flags: ['--shares'] },
  rocketmq: { mutants: ROCKETMQ_MUTANTS, flags: ['--rocketmq'] },
  history: { mutants: HISTORY_MUTANTS, flags: ['--history'] },
  room: { mutants: ROOM_MUTANTS, flags: ['--room'] },
  ledger: { mutants: LEDGER_MUTANTS, flags: ['--ledger'] },
};

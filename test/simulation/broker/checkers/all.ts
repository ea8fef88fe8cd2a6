import { checkAnswers } from './answers.js';
import { checkLinkResets, checkProbes } from './availability.js';
import { checkComplaints } from './complaints.js';
import { checkConnectionOrder } from './connection-order.js';
import { checkConnectors } from './connectors.js';
import { checkCopies } from './copies.js';
import { checkCrossing } from './crossing.js';
import { checkDelays } from './delays.js';
import { checkDelivery } from './delivery.js';
import { checkDiverted } from './diverted.js';
import { checkExactlyOnce } from './exactly-once.js';
import type { Checker } from './finding.js';
import { checkLedger } from './ledger.js';
import { checkLive } from './live.js';
import { checkLog } from './log.js';
import { checkOffsets } from './offsets.js';
import { checkProgress } from './progress.js';
import { checkPublishes } from './publishes.js';
import { checkQueues } from './queues.js';
import { checkRecovery } from './recovery.js';
import { checkRefusals } from './refusals.js';
import { checkReplays } from './replays.js';
import { checkResumption } from './resumption.js';
import { checkRetained } from './retained.js';
import { checkRocketMq } from './rocketmq.js';
import { checkSessions } from './sessions.js';
import { checkShares } from './shares.js';
import { checkStore } from './store.js';
import { checkTopology } from './topology.js';
import { checkTransactions } from './transactions.js';
import { checkWills } from './wills.js';

/** Causes come before their usual consequences, since a report begins with the first finding. */
export const CHECKERS: readonly Checker[] = [
  checkComplaints,
  checkStore,
  checkRecovery,
  checkProgress,
  checkProbes,
  checkLinkResets,
  checkSessions,
  checkLog,
  checkOffsets,
  checkTransactions,
  checkDelivery,
  checkLive,
  checkConnectionOrder,
  checkExactlyOnce,
  checkResumption,
  checkWills,
  checkRetained,
  checkReplays,
  checkDelays,
  checkQueues,
  checkPublishes,
  checkCrossing,
  checkRocketMq,
  checkShares,
  checkLedger,
  checkConnectors,
  checkDiverted,
  checkTopology,
  checkRefusals,
  checkAnswers,
  checkCopies,
];

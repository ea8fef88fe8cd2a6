import { NEVER } from '../history.js';
import type { Checker } from './finding.js';

/** The clients keep a ledger of their own (test/durability/rocketmq/ledger.ts), which the kill tests use too. */
export const checkRocketMq: Checker = ({ rocketMq }) =>
  rocketMq.faults.map(({ kind, text }) => ({ kind: `rocketmq: ${kind}`, text, fromMs: 0, toMs: NEVER }));

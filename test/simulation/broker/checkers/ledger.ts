import { NEVER } from '../history.js';
import type { Checker } from './finding.js';

/** Every acknowledged message arrives, or is dropped for a reason that is allowed and counted (test/durability/deliveries/balance.ts). */
export const checkLedger: Checker = ({ ledger }) =>
  ledger.faults.map(({ kind, text }) => ({ kind: `ledger: ${kind}`, text, fromMs: 0, toMs: NEVER }));

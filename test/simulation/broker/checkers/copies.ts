import { type History, NEVER } from '../history.js';
import type { Finding } from './finding.js';

/** When the faults are over, the copies of each lane become equal, and they are where the plan says. */
export function checkCopies({ unequalCopies }: History): Finding[] {
  return unequalCopies.map((text) => ({ kind: 'copies differ', text, fromMs: 0, toMs: NEVER }));
}

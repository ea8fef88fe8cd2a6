import { type History, NEVER } from '../history.js';
import type { Finding } from './finding.js';

/** The simulated disk damages nothing and no thread hangs, so the broker has no reason to log any of these. */
const UNFOUNDED = /set-aside|corrupt|damaged|journal\.failed|\.hung|\.stuck/;

export function checkComplaints({ complaints, faults }: History): Finding[] {
  // Damage that was planted in a copy is found and reported.
  const damagedMs = faults.find(({ kind, toMs }) => kind === 'damage' || (kind === 'lose-copy' && toMs === NEVER))?.fromMs ?? NEVER;
  return complaints
    .filter(({ event, atMs }) => UNFOUNDED.test(event) && !(atMs >= damagedMs && /corrupt|damaged/.test(event)))
    .map(({ event, text, atMs }) => ({ kind: `logged: ${event}`, text, fromMs: 0, toMs: atMs }));
}

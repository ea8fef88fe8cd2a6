import type { History } from '../history.js';
import type { Finding } from './finding.js';

/** The simulated disk damages nothing and no thread hangs, so the broker has no reason to log any of these. */
const UNFOUNDED = /set-aside|corrupt|damaged|journal\.failed|\.hung|\.stuck/;

export function checkComplaints({ complaints }: History): Finding[] {
  return complaints
    .filter(({ event }) => UNFOUNDED.test(event))
    .map(({ event, text, atMs }) => ({ kind: `logged: ${event}`, text, fromMs: 0, toMs: atMs }));
}

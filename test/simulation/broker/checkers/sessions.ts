import type { History } from '../history.js';
import type { Finding } from './finding.js';

/** A persistent session that CONNACK has confirmed is present at every later CONNACK. */
export function checkSessions({ lostSessions }: History): Finding[] {
  return lostSessions.map(({ client, fromMs, toMs }) => ({
    kind: 'session lost',
    text: `${client} had a session at ${fromMs.toFixed(1)}, and none at ${toMs.toFixed(1)}`,
    fromMs,
    toMs,
  }));
}

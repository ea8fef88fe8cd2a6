import type { History } from '../history.js';
import type { Finding } from './finding.js';
import { mayNeverBeStored } from './full-disk.js';

/** A persistent session that CONNACK has confirmed is present at every later CONNACK. */
export function checkSessions(history: History): Finding[] {
  const stored = history.lostSessions.filter(({ fromMs }) => !mayNeverBeStored(history, fromMs));
  return stored.map(({ client, fromMs, toMs }) => ({
    kind: 'session lost',
    text: `${client} began a session at ${fromMs.toFixed(1)}, and had none at ${toMs.toFixed(1)}`,
    fromMs,
    toMs,
  }));
}

import { type History, NEVER } from '../history.js';
import type { Finding } from './finding.js';

/** Every invalid message is answered. An acknowledged one is in the stream of diverted messages, and none is there twice. */
export function checkDiverted({ diverted: { published, stored } }: History): Finding[] {
  if (stored === null) return [];
  const copies = new Map<string, number>();
  for (const name of stored) copies.set(name, (copies.get(name) ?? 0) + 1);
  return published.flatMap(({ name, sentMs, acknowledgedMs, refusedMs }) => {
    const count = copies.get(name) ?? 0;
    const found = { text: `${name} is stored ${count} times`, fromMs: sentMs, toMs: acknowledgedMs };
    if (count > 1) return [{ kind: 'twice: diverted message', ...found }];
    if (acknowledgedMs === NEVER) return refusedMs === NEVER ? [{ kind: 'unanswered: diverted message', ...found }] : [];
    return count === 0 ? [{ kind: 'lost: diverted message', ...found }] : [];
  });
}

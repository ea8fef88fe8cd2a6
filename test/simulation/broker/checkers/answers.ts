import type { History } from '../history.js';
import type { Finding } from './finding.js';

/** Every acknowledgement answers a packet of its connection. A client could take any other for that of a later message with the same identifier. */
export function checkAnswers({ strayAnswers }: History): Finding[] {
  return strayAnswers.map(({ client, kind, messageId, atMs }) => ({
    kind: `stray answer: ${kind}`,
    text: `${client} got ${kind} ${messageId} at ${atMs.toFixed(1)}, and waited for none`,
    fromMs: atMs - 1000,
    toMs: atMs,
  }));
}

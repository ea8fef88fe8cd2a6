import { type History, NEVER } from '../history.js';
import { DISK_LOOK_MS, describeMessage, describeTimes, type Finding, receiversOf } from './finding.js';
import { mayNeverBeStored } from './full-disk.js';

/**
 * An accepted connection that ends without DISCONNECT has its will published, and no other connection does.
 * That a will comes only once is checked with all other messages of QoS 2.
 */
export function checkWills(history: History): Finding[] {
  const findings: Finding[] = [];
  for (const receiver of receiversOf(history))
    for (const { message, isPersistent, acceptedMs, endedMs, saidDisconnect } of history.wills) {
      const times = receiver.timesOf(message);
      const will = `the will ${describeMessage(message)}`;
      if (times.length === 0 && message.acknowledgedMs !== NEVER && receiver.isOwed(message) && !mayNeverBeStored(history, acceptedMs)) {
        const kind = `will lost: of ${isPersistent ? 'persistent' : 'clean'} session to ${receiver.kind}`;
        findings.push({ kind, text: `${receiver.key} never got ${will}`, fromMs: message.sentMs, toMs: endedMs + DISK_LOOK_MS });
      }
      if (times.length === 0) continue;
      const text = `${receiver.key} got ${will} at ${describeTimes(times)}`;
      if (endedMs === NEVER) findings.push({ kind: 'will unwanted: while connected', text, fromMs: message.sentMs, toMs: times[0] });
      else if (saidDisconnect && !mayBeUnread(history, endedMs))
        findings.push({ kind: 'will unwanted: after DISCONNECT', text, fromMs: endedMs, toMs: times[0] });
    }
  return findings;
}

/** DISCONNECT has no answer. If the broker fails, or the client is back at once, the connection may end before the packet has any effect. */
function mayBeUnread({ faults, wills }: History, sentMs: number): boolean {
  const isNear = (fromMs: number, toMs: number): boolean => fromMs < sentMs + 400 && toMs > sentMs - 400;
  const isBackAtOnce = wills.some(({ message }) => message.sentMs >= sentMs && message.sentMs < sentMs + 100);
  return (
    isBackAtOnce || faults.some(({ kind, fromMs, toMs }) => !['hop', 'vanish', 'change-stream'].includes(kind) && isNear(fromMs, toMs))
  );
}

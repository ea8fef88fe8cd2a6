import type { History, Span } from '../history.js';
import type { Fault } from '../plan.js';
import { roomSeenMs } from './finding.js';

/** A broker by itself replaces its shards when a second node joins it. */
const ENDS: readonly Fault[] = ['kill-shard', 'kill-process', 'restart', 'reshard', 'end-lead', 'resize'];

/**
 * The one limit of the promises about sessions and wills. A full disk must not keep readers out, so CONNACK does not wait for it. What such a
 * CONNECT began is only in memory, and is lost if its shard or its lead ends before the disk can be written again.
 */
export function mayNeverBeStored({ faults }: History, acceptedMs: number): boolean {
  const outage = outagesOf(faults).find(({ fromMs, toMs }) => fromMs <= acceptedMs && acceptedMs <= toMs);
  if (outage === undefined) return false;
  // A CONNACK may still be on its way when its shard ends.
  return faults.some(
    ({ kind, fromMs }) => ENDS.includes(kind) && fromMs >= Math.max(outage.fromMs, acceptedMs - 100) && fromMs <= outage.toMs,
  );
}

/** The times in which the broker cannot commit: from a full disk until it has seen that there is room. */
function outagesOf(faults: History['faults']): Span[] {
  const outages: Span[] = [];
  for (const { fromMs, toMs } of faults.filter(({ kind }) => kind === 'full-disk')) {
    const last = outages.at(-1);
    if (last === undefined || last.toMs < fromMs) outages.push({ fromMs, toMs: roomSeenMs(toMs, faults) });
    else outages[outages.length - 1] = { fromMs: last.fromMs, toMs: Math.max(last.toMs, roomSeenMs(toMs, faults)) };
  }
  return outages;
}

import { type History, NEVER } from '../history.js';
import { type Fault, NODE_FAULTS } from '../plan.js';
import { DISK_LOOK_MS, describeMessage, type Finding, roomSeenMs } from './finding.js';

const EXCUSES: readonly Fault[] = [
  'full-disk',
  'full-link',
  'kill-shard',
  'end-lead',
  'restart',
  'reshard',
  'damage',
  'stale-catalogue',
  ...NODE_FAULTS,
];

/**
 * A shard that is paused meanwhile learns of these only when it runs again. Only then does it hand its lane over to a new node, or let a
 * node whose link has ended reach that lane again.
 */
const NOTICED_AFTER_PAUSE: readonly Fault[] = ['full-disk', 'break-link', 'resize', 'kill-node', 'restart-node', 'cut'];

/** Requests wait this long for a lane's leader (src/runtime/cluster/member/lane-outages.ts). */
const LEADERLESS_MS = 8000;

/** A lane is down for a node whose link to its leader has ended during a pause that outlasts the wait for a leader. */
export function mayLaneBeDown({ faults }: History, nowMs: number): boolean {
  return faults.some(
    (pause) =>
      pause.kind === 'pause-shard' &&
      nowMs >= pause.fromMs + LEADERLESS_MS &&
      nowMs <= pause.toMs + DISK_LOOK_MS &&
      faults.some(({ kind, fromMs, toMs }) => NOTICED_AFTER_PAUSE.includes(kind) && fromMs <= nowMs && toMs >= pause.fromMs),
  );
}

/** A publish is refused only when the broker cannot store it. In particular, none is refused because streams change. */
export function checkRefusals({ messages, faults }: History): Finding[] {
  return messages
    .filter(({ refusedMs }) => refusedMs !== NEVER)
    .filter(
      ({ sentMs, refusedMs }) =>
        !faults.some(
          ({ kind, fromMs, toMs }) =>
            EXCUSES.includes(kind) &&
            fromMs <= refusedMs &&
            (NOTICED_AFTER_PAUSE.includes(kind) ? roomSeenMs(toMs, faults) : toMs + DISK_LOOK_MS) >= sentMs,
        ),
    )
    .map((message) => ({
      kind: `refused: ${message.source}`,
      text: `${describeMessage(message)} was refused at ${message.refusedMs.toFixed(1)}`,
      fromMs: message.sentMs,
      toMs: message.refusedMs,
    }));
}

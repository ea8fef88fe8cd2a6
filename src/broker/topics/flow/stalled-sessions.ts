import { eachInSteps, PASS_STEP, runTask, type Task } from '../../../base/task.js';
import { CAUSE } from '../cause.js';
import { eachConnection } from '../clients/passes.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';

/** Silence after which a client is disconnected when more than half, or more than three quarters, of the backlog budget is used. */
const SILENCE_MS = 10_000;
const SILENCE_SHORT_MS = 3000;
/** All connections are scanned, so this is not done on every tick. */
const SCAN_TICKS = 5;

/**
 * Frees the backlog budget of clients that acknowledge nothing, the longest silence first. Persistent sessions are left alone: their
 * messages wait in the log, and disconnecting them would free nothing.
 */
export function endStalledSessions(context: ShardContext): void {
  const { backlogs } = context.flow.overload;
  if (backlogs.tick % SCAN_TICKS !== 0 || backlogs.usedBytes <= backlogs.bytesMax / 2 || backlogs.isScanning) return;
  runTask(context, scan(context));
}

function* scan(context: ShardContext): Task {
  const { backlogs } = context.flow.overload;
  backlogs.isScanning = true;
  const stalled: Session[] = [];
  yield* eachConnection(context, ({ session }) => {
    if (session !== null && isStalled(context, session)) stalled.push(session);
  });
  stalled.sort((left, right) => left.silentSinceMs - right.silentSinceMs);
  const silenceMs = silenceMsOf(context);
  yield* eachInSteps(stalled, PASS_STEP, (session) => {
    if (backlogs.usedBytes <= backlogs.bytesMax / 2 || session.connection === null) return;
    if (context.nowMs - session.silentSinceMs < silenceMs) return;
    backlogs.sacrifices += 1;
    session.connection.end(CAUSE.quotaExceeded, 'the client acknowledged nothing while the broker was short of memory');
  });
  backlogs.isScanning = false;
}

function isStalled(context: ShardContext, session: Session): boolean {
  if (session.durable !== null || session.queue === null || session.queue.isEmpty) return false;
  if (context.flow.largeDeliveries.isDownloading(session)) return false;
  return (session.outbound?.inFlight ?? 0) > 0 && context.nowMs - session.silentSinceMs >= silenceMsOf(context);
}

function silenceMsOf({ flow }: ShardContext): number {
  const { backlogs } = flow.overload;
  return backlogs.usedBytes > (backlogs.bytesMax * 3) / 4 ? SILENCE_SHORT_MS : SILENCE_MS;
}

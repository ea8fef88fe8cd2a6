import { packetIdOf, topicBytesOf } from '../../../wire/frame/frame.js';
import { isTurnSpent } from '../../core/turn-budget.js';
import { CAUSE, LANE_DOWN } from '../cause.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { watchRepeated } from '../cursors/repeated-ids.js';
import { pause, resume } from '../flow/throttle.js';
import { checkHeldRun } from '../intake/split-run.js';
import { mayBeInvalid } from '../intake/verdicts.js';
import { routeOf } from '../routes/route.js';
import { APPENDED } from './appended.js';
import type { LoggedRun } from './logged-run.js';
import { finish } from './settle.js';

/**
 * Why a run is held:
 * `moving`: its topic moves to another partition, it waits for the check of its schema, or an earlier run of its connection is held.
 * `repeated`: it has QoS 2 and may have been stored before, by streams that have changed since.
 * `returned`: the leader of its log has heard that the stream is deleted, and this shard may not have.
 * `unanswered`: it was sent to a leader or over a link that has been replaced. It is sent again if its connection lasts.
 */
export type HoldReason = 'moving' | 'repeated' | 'returned' | 'unanswered';

interface HeldRun {
  readonly orderUs: number;
  /** @returns false if it has to wait. */
  maybeRelease(): boolean;
}

/** The lines for which `releaseSoon` has asked for a turn. */
const scheduled = new WeakSet<readonly HeldRun[]>();

type Append = (context: ShardContext, run: LoggedRun) => void;

/**
 * Makes a publish wait before it is appended, usually for a few milliseconds. Each connection has its own line, which keeps its order,
 * and is not read while the line exists, which bounds it.
 * @param append takes the run when it may go on.
 */
export function holdRun(context: ShardContext, borrowed: LoggedRun, reason: HoldReason, append: Append): void {
  const run = borrowed.copy();
  const { sessionUid, slab, offset, orderUs } = run;
  const { connection = null, session = null } = run.receipt ?? {};
  const mayBeStored = sessionUid !== 0 && (reason === 'repeated' || reason === 'unanswered');
  const isOlder = reason === 'returned' || reason === 'unanswered';
  const release = (): void => releaseLine(context, connection);
  const isStored = mayBeStored ? watchRepeated(context, sessionUid, packetIdOf(slab.bytes, offset), release) : () => false;
  const held = { orderUs, maybeRelease: () => maybeRelease(context, run, reason, isStored(), append) };
  const line = openLine(context, connection);
  line.splice(isOlder ? line.findLastIndex((other) => other.orderUs <= orderUs) + 1 : line.length, 0, held);
  if (run.note?.isUnchecked === true) releaseSoon(context, connection);
  // The group is not known yet, so PUBREL goes to all.
  if (sessionUid !== 0) session?.durable?.receivedGroups.delete(packetIdOf(slab.bytes, offset));
}

/** The connection's line. The caller must add to it at once. */
export function openLine(context: ShardContext, connection: TopicConnection | null): HeldRun[] {
  const line = context.publishes.heldRuns.get(connection) ?? [];
  if (line.length === 0 && connection?.phase === 'connected') pause(context, connection);
  context.publishes.heldRuns.set(connection, line);
  return line;
}

/** Whether an earlier publish of the connection is held. */
export function isHeld({ publishes: { heldRuns } }: ShardContext, connection: TopicConnection | null): boolean {
  return heldRuns.size > 0 && heldRuns.has(connection);
}

/** Appends what need not wait any longer. Called when streams become active, and on every tick. */
export function releaseRuns(context: ShardContext): void {
  for (const connection of context.publishes.heldRuns.keys()) releaseLine(context, connection);
}

export function releaseLine(context: ShardContext, connection: TopicConnection | null): void {
  const line = context.publishes.heldRuns.get(connection);
  if (line === undefined) return;
  while (line.length > 0 && line[0].maybeRelease()) line.shift();
  if (line.length > 0) return;
  context.publishes.heldRuns.delete(connection);
  if (connection?.phase === 'connected') resume(context, connection);
}

/** Continues the line in a turn that has time for checks. */
function releaseSoon(context: ShardContext, connection: TopicConnection | null): void {
  const line = context.publishes.heldRuns.get(connection);
  if (line === undefined || scheduled.has(line)) return;
  scheduled.add(line);
  context.later(() => {
    scheduled.delete(line);
    releaseLine(context, connection);
  });
}

/** @param isStored whether some group has the message already, or null while they are asked. @returns false if the run has to wait. */
function maybeRelease(context: ShardContext, run: LoggedRun, reason: HoldReason, isStored: boolean | null, append: Append): boolean {
  if (isStored === null) return false;
  const { tenant, slab, sessionUid } = run;
  const connection = run.receipt?.connection ?? null;
  const { log, isMoving } = routeOf(context, tenant, topicBytesOf(slab.bytes, run.offset));
  const isUnavailable = log !== null && (!context.peers.isAvailable(log.group) || (isMoving && context.streamChanges.isBlocked));
  // A lane that is down may have the packet identifier, which a refused client would use for its next message.
  if (isUnavailable && !isStored && sessionUid !== 0 && (reason === 'repeated' || reason === 'unanswered'))
    connection?.end(CAUSE.unavailable, LANE_DOWN);
  // The client sends an unanswered message again, and may have finished it on another connection by now.
  const isAbandoned = (sessionUid !== 0 || reason === 'unanswered') && connection?.phase !== 'connected';
  if (isStored) finish(context, run, APPENDED.durable);
  else if (log === null || isAbandoned || isUnavailable || context.unavailable !== null) finish(context, run, APPENDED.failed);
  else if (!isMoving && !(reason === 'returned' && log.stream === run.target.stream)) {
    const needsCheck = mayBeInvalid(run.note);
    if (needsCheck && isTurnSpent(context)) {
      releaseSoon(context, connection);
      return false;
    }
    if (needsCheck && !checkHeldRun(context, run, log.intake)) {
      finish(context, run, APPENDED.failed);
      return true;
    }
    run.target = log;
    append(context, run);
  } else if (context.journal.state === 'writable' && !context.streamChanges.isStalled) return false;
  else finish(context, run, APPENDED.full); // On a full disk the change may not become active for a long time.
  return true;
}

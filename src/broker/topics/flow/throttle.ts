import { COUNT } from '../../../telemetry/metrics/slots.js';
import type { ConnectionId } from '../../../transport/ports.js';
import type { Connection } from '../clients/connection.js';
import type { Session } from '../clients/session.js';
import { type TopicConnection, topicConnectionAt } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';

/*
  Holding publishers back. A publisher's bytes stay in the kernel while most receivers of its topic lag, or while the ring to
  another shard is congested: TCP slows it down, nothing is lost. A receiver that stands still holds nobody for longer than
  two ticks: its messages wait in its queue, up to the queue's limits.
*/

/** Other shards hear of a session whose queue has reached this share of its limits. */
const LAGGING_SHARE = 1 / 32;
/** A hold ends if publishers that are not held have made the receiver's queue grow in this many ticks, because it might never end. */
const SHRINK_TICKS = 5;
/** A hold lasts at most this share of `silenceTicksMax`, which is half of the keep-alive, so that the client gets its PINGRESP in time. */
const SILENCE_SHARE = 1 / 3;

/**
 * `session` lags in the topic of `context.run`. If most receivers of that topic do, this stops reading the publisher until `session` has
 * caught up, stalls or goes.
 */
export function throttle(context: ShardContext, publisher: ConnectionId, session: Session, messages: number): void {
  if (publisher < 0) {
    throttleRemote(context, session);
    return;
  }
  const connection = topicConnectionAt(context.connections, publisher);
  if (connection === null || (connection.heldBy === null && !context.receiverLag.isMajority(session))) return;
  session.queuedByHeld += messages;
  if (connection.heldBy !== null) return;
  connection.heldBy = session;
  connection.heldTicks = 0;
  connection.heldAtLength = Number.POSITIVE_INFINITY;
  session.waiters ??= [];
  session.waiters.push(publisher);
  session.progress = progressOf(context, session);
  context.throttling.add(session);
  context.counts[COUNT.publishersPaused] += 1;
  pause(context, connection);
}

/** The publisher is on another shard, or is no client of MQTT. A persistent session leaves a long queue to the log instead. */
function throttleRemote(context: ShardContext, session: Session): void {
  const { queue, durable } = session;
  const { queueMessagesMax, queueBytesMax } = context.limits;
  if (queue === null || durable !== null) return;
  if (queue.length < queueMessagesMax * LAGGING_SHARE && queue.bytes < queueBytesMax * LAGGING_SHARE) return;
  if (!context.receiverLag.announce(session)) return;
  if (session.waiters === null) {
    session.waiters = [];
    session.progress = Number.NaN; // It has a whole tick to show progress.
    context.throttling.add(session);
  }
}

/** Reads the publishers again that waited for this session. */
export function releaseWaiters(context: ShardContext, session: Session): void {
  const waiters = session.waiters;
  if (waiters === null) return;
  session.waiters = null;
  context.throttling.delete(session);
  context.receiverLag.onCaughtUp(session);
  for (const publisher of waiters) {
    const connection = topicConnectionAt(context.connections, publisher);
    if (connection === null || connection.heldBy !== session) continue;
    connection.heldBy = null;
    resume(context, connection);
  }
}

/** Each tick: sessions that did not move since the last one count as stalled and hold nobody. */
export function releaseStalled(context: ShardContext): void {
  for (const session of context.throttling) {
    const progress = progressOf(context, session);
    if (progress !== session.progress) {
      session.progress = progress;
      releaseOverdue(context, session);
      continue;
    }
    session.isStalled = true;
    releaseWaiters(context, session);
  }
}

/** Reads those publishers again that must not wait for the session any longer. Their next publish may hold them again. */
function releaseOverdue(context: ShardContext, session: Session): void {
  if (session.waiters === null || session.waiters.length === 0) return;
  const backlog = backlogOf(session) - session.queuedByHeld;
  session.waiters = session.waiters.filter((publisher) => {
    const connection = topicConnectionAt(context.connections, publisher);
    if (connection === null || connection.heldBy !== session) return false;
    connection.heldTicks += 1;
    let isOverdue = connection.silenceTicksMax > 0 && connection.heldTicks >= connection.silenceTicksMax * SILENCE_SHARE;
    if (connection.heldTicks % SHRINK_TICKS === 0) {
      isOverdue ||= backlog > connection.heldAtLength;
      connection.heldAtLength = backlog;
    }
    if (!isOverdue) return true;
    connection.heldBy = null;
    resume(context, connection);
    return false;
  });
}

function backlogOf({ queue, overflow }: Session): number {
  return (queue?.length ?? 0) + (overflow?.length ?? 0);
}

/** Stops reading a publisher until the journal has caught up. */
export function throttleByJournal(context: ShardContext, connection: TopicConnection): void {
  if (connection.isHeldByJournal) return;
  connection.isHeldByJournal = true;
  context.journalWaiters.push(connection.id);
  context.counts[COUNT.publishersPaused] += 1;
  pause(context, connection);
}

/** After a commit: half of what is allowed is left. */
export function releaseJournal(context: ShardContext): void {
  if (context.journalWaiters.length === 0 || context.journal.pendingBytes * 2 > context.limits.journalPendingBytesMax) return;
  for (const id of context.journalWaiters.splice(0)) {
    const connection = topicConnectionAt(context.connections, id);
    if (connection === null || !connection.isHeldByJournal) continue;
    connection.isHeldByJournal = false;
    resume(context, connection);
  }
}

/** Stops reading a publisher until it has been answered. */
export function throttleByAnswers(context: ShardContext, connection: TopicConnection): void {
  if (connection.isHeldByAnswers) return;
  connection.isHeldByAnswers = true;
  context.counts[COUNT.publishersPaused] += 1;
  pause(context, connection);
}

/** It was answered: half of our Receive Maximum is left. */
export function releaseByAnswers(context: ShardContext, connection: TopicConnection): void {
  if (!connection.isHeldByAnswers || connection.unacknowledged.length * 2 > connection.receiveMax) return;
  connection.isHeldByAnswers = false;
  resume(context, connection);
}

/** Stops reading a publisher for so long. */
export function pauseByMeter(context: ShardContext, connection: Connection, waitMs: number): void {
  if (connection.isHeldByMeter) return;
  connection.isHeldByMeter = true;
  context.meterWaiters.set(connection, context.nowMs + waitMs);
  context.counts[COUNT.publishersPaused] += 1;
  pause(context, connection);
}

/** Reads those again that may send by then. */
export function resumeByMeter(context: ShardContext, untilMs: number): void {
  context.meterWaiters.advance(untilMs, (connection) => {
    if (!connection.isHeldByMeter) return;
    connection.isHeldByMeter = false;
    resume(context, connection);
    connection.onMeterChanged();
  });
}

/** A connection may be held back when it has already closed. Its `id` may be another connection's by then. */
export function pause(context: ShardContext, connection: Connection): void {
  connection.pauses += 1;
  if (connection.pauses > 1 || connection.phase === 'closing') return;
  connection.pausedAtMs = context.clock.monotonicMs();
  context.commands.pauseReading(connection.id);
}

export function resume(context: ShardContext, connection: Connection): void {
  connection.pauses -= 1;
  if (connection.pauses > 0 || connection.phase === 'closing') return;
  connection.resumedAtMs = context.clock.monotonicMs();
  connection.earlierPausesMs += connection.resumedAtMs - connection.pausedAtMs;
  context.commands.resumeReading(connection.id);
}

/** A number that changes whenever the session's client took or acknowledged something. */
function progressOf(context: ShardContext, session: Session): number {
  if (session.slot < 0) return -1;
  return session.acknowledged * 2 ** 24 - context.transport.outputBytesOf(session.slot);
}

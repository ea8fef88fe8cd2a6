import type { Clock } from '../../../base/clock.js';
import { DeadlineHeap } from '../../../base/deadline-heap.js';
import type { JournalView } from '../../../journal/ports.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import type { CommandSink, ConnectionId, Transport } from '../../../transport/ports.js';
import type { Connection } from '../clients/connection.js';
import type { Session } from '../clients/session.js';
import { type TopicConnection, topicConnectionAt } from '../clients/topic-connection.js';
import type { ShardLimits } from '../limits.js';
import type { ReceiverLag } from '../routes/ports.js';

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

export interface PauseHost {
  readonly clock: Clock;
  readonly commands: CommandSink;
}

interface Host extends PauseHost {
  readonly nowMs: number;
  readonly connections: readonly (Connection | null)[];
  readonly counts: Float64Array;
  readonly limits: ShardLimits;
  readonly journal: Pick<JournalView, 'pendingBytes'>;
  readonly transport: Pick<Transport, 'outputBytesOf'>;
  readonly flow: { readonly receiverLag: ReceiverLag };
}

/** A session that lags, and the publishers of this shard that wait for it. */
interface Hold {
  publishers: ConnectionId[];
  /** The value of `#progressOf` at the last tick. */
  progress: number;
  /** The messages that held publishers have queued for it. */
  queuedByHeld: number;
}

/** The connections that are not read for now, and the sessions that wait for their rate. */
export class Throttle {
  readonly #host: Host;
  readonly #holds = new Map<Session, Hold>();
  readonly #awaitingJournal: ConnectionId[] = [];
  /** By the time at which they are read again. */
  readonly #awaitingRate = new DeadlineHeap<Connection>();
  readonly #slowed = new Set<Session>();

  constructor(host: Host) {
    this.#host = host;
  }

  /**
   * `session` lags in the topic of the current run. If most receivers of that topic do, this stops reading the publisher until `session` has
   * caught up, stalls or goes.
   */
  holdForReceiver(publisher: ConnectionId, session: Session, messages: number): void {
    if (publisher < 0) {
      this.#holdRemote(session);
      return;
    }
    const connection = topicConnectionAt(this.#host.connections, publisher);
    if (connection === null) return;
    let hold = this.#holds.get(session);
    if (connection.heldBy === null) {
      if (!this.#host.flow.receiverLag.isMajority(session)) return;
      connection.heldBy = session;
      connection.heldTicks = 0;
      connection.heldAtLength = Number.POSITIVE_INFINITY;
      hold ??= this.#openHold(session);
      hold.publishers.push(publisher);
      hold.progress = this.#progressOf(session);
      this.#pause(connection);
    }
    if (hold !== undefined) hold.queuedByHeld += messages;
  }

  /** The publisher is on another shard, or is no client of MQTT. A persistent session leaves a long queue to the log instead. */
  #holdRemote(session: Session): void {
    const { queue, durable } = session;
    const { queueMessagesMax, queueBytesMax } = this.#host.limits;
    if (queue === null || durable !== null) return;
    if (queue.length < queueMessagesMax * LAGGING_SHARE && queue.bytes < queueBytesMax * LAGGING_SHARE) return;
    if (this.#host.flow.receiverLag.announce(session) && !this.#holds.has(session)) this.#openHold(session);
  }

  /** The session has a whole tick to show progress. */
  #openHold(session: Session): Hold {
    const hold: Hold = { publishers: [], progress: Number.NaN, queuedByHeld: 0 };
    this.#holds.set(session, hold);
    return hold;
  }

  /** Reads the publishers again that waited for this session. */
  releasePublishersOf(session: Session): void {
    const hold = this.#holds.size === 0 ? undefined : this.#holds.get(session);
    if (hold === undefined) return;
    this.#holds.delete(session);
    this.#host.flow.receiverLag.onCaughtUp(session);
    for (const publisher of hold.publishers) {
      const connection = topicConnectionAt(this.#host.connections, publisher);
      if (connection === null || connection.heldBy !== session) continue;
      connection.heldBy = null;
      resume(this.#host, connection);
    }
  }

  /** Each tick: sessions that did not move since the last one count as stalled, and hold no publisher. */
  releaseStalled(): void {
    for (const [session, hold] of this.#holds) {
      const progress = this.#progressOf(session);
      if (progress !== hold.progress) {
        hold.progress = progress;
        this.#releaseOverdue(session, hold);
        continue;
      }
      session.onStalled();
      this.releasePublishersOf(session);
    }
  }

  /** Reads those publishers again that must not wait for the session any longer. Their next publish may hold them again. */
  #releaseOverdue(session: Session, hold: Hold): void {
    const backlog = (session.queue?.length ?? 0) + (session.overflow?.length ?? 0) - hold.queuedByHeld;
    hold.publishers = hold.publishers.filter((publisher) => {
      const connection = topicConnectionAt(this.#host.connections, publisher);
      if (connection === null || connection.heldBy !== session) return false;
      connection.heldTicks += 1;
      let isOverdue = connection.silenceTicksMax > 0 && connection.heldTicks >= connection.silenceTicksMax * SILENCE_SHARE;
      if (connection.heldTicks % SHRINK_TICKS === 0) {
        isOverdue ||= backlog > connection.heldAtLength;
        connection.heldAtLength = backlog;
      }
      if (!isOverdue) return true;
      connection.heldBy = null;
      resume(this.#host, connection);
      return false;
    });
  }

  /** A number that changes whenever the session's client took or acknowledged something. */
  #progressOf(session: Session): number {
    if (session.slot < 0) return -1;
    return session.acknowledged * 2 ** 24 - this.#host.transport.outputBytesOf(session.slot);
  }

  /** Stops reading a publisher until the journal has caught up. */
  holdForJournal(connection: TopicConnection): void {
    if (connection.isHeldByJournal) return;
    connection.isHeldByJournal = true;
    this.#awaitingJournal.push(connection.id);
    this.#pause(connection);
  }

  /** After a commit: reads the publishers again if half of the journal's limit is free. */
  releaseJournal(): void {
    const { journal, limits, connections } = this.#host;
    if (this.#awaitingJournal.length === 0 || journal.pendingBytes * 2 > limits.journalPendingBytesMax) return;
    for (const id of this.#awaitingJournal.splice(0)) {
      const connection = topicConnectionAt(connections, id);
      if (connection === null || !connection.isHeldByJournal) continue;
      connection.isHeldByJournal = false;
      resume(this.#host, connection);
    }
  }

  /** Stops reading a publisher until it has been answered. */
  holdForAnswers(connection: TopicConnection): void {
    if (connection.isHeldByAnswers) return;
    connection.isHeldByAnswers = true;
    this.#pause(connection);
  }

  /** After an answer: reads the publisher again if half of our Receive Maximum is free. */
  releaseAnswered(connection: TopicConnection): void {
    if (!connection.isHeldByAnswers || connection.unacknowledged.length * 2 > connection.receiveMax) return;
    connection.isHeldByAnswers = false;
    resume(this.#host, connection);
  }

  /** Stops reading a publisher that has exceeded its rate. */
  holdForRate(connection: Connection, waitMs: number): void {
    if (connection.isHeldByMeter) return;
    connection.isHeldByMeter = true;
    this.#awaitingRate.set(connection, this.#host.nowMs + waitMs);
    this.#pause(connection);
  }

  /** Reads the publishers again whose rates allow it by this time. */
  releaseRated(untilMs: number): void {
    this.#awaitingRate.advance(untilMs, (connection) => {
      if (!connection.isHeldByMeter) return;
      connection.isHeldByMeter = false;
      resume(this.#host, connection);
      connection.onMeterChanged();
    });
  }

  /** The session's queue waits for its client's rate, and is drained again at the next tick. */
  slow(session: Session): void {
    this.#slowed.add(session);
  }

  /** Each tick: the publishers and sessions that waited for their rates go on. */
  releaseMetered(): void {
    this.releaseRated(this.#host.nowMs);
    if (this.#slowed.size === 0) return;
    const sessions = [...this.#slowed];
    this.#slowed.clear();
    for (const session of sessions) if (session.slot >= 0 && !session.isCongested) session.drain();
  }

  #pause(connection: Connection): void {
    this.#host.counts[COUNT.publishersPaused] += 1;
    pause(this.#host, connection);
  }
}

/** A connection may be held back when it has already closed. Its `id` may be another connection's by then. */
export function pause(context: PauseHost, connection: Connection): void {
  connection.pauses += 1;
  if (connection.pauses > 1 || connection.phase === 'closing') return;
  connection.pausedAtMs = context.clock.monotonicMs();
  context.commands.pauseReading(connection.id);
}

export function resume(context: PauseHost, connection: Connection): void {
  connection.pauses -= 1;
  if (connection.pauses > 0 || connection.phase === 'closing') return;
  connection.resumedAtMs = context.clock.monotonicMs();
  connection.earlierPausesMs += connection.resumedAtMs - connection.pausedAtMs;
  context.commands.resumeReading(connection.id);
}

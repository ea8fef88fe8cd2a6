import { routingName } from '../../../base/tenant-names.js';
import type { Receiver, StoredMessage } from '../../core/model.js';
import type { FanOut } from '../clients/protocol.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import type { RunView } from '../messages/run-view.js';
import type { StoredRun } from '../messages/stored-run.js';
import { FanOutByQueue } from '../sessions/deliver.js';
import { retainedOf } from './retain.js';
import type { OpenRetained, RetainedReplay } from './retained-rest.js';

/** The memory for the live messages of one session. Beyond it no further topics are noted. */
const LIVE_BYTES_MAX = 4 * 1024 * 1024;
/** What a topic counts beside its name and its message. */
const TOPIC_BYTES = 96;

interface LiveMessage {
  /** Counts the live messages of the session. */
  readonly number: number;
  /** The message, if it became the topic's retained message and there was room for it. */
  readonly retained: StoredMessage | null;
}

/**
 * The state of a session from a SUBSCRIBE until its client has all retained messages. Those are read from their stores while live messages
 * flow, and must never arrive after a newer one of their topic:
 *
 *   a live message came before the retained one is queued    it replaces that one if it was retained itself. Otherwise that one is left out
 *   it comes while the retained one is in the queue          it waits in the queue too, even with QoS 0
 */
export class RetainedDelivery implements OpenRetained<Session> {
  /** The rows have neither the places of the unread pages nor the live messages. */
  readonly canSleep = false;
  unread: RetainedReplay[] = [];
  /** A page has been asked for, or is about to be. */
  isAsking = false;
  /** The subscriptions whose first page has not come yet. */
  subscribing = 0;
  readonly unfinished: Set<string> = new Set();
  /** Whether a plan has the session apart from other receivers. */
  isInPlan = false;
  readonly #context: ShardContext;
  readonly #session: Session;
  /** The last live message of each topic, by routing name. */
  readonly #live = new Map<string, LiveMessage>();
  #liveBytes = 0;
  #numberLast = 0;
  /** For each filter, the last live message before it was subscribed. */
  readonly #since = new Map<string, number>();
  /** Maps each new filter to the serial of the last run that was gathered before it. It is null if no run was waiting. */
  #gatheredBefore: Map<string, number> | null = null;
  /** The runs of retained messages that may still be queued or in flight, oldest first. */
  readonly #runs = new Set<StoredRun>();

  constructor(context: ShardContext, session: Session) {
    this.#context = context;
    this.#session = session;
  }

  /** Whether more retained messages may come from the stores. */
  get isReading(): boolean {
    return this.subscribing > 0 || this.unread.length > 0;
  }

  /** Whether all retained messages have left the queue, and a persistent session's are acknowledged. */
  get isDelivered(): boolean {
    for (const run of this.#runs) {
      if ((run.holders ?? 0) > 0) return false;
      this.#runs.delete(run);
    }
    return !this.isReading;
  }

  onSubscribe(filter: string): void {
    const { gathering, broker } = this.#context;
    if (this.#numberLast > 0) this.#since.set(filter, this.#numberLast);
    if (gathering.isEmpty || broker.subscriptionOf(this.#session, filter) !== undefined) return;
    this.#gatheredBefore ??= new Map();
    this.#gatheredBefore.set(filter, gathering.serialLast);
  }

  onUnsubscribe(filter: string): void {
    this.dropUnread(({ request }) => request.filter === filter);
    this.#since.delete(filter);
    this.#gatheredBefore?.delete(filter);
    this.unfinished.delete(filter);
  }

  dropUnread(isDropped: (replay: RetainedReplay) => boolean): void {
    this.unread = this.unread.filter((replay) => !isDropped(replay));
  }

  onQueued(run: StoredRun): void {
    this.#runs.add(run);
  }

  hasRun(run: StoredRun): boolean {
    return this.#runs.has(run);
  }

  /** Returns what is to be sent instead of a message that was read for the filter: itself, a newer one, or null for nothing. */
  latestOf(filter: string, message: StoredMessage): StoredMessage | null {
    const live = this.#live.get(message.topic);
    return live === undefined || live.number <= (this.#since.get(filter) ?? 0) ? message : live.retained;
  }

  fanOut(receiver: Receiver<Session>): FanOut {
    this.isInPlan = true;
    const session = this.#session;
    const { run } = this.#context;
    const direct = session.protocol.fanOut([receiver]);
    const queued = new FanOutByQueue(this.#context, [receiver]);
    const deliver = (): void => {
      if (this.#isBeforeSubscription(run)) return;
      const isQos0 = Math.min(run.qos, receiver.qos) === 0;
      const isMissed = (receiver.noLocal && run.session === session) || (isQos0 && (session.slot < 0 || session.isCongested));
      if (this.isReading && (run.retain === 1 || !isMissed)) this.#note(routingName(session.tenant, run.topic));
      if (isQos0 && session.queue?.isEmpty === false) queued.deliver();
      else direct.deliver();
    };
    return { deliver, release: () => direct.release() };
  }

  /** Whether the run was waiting on this shard before all the subscriptions that match it were made. */
  #isBeforeSubscription(run: RunView): boolean {
    const before = this.#gatheredBefore;
    if (before === null || run.serial === 0) return false;
    const routing = routingName(this.#session.tenant, run.topic);
    return this.#context.broker.receiverOf(this.#session, routing, ({ filter }) => run.serial > (before.get(filter) ?? 0)) === null;
  }

  #note(topic: string): void {
    const { run, nowMs } = this.#context;
    const known = this.#live.get(topic);
    if (known !== undefined) this.#liveBytes -= known.retained?.frame.length ?? 0;
    else if (this.#liveBytes >= LIVE_BYTES_MAX) return;
    else this.#liveBytes += topic.length + TOPIC_BYTES;
    // Half of the memory is left for topics alone.
    const retained = run.retain === 1 && this.#liveBytes < LIVE_BYTES_MAX / 2 ? liveRetainedOf(topic, run, nowMs) : null;
    this.#liveBytes += retained?.frame.length ?? 0;
    this.#numberLast += 1;
    this.#live.set(topic, { number: this.#numberLast, retained });
  }
}

/** All sessions that note a large message share one copy of it. */
function liveRetainedOf(topic: string, run: RunView, nowMs: number): StoredMessage | null {
  return retainedOf(topic, run, nowMs, run.count === 1 && run.hasLargeFrame ? run.stored(nowMs).bytes : undefined);
}

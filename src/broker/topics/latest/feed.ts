import { assert } from '../../../base/assert.js';
import { frameLength } from '../../../wire/frame/frame.js';
import type { Protocol } from '../clients/protocol.js';
import { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { type RunView, storeRun } from '../messages/run-view.js';
import type { StoredRun } from '../messages/stored-run.js';
import { JOINED_BYTES_MAX, JOINED_MESSAGES_MAX } from './joined-runs.js';
import { RecentMessages } from './recent-messages.js';
import { StoredValues } from './stored-values.js';
import { TopicValues } from './topic-values.js';

/** Stored values are shown when all are read, so that each topic has one. If that takes longer than this, they are shown as they come. */
const READING_MS = 3000;
const OPTIONS = { qos: 2, noLocal: false, retainAsPublished: true, retainHandling: 0, identifier: 0 } as const;

/** One subscription of the broker for all viewers of a filter on this shard. A message costs it the same for any number of them. */
export class Feed {
  /** A routing name. */
  readonly filter: string;
  readonly values: TopicValues = new TopicValues();
  readonly recent: RecentMessages = new RecentMessages();
  /** The sessions that have subscribed. */
  readonly viewers: Set<Session> = new Set();
  /** The part of `bytes` that the shard has counted. */
  countedBytes = 0;
  readonly #context: ShardContext;
  readonly #subscriber: FeedSubscriber;
  readonly #onChange: (feed: Feed) => void;
  /** The callbacks that wait until all shards route by the filter. Null once they do. */
  #awaitingRoutes: (() => void)[] | null = [];
  /** Null before and after the reading. */
  #stored: StoredValues | null = null;
  readonly #openedMs: number;
  #isClosed = false;

  constructor(context: ShardContext, filter: string, onChange: (feed: Feed) => void) {
    this.filter = filter;
    this.#context = context;
    this.#onChange = onChange;
    this.#openedMs = context.clock.monotonicMs();
    this.#subscriber = new FeedSubscriber(this, () => this.#onRun(context.run));
    context.broker.subscribe(this.#subscriber, [{ filter, options: OPTIONS }], ([subscribed]) => {
      const waiting = this.#awaitingRoutes ?? [];
      this.#awaitingRoutes = null;
      if (!this.#isClosed) this.#stored = new StoredValues(context, filter, this.values, subscribed, () => this.#onStored());
      for (const done of waiting) done();
    });
  }

  get bytes(): number {
    return this.values.bytes + this.recent.bytes;
  }

  /** Whether `onTick` has work. */
  get isActive(): boolean {
    return this.#stored !== null || !this.recent.isEmpty;
  }

  whenRouted(done: () => void): void {
    if (this.#awaitingRoutes === null) done();
    else this.#awaitingRoutes.push(done);
  }

  onTick(nowMs: number): void {
    this.recent.dropOld(nowMs);
    if (this.#stored === null) return;
    this.#stored.goOn();
    this.#onStored();
  }

  onSplit(): void {
    this.#stored?.onSplit();
  }

  close(): void {
    this.#isClosed = true;
    this.#stored?.close();
    this.#stored = null;
    this.#context.broker.forget(this.#subscriber);
  }

  #onStored(): void {
    const { clock, peers } = this.#context;
    const nowMs = clock.monotonicMs();
    const isReading = this.#stored?.lacks((group) => !peers.isDown(group)) === true;
    if ((!isReading || nowMs - this.#openedMs > READING_MS) && this.values.reveal()) this.recent.addRevealed(this.values.version, nowMs);
    if (this.#stored?.lacks(() => true) === false) this.#stored = null;
    this.#onChange(this);
  }

  #onRun(run: RunView): void {
    if (this.#isClosed) return;
    const { nowMs } = this.#context;
    if (run.count === 1) this.#add(run.topic, run.stored(nowMs), run.stored(nowMs));
    else this.#addPieces(run);
    this.#onChange(this);
  }

  /** Cuts a run into pieces that fit a block. */
  #addPieces({ bytes, offset, length, version, topic }: RunView): void {
    const { nowMs } = this.#context;
    const end = offset + length;
    for (let from = offset; from < end;) {
      let last = from;
      let to = from + frameLength(bytes, from);
      let count = 1;
      for (; to < end && count < JOINED_MESSAGES_MAX && to + frameLength(bytes, to) - from <= JOINED_BYTES_MAX; count += 1) {
        last = to;
        to += frameLength(bytes, to);
      }
      const newest = storeRun(bytes, last, to - last, 1, version, nowMs);
      this.#add(topic, count === 1 ? newest : storeRun(bytes, from, to - from, count, version, nowMs), newest);
      from = to;
    }
  }

  #add(topic: string, run: StoredRun, newest: StoredRun): void {
    this.values.setLive(topic, newest);
    this.recent.add(run, this.values.version, this.#context.clock.monotonicMs());
  }
}

function unreachable(): never {
  assert(false, 'a feed has no connection, no rows and no shared subscription');
}

/** Stands for a feed among the broker's subscribers. The shard does not list it among its sessions. */
export class FeedSubscriber extends Session {
  readonly feed: Feed;
  readonly protocol: Protocol;
  readonly drain: () => void = unreachable;
  readonly transmit: () => boolean = unreachable;
  readonly transmitOpened: () => void = unreachable;
  readonly sendHeld: () => void = unreachable;
  readonly onReceivedReleased: () => void = unreachable;

  constructor(feed: Feed, deliver: () => void) {
    super('');
    this.feed = feed;
    this.protocol = { name: 'latest', makeSession: unreachable, fanOutToOne: unreachable, fanOut: () => ({ deliver, release: () => {} }) };
  }
}

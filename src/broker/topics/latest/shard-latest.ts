import { awaitEach } from '../../../base/ask-all.js';
import { matchesFilter } from '../../../base/filter-match.js';
import { RateLimitedLog } from '../../../base/rate-limited-log.js';
import { eachInSteps, PASS_STEP, runTask, SIFT_STEP, type Task } from '../../../base/task.js';
import { plainFilter, tenantOfFilter } from '../../../base/tenant-names.js';
import type { Receiver, SubscribeRequest } from '../../core/model.js';
import { CAUSE } from '../cause.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { MergedReceiver, Subscription } from '../routes/subscription.js';
import { Feed, FeedSubscriber } from './feed.js';
import { Passes } from './passes.js';
import type { Latest } from './ports.js';
import { View } from './view.js';
import { Viewer } from './viewer.js';

const WARNING_RATE = { lines: 1, periodMs: 600_000 };
/** Making room looks at all feeds, so it frees more than one message needs. */
const TRIMMED_SHARE = 7 / 8;

/** Has the feeds and viewers of a shard, and keeps their memory within `mqtt.latest_bytes`. */
export class ShardLatest implements Latest {
  readonly #context: ShardContext;
  readonly #feeds = new Map<string, Feed>();
  /** The feeds that need ticks. */
  readonly #active = new Set<Feed>();
  readonly #viewers = new Map<Session, Viewer>();
  readonly #passes: Passes;
  readonly #warnings: RateLimitedLog;
  #bytes = 0;

  constructor(context: ShardContext) {
    this.#context = context;
    this.#passes = new Passes(context, this.#viewers);
    this.#warnings = new RateLimitedLog(context.log, context.clock, WARNING_RATE);
    context.extensions.push({ onTick: () => this.#onTick(), endTurn: () => this.#passes.endTurn() });
  }

  subscribe(session: Session, requests: readonly SubscribeRequest[]): (done: () => void) => void {
    const steps = requests.map(({ filter, options }) => {
      const context = this.#context;
      const viewer = this.#viewers.getOrInsertComputed(session, () => new Viewer(context, session));
      const feed = this.#feeds.getOrInsertComputed(filter, () => new Feed(context, filter, (changed) => this.#onChange(changed)));
      const known = viewer.views.get(filter);
      // A client that is behind when it repeats its subscription is still owed values.
      const wantsOld = options.retainHandling === 0 || (known === undefined ? options.retainHandling === 1 : known.hasMore);
      feed.viewers.add(session);
      if (known !== undefined && known.feed !== feed) this.#leave(session, known.feed);
      viewer.views.set(filter, new View(context, session, feed, options, wantsOld));
      session.useLatest(true);
      return (settle: () => void) => feed.whenRouted(settle);
    });
    return (done) => awaitEach(steps, done);
  }

  start(session: Session, requests: readonly SubscribeRequest[]): void {
    const viewer = this.#viewers.get(session);
    for (const { filter, options } of requests) {
      const view = viewer?.views.get(filter);
      if (view?.options === options) view.isStarted = true;
    }
    if (viewer !== undefined) this.#passes.add(viewer);
  }

  unsubscribe(session: Session, filter: string): boolean {
    const viewer = this.#viewers.get(session);
    const view = viewer?.views.get(filter);
    if (viewer === undefined || view === undefined) return false;
    viewer.views.delete(filter);
    this.#leave(session, view.feed);
    if (viewer.views.size > 0) return true;
    this.#viewers.delete(session);
    session.useLatest(false);
    return true;
  }

  subscriptionsOf(session: Session): readonly SubscribeRequest[] {
    return Array.from(this.#viewers.get(session)?.views ?? [], ([filter, { options }]) => ({ filter, options }));
  }

  viewersBehind(subscriber: Session): readonly Receiver<Session>[] | null {
    if (!(subscriber instanceof FeedSubscriber)) return null;
    const { viewers, filter } = subscriber.feed;
    return [...viewers].flatMap((session) => {
      const view = this.#viewers.get(session)?.views.get(filter);
      return view === undefined ? [] : new MergedReceiver(new Subscription(session, filter, view.options));
    });
  }

  onRoom(session: Session): void {
    const viewer = this.#viewers.get(session);
    if (viewer?.isBlocked === true && session.isReady) this.#passes.add(viewer);
  }

  onDisconnected(session: Session): void {
    for (const { filter } of this.subscriptionsOf(session)) this.unsubscribe(session, filter);
  }

  *endViewers(mayHaveMissed: (filter: string) => boolean, why: string): Task<number> {
    const feeds = [...this.#feeds.values()].filter(({ filter }) => mayHaveMissed(filter));
    for (const { filter } of feeds) this.#feeds.delete(filter); // A new viewer gets a new feed.
    let ended = 0;
    for (const { viewers } of feeds) {
      ended += viewers.size;
      yield* eachInSteps(viewers, PASS_STEP, ({ connection }) => connection?.end(CAUSE.quotaExceeded, why));
    }
    return ended;
  }

  *forgetRetained(filter: string, untilMs: number): Task {
    for (const feed of [...this.#feeds.values()].filter((other) => tenantOfFilter(other.filter) === tenantOfFilter(filter))) {
      const { values } = feed;
      yield* eachInSteps(values.slots.entries(), SIFT_STEP, ([slot, value]) => {
        if (value !== null && matchesFilter(plainFilter(filter), value.topic)) values.forgetRetained(slot, untilMs);
      });
      if (feed.viewers.size > 0) this.#count(feed);
      yield;
    }
  }

  onSplit(): void {
    for (const feed of this.#feeds.values()) feed.onSplit();
  }

  #leave(session: Session, feed: Feed): void {
    feed.viewers.delete(session);
    if (feed.viewers.size > 0) return;
    feed.close();
    this.#active.delete(feed);
    this.#bytes -= feed.countedBytes;
    if (this.#feeds.get(feed.filter) === feed) this.#feeds.delete(feed.filter);
  }

  #onChange(feed: Feed): void {
    this.#active.add(feed);
    this.#passes.onChange(feed);
    this.#count(feed);
    if (this.#bytes > this.#context.limits.latestBytesMax) this.#makeRoom();
  }

  #count(feed: Feed): void {
    this.#bytes += feed.bytes - feed.countedBytes;
    feed.countedBytes = feed.bytes;
  }

  /** The largest feeds give way, so that one filter cannot take the room of the others. */
  #makeRoom(): void {
    const feeds = [...this.#feeds.values()].sort((left, right) => right.bytes - left.bytes);
    const bytesMin = (feeds.at(0)?.bytes ?? 0) / 2;
    for (const feed of feeds) {
      if (feed.bytes <= bytesMin || this.#bytes <= this.#context.limits.latestBytesMax * TRIMMED_SHARE) return;
      if (feed.recent.bytes > feed.values.bytes) feed.recent.dropAll();
      else {
        feed.values.evict();
        const filter = plainFilter(feed.filter);
        this.#warnings.warn('latest.full', 'mqtt.latest_bytes is used up: $latest leaves out topics that are silent', { filter });
      }
      this.#count(feed);
    }
  }

  #onTick(): void {
    if (this.#viewers.size === 0) return;
    const nowMs = this.#context.clock.monotonicMs();
    this.#passes.onTick();
    runTask(
      this.#context,
      eachInSteps([...this.#active], PASS_STEP, (feed) => {
        if (!this.#active.has(feed)) return;
        feed.recent.seal(nowMs);
        feed.onTick(nowMs);
        this.#count(feed);
        if (!feed.isActive) this.#active.delete(feed);
      }),
    );
  }
}
